package peernet

import (
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestConnectionsUseBBRIfTheHostAllowsIt(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer func() { _ = listener.Close() }()
	conn, err := net.Dial("tcp", listener.Addr().String())
	check(err)
	defer func() { _ = conn.Close() }()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	check(err)
	// Every host allows Reno, and the default may be BBR already.
	errControl := raw.Control(func(fd uintptr) { err = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno") })
	check(errors.Join(errControl, err))

	if _, isPaced := pace(conn, defaultQueueDelay).(*pacedConn); !isPaced {
		t.Error("the connection is not paced")
	}
	var got string
	errControl = raw.Control(func(fd uintptr) { got, err = unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION) })
	check(errors.Join(errControl, err))
	allowed, err := os.ReadFile("/proc/sys/net/ipv4/tcp_allowed_congestion_control")
	check(err)
	if slices.Contains(strings.Fields(string(allowed)), "bbr") && got != "bbr" {
		t.Errorf("the connection uses %s, want bbr", got)
	}
}
