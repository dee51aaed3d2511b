package labcmd

import (
	"net"
	"testing"
)

func TestARackGivesWayToWhatHasItsPort(t *testing.T) {
	t.Parallel()
	node, err := net.Listen("tcp", "127.0.0.31:0") // no other test takes ports of this address
	if err != nil {
		t.Fatal(err)
	}
	address := node.Addr().String()
	taken := orAnyPort(address)
	_ = node.Close()
	if taken != "127.0.0.1:0" {
		t.Errorf("beside a node on %s, the rack listens on %s", address, taken)
	}
	const free = "127.0.0.31:0"
	if got := orAnyPort(free); got != free {
		t.Errorf("the free address %s became %s", free, got)
	}
}
