package bootmedia

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestTicketsNameOnlyIPv4Nodes(t *testing.T) {
	t.Parallel()
	own := []netip.AddrPort{netip.MustParseAddrPort("[fd00::5]:80")}
	others := []string{"https://[fd00::6]:80"}
	s := &Service{Own: func() []netip.AddrPort { return own }, Others: func(netip.AddrPort) []string { return others }}
	if nodes, err := s.nodesFor(netip.Addr{}); err == nil || !strings.Contains(err.Error(), "require IPv4") {
		t.Errorf("without IPv4, got nodes %v and error %v, want a refusal", nodes, err)
	}
	if got := s.BootURL(netip.Addr{}); got != "" {
		t.Errorf("without IPv4, got the boot URL %q, want none", got)
	}

	own = append(own, netip.MustParseAddrPort("10.0.0.5:80"))
	others = append(others, "https://10.0.0.6:80")
	want := []string{"https://10.0.0.5:80", "https://10.0.0.6:80"}
	if nodes, err := s.nodesFor(netip.Addr{}); err != nil || !slices.Equal(nodes, want) {
		t.Errorf("with both families, got nodes %v and error %v, want %v", nodes, err, want)
	}
}
