package appliance

import (
	"crypto/tls"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// awaitServedOverIPv6 waits for a boot certificate that names the address.
func (h *cabledHost) awaitServedOverIPv6(server string) {
	h.Helper()
	testkit.Until(h, "a boot certificate for "+server, func() bool {
		secure, err := tls.Dial("tcp", net.JoinHostPort(server, "443"), &tls.Config{InsecureSkipVerify: true}) // only its address matters
		if err != nil {
			return false
		}
		defer func() { _ = secure.Close() }()
		return secure.ConnectionState().PeerCertificates[0].VerifyHostname(server) == nil
	})
}

func TestANodeFollowsItsIPv6Addresses(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	testkit.Need(t, "ip", "nsenter")
	if testkit.RanApart(t) {
		return
	}
	h := newCabledHost(t)
	h.cfg.Interfaces[0] = config.Interface{Name: "e0", Mode: "ipv6", IPv6: []string{"fd00:a::/64", "fd00:9::/64"}}
	h.cfg.Interfaces[1].IPv6 = []string{"fd00:b::/64"}
	if _, err := h.start(h.cfg); err == nil || !strings.Contains(err.Error(), "no address in fd00:a::/64") {
		t.Fatalf("with a network that was never used, got %v, want a refusal", err)
	}

	// Duplicate address detection takes so long here that the address stays tentative.
	h.sh(`echo 1000 > /proc/sys/net/ipv6/conf/e0/dad_transmits
		ip address add fd00:a::5/64 dev e0; ip address add fd00:b::5/64 dev e1 nodad`)
	stop, err := h.start(h.cfg)
	h.check(err)
	h.awaitDown("e0")
	h.sh("ip address del fd00:a::5/64 dev e0; ip address add fd00:a::5/64 dev e0 nodad")
	h.awaitDown()
	h.awaitServedOverIPv6("fd00:a::5")
	if conn, err := net.Dial("tcp", "10.0.0.5:80"); err == nil {
		h.check(conn.Close())
		t.Error("in ipv6 mode, the boot port is open at the interface's IPv4 address")
	}
	network, err := client.AtTheNode(h.cfg.DataDir).Network(t.Context())
	h.check(err)
	want := []types.Interface{
		{Name: "e0", Mode: "ipv6", Address: "fd00:a::5", Network: "fd00:a::/64"},
		{Name: "e0", Mode: "ipv6", Network: "fd00:9::/64", BehindRelays: "fd00:9::/64"},
		{Name: "e1", Mode: "proxy", Address: "10.0.1.5", Network: "10.0.1.0/24"},
		{Name: "e1", Mode: "ipv6", Address: "fd00:b::5", Network: "fd00:b::/64"},
	}
	if !slices.Equal(network.Interfaces, want) {
		t.Errorf("got interfaces %+v, want %+v", network.Interfaces, want)
	}

	h.sh("ip address del fd00:a::5/64 dev e0; ip address del fd00:b::5/64 dev e1")
	h.awaitDown("e0", "e1")
	h.awaitServed("c1", "10.0.1.5")
	stop()

	_, err = h.start(h.cfg)
	h.check(err)
	h.sh("echo 1 > /proc/sys/net/ipv6/conf/e0/dad_transmits")
	for _, fix := range h.awaitDown("e0", "e1") {
		h.sh(strings.ReplaceAll(fix, "sudo ", ""))
	}
	h.awaitDown()
	h.awaitServedOverIPv6("fd00:a::5")
	h.awaitServedOverIPv6("fd00:b::5")
}

func TestALostIPv6AddressIsRecalledFromTheLog(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	testkit.Need(t, "ip", "nsenter")
	if testkit.RanApart(t) {
		return
	}
	h := newCabledHost(t)
	h.cfg.Interfaces[0] = config.Interface{Name: "e0", Mode: "ipv6", IPv6: []string{"fd00:a::/64"}}
	h.sh("ip -4 address flush dev e0; ip address add fd00:a::5/64 dev e0 nodad")
	stop, err := h.start(h.cfg)
	h.check(err)
	h.awaitDown()
	everywhere := net.TCPAddrFromAddrPort(netip.MustParseAddrPort("[::]:8080"))
	onlyIPv6 := config.Config{Interfaces: h.cfg.Interfaces[:1]}
	if got, want := dashboardURL(everywhere, onlyIPv6), "https://[fd00:a::5]:8080"; got != want {
		t.Errorf("got the dashboard URL %s, want %s", got, want)
	}
	stop()

	h.sh("ip address del fd00:a::5/64 dev e0")
	h.check(os.Remove(filepath.Join(h.cfg.DataDir, hostnet.File)))
	_, err = h.start(h.cfg)
	h.check(err)
	if fixes := h.awaitDown("e0"); !strings.Contains(fixes[0], "fd00:a::5/64") {
		t.Errorf("got the fix %q, want the last address in it", fixes[0])
	}
}
