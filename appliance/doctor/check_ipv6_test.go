package doctor

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/testkit"
)

var ipv6Eth0 = config.Interface{Name: "eth0", Mode: "ipv6", IPv6: []string{"fd00:1::/64", "fd00:9::/64"}}

func TestIPv6Interface(t *testing.T) {
	o := newOffice(t)
	o.run("ip", "-4", "address", "flush", "dev", "eth0")
	iface := ipv6Eth0
	expect := func(id string, want Verdict, text string) {
		t.Helper()
		h := o.host(iface)
		h.node = new(running)
		report := Examine(t.Context(), h.interfaces(), Printer{Out: t.Output()}.Line)
		got, _ := find(report, id)
		if got.Verdict != want || !strings.Contains(got.Reason+got.Fix, text) {
			t.Errorf("%s: got %s, %q, fix %q; want %s and %q", id, got.Verdict, got.Reason, got.Fix, want, text)
		}
		if _, found := find(report, "address"); found {
			t.Error("ipv6 mode checks for an IPv4 address")
		}
	}
	expect("ipv6-address", Fail, "no address in fd00:1::/64")
	if Preflight(o.host(ipv6Eth0).Config) == nil {
		t.Error("the preflight check passes without an address")
	}

	o.run("ip", "address", "add", "fd00:1::5/64", "dev", "eth0", "nodad")
	all, err := Candidates()
	isOffered := func(c Candidate) bool { return c.Why == "" && c.Address.String() == "fd00:1::5/64" }
	if err != nil || !slices.ContainsFunc(all, isOffered) {
		t.Errorf("got candidates %+v and error %v, want eth0 with its IPv6 address", all, err)
	}
	expect("ipv6-routes", Fail, "ip route add fd00:9::/64")
	o.run("ip", "route", "add", "default", "via", "fd00:1::1", "dev", "eth0")
	expect("ipv6-routes", OK, "")
	expect("ipv6-port-547", OK, "free")

	other, err := net.ListenPacket("udp6", ":547")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = other.Close() }()
	expect("ipv6-port-547", Fail, "only one DHCPv6 server")
	iface.IPv6 = iface.IPv6[:1]
	expect("ipv6-port-547", Skip, "relays")
}

func TestIPv6Firewalls(t *testing.T) {
	testkit.Need(t, "nft", "ip6tables")
	o := newOffice(t)
	dropping := func(family, rules string) string {
		return "nft 'table " + family + " f { chain input { type filter hook input priority 0; policy drop; " + rules + " }; }'"
	}
	for _, c := range []struct {
		script  string
		verdict Verdict
		text    string
	}{
		{dropping("ip", ""), OK, ""},
		{dropping("ip6", ""), Fail, "UDP 547, 69 and TCP 80 (chain ip6 f input)"},
		{dropping("inet", "udp dport { 67, 69 } accept; tcp dport 80 accept;"), Fail, "to UDP 547 (chain"},
		{dropping("inet", "meta nfproto ipv4 accept; ip saddr 10.0.0.0/8 accept;"), Fail, ""},
		{dropping("inet", "meta nfproto ipv6 accept;"), OK, ""},
		{dropping("inet", "ip6 nexthdr { udp, tcp } accept;"), OK, ""},
		{dropping("inet", "ip6 saddr fd00:1::/64 accept;"), Warn, ""},
		{"ip6tables -P INPUT DROP; ip6tables -N ufw6-user-input", Fail, "sudo ufw allow in on eth0"},
	} {
		o.run("sh", "-ec", c.script)
		got := CheckFirewall(t.Context(), o.host(ipv6Eth0).Config)
		if len(got) != 1 || got[0].Verdict != c.verdict || !strings.Contains(got[0].Reason+got[0].Fix, c.text) {
			t.Errorf("%s: got %+v, want %s and %q", c.script, got, c.verdict, c.text)
		}
		o.run("nft", "flush", "ruleset")
	}
}
