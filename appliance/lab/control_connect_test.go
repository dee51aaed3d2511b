package lab

import (
	"io"
	"net/netip"
	"strings"
	"testing"
)

// The input stays open throughout, as that of ssh does.
func TestConnectReachesTheRacksNetwork(t *testing.T) {
	t.Parallel()
	r := testRack(t, Options{Nodes: 2, Simulated: true})
	talk := func(to netip.AddrPort, text string) (string, error) {
		silence, open := io.Pipe()
		defer func() { _ = open.Close() }()
		var answer strings.Builder
		err := r.Client().Connect(t.Context(), to, io.MultiReader(strings.NewReader(text), silence), &answer)
		return answer.String(), err
	}
	node := netip.MustParseAddrPort(r.Nodes()[1].ClusterAddress())
	answer, err := talk(node, "GET /nothing HTTP/1.0\r\n\r\n")
	if err != nil || !strings.HasPrefix(answer, "HTTP/1.0 ") {
		t.Errorf("the second node answered %q, %v", answer, err)
	}
	_, err = talk(netip.AddrPortFrom(node.Addr(), 22), "SSH-2.0\r\n")
	if err == nil || !strings.Contains(err.Error(), "connection refused; is that machine installed") {
		t.Errorf("a closed port: %v", err)
	}
}
