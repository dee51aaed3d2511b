package consensustest

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
)

// firstPort lies below the ports that kernels hand out by themselves (32768
// and up on Linux, 49152 and up elsewhere).
const firstPort = 20000

var ports atomic.Int32

// Address returns a loopback TCP address that is free now and stays free for a later listener: a child
// that gets it on its command line, or a restarted node. A kernel-chosen port could go to any process
// in the meantime. So the host is unique to this process, as far as 127.0.0.0/8 allows, and the port
// is outside the ephemeral range.
func Address(t testing.TB) string {
	t.Helper()
	pid := os.Getpid()
	host := fmt.Sprintf("127.%d.%d.%d", 1+pid>>16&0x7f, pid>>8&0xff, pid&0xff)
	for range 1000 {
		address := fmt.Sprintf("%s:%d", host, firstPort+ports.Add(1))
		l, err := net.Listen("tcp", address)
		if err != nil {
			continue // a listener on all addresses, or another process's host
		}
		l.Close()
		return address
	}
	t.Fatalf("no port of %s is free", host)
	return ""
}
