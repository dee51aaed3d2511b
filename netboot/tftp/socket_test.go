package tftp

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheInboxKeepsPacketsApartAndInOrder(t *testing.T) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, fd := range pair {
		t.Cleanup(func() { _ = unix.Close(fd) })
	}
	longest := strings.Repeat("x", maxRequest)
	for _, packet := range []string{longest + "truncated", "second", "", "fourth", "last"} {
		if _, err := writeNow(pair[0], []byte(packet)); err != nil {
			t.Fatal(err)
		}
	}
	var in inbox
	for _, want := range [][]string{{longest, "second"}, {"", "fourth"}, {"last"}, nil} {
		n, err := in.read(pair[1])
		var got []string
		for i := range n {
			got = append(got, string(in.packet(i)))
		}
		if !slices.Equal(got, want) || (err == unix.EAGAIN) != (want == nil) {
			t.Fatalf("read %q, %v; want %q", got, err, want)
		}
	}
}
