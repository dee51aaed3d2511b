package cluster

import (
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/consensustest"
)

func TestNodesThatAllMovedFindEachOther(t *testing.T) {
	t.Parallel()
	n1, n2 := pair(t)
	n2.close()
	n1.close()
	// n1 takes another host address, and the port to which n2 sends because it was n1's.
	n1.cfg.ClusterListen = strings.Replace(n1.Address(), "127.0.0.1", "127.0.0.2", 1)
	n2.cfg.ClusterListen = consensustest.Address(t)
	mustEnter(t, n1.cfg, Invitation{})
	if st := mustEnter(t, n2.cfg, Invitation{}).Status(); !st.Quorum {
		t.Error(st.Problem)
	}
}

func TestNodesOutOfReachOfBeaconsAreIntroduced(t *testing.T) {
	t.Parallel()
	n1, n2 := pair(t)
	n2.close()
	n1.close()
	n1.cfg.ClusterListen, n2.cfg.ClusterListen = consensustest.Address(t), consensustest.Address(t) // unknown ports
	n1 = mustEnter(t, n1.cfg, Invitation{})
	lost, err := Open(t.Context(), n2.cfg, Invitation{}, listen(t, n2.cfg), consensusConfig(n2.cfg, slog.New(slog.DiscardHandler)))
	if err != nil {
		t.Fatal(err)
	}
	defer lost.Close()
	testkit.Until(t, "n2 names the command", func() bool { return strings.Contains(lost.Status().Problem, "lpmos node introduce") })
	wantError(t, lost.IntroduceTo(t.Context(), "n1"), "use HOST:PORT")
	wantError(t, lost.IntroduceTo(t.Context(), lost.Address()), "own address")
	wantError(t, lost.IntroduceTo(t.Context(), n2.Address()), "no cluster member responded")
	if err := lost.IntroduceTo(t.Context(), n1.Address()); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "n2 has a leader", func() bool { return lost.Status().Quorum })
}

func TestBeaconsStayOnTheirNetwork(t *testing.T) {
	t.Parallel()
	var networks []net.Addr
	for _, cidr := range []string{"10.1.2.3/22", "127.0.0.1/8", "10.9.0.1/32", "fd00::1/64"} {
		ip, n, _ := net.ParseCIDR(cidr)
		networks = append(networks, &net.IPNet{IP: ip, Mask: n.Mask})
	}
	for own, want := range map[string]string{"10.1.2.3": "10.1.3.255", "127.0.0.7": "127.255.255.255", "10.1.2.4": "", "10.9.0.1": "", "fd00::1": ""} {
		if got, ok := broadcastOf(netip.MustParseAddr(own), networks); ok != (want != "") || ok && got.String() != want {
			t.Errorf("%s broadcasts to %s, want %q", own, got, want)
		}
	}
}

func FuzzBeacon(f *testing.F) {
	secret, sent := trust.Secret{1}, beacon{"n1", "10.0.0.1:4747"}
	f.Add(sent.seal(secret))
	f.Add(beacon{"x1", "10.0.0.9:4747"}.seal(trust.Secret{2}))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, packet []byte) {
		if got, ok := openBeacon(secret, packet); ok && got != sent {
			t.Errorf("accepted %v, which no member sent", got)
		}
	})
}
