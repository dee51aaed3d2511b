package tftp

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// As root the tests run in a network namespace of their own, where they may change the loopback interface.
func TestMain(m *testing.M) {
	if testkit.IsApart() {
		if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}); err != nil {
			log.Fatal(err)
		}
	}
	os.Exit(testkit.RunApart(m))
}

var testFiles = map[string][]byte{
	"undionly.kpxe": bytes.Repeat([]byte("bios"), 20000),
	"snponly.efi":   bytes.Repeat([]byte("uefi"), 50000),
	"ipxe.efi":      []byte("all"),
}

// rig is a Server on the loopback interface, where a client may have any address of 127.0.0.0/8.
type rig struct {
	t      *testing.T
	server *Server
	port   netip.AddrPort
	stop   func()
	clock  atomic.Int64
	subnet byte // see client

	mu     sync.Mutex
	counts map[string]uint64
	ended  []Report
}

func newRig(t *testing.T, singlePort bool, change ...func(*Server)) *rig {
	t.Helper()
	r := &rig{t: t, counts: map[string]uint64{}, subnet: 1 + rand.N[byte](250)}
	r.server = &Server{
		Addr: netip.MustParseAddr("127.0.0.1"), Device: "lo", SinglePort: singlePort, Busy: func() {},
		Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return time.Unix(0, r.clock.Load()) },
		Open: func(name string, _ netip.Addr) (*io.SectionReader, func(), error) {
			if b, ok := testFiles[name]; ok {
				return fileOf(b), nil, nil
			}
			return nil, nil, ErrNotFound
		},
		Count: func(name string) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.counts[name]++
		},
		Report: func(x Report) {
			r.mu.Lock()
			defer r.mu.Unlock()
			if x.End != Running {
				r.counts[x.End.Counter()]++
				r.ended = append(r.ended, x)
			}
		},
	}
	for _, f := range change {
		f(r.server)
	}
	conn, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(r.server.Addr, 0)))
	if err != nil {
		t.Fatal(err)
	}
	r.port = conn.LocalAddr().(*net.UDPAddr).AddrPort()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.server.Serve(ctx, conn) }()
	r.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the server ended with: %v", err)
		}
	})
	t.Cleanup(r.stop)
	return r
}

func fileOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

func (r *rig) pass(d time.Duration) { r.clock.Add(int64(d)) }

func (r *rig) Stats() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}

// transfers are those that have ended.
func (r *rig) transfers() []Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ended)
}

// client is a socket with an address of the loopback network. It replaces the address's second byte with the rig's own.
// Without root, all packages share the loopback, and a reused port would receive another test's packets.
func (r *rig) client(addr string) *net.UDPConn {
	r.t.Helper()
	ip := netip.MustParseAddr(addr).As4()
	ip[1] = r.subnet
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: ip[:]})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		// A running server could retransmit to this port after a parallel test has taken it over.
		r.stop()
		_ = c.Close()
	})
	return c
}

func (r *rig) send(c *net.UDPConn, b []byte) {
	r.t.Helper()
	if _, err := c.WriteToUDPAddrPort(b, r.port); err != nil {
		r.t.Fatal(err)
	}
}

// hear waits for the next packet; nil when none came in time.
func (r *rig) hear(c *net.UDPConn, wait time.Duration) ([]byte, netip.AddrPort) {
	r.t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(wait)); err != nil {
		r.t.Fatal(err)
	}
	buf := make([]byte, 2048)
	n, from, err := c.ReadFromUDPAddrPort(buf)
	if err != nil {
		return nil, from
	}
	return buf[:n], from
}

// until waits for something the server does.
func (r *rig) until(what string, ok func() bool) {
	r.t.Helper()
	testkit.Wait{Explain: func() string { return fmt.Sprint(r.Stats()) }}.Until(r.t, what, ok)
}

func rrq(fields ...string) []byte {
	return append([]byte{0, opRead}, strings.Join(fields, "\x00")+"\x00"...)
}

// inOrder sorts a packet's acknowledged options by name, since order is not significant (RFC 2347).
func inOrder(b []byte) string {
	rest, ok := strings.CutPrefix(string(b), "\x00\x06")
	if !ok {
		return string(b)
	}
	fields := strings.Split(strings.TrimSuffix(rest, "\x00"), "\x00")
	var options []string
	for pair := range slices.Chunk(fields, 2) {
		options = append(options, strings.Join(pair, "\x00")+"\x00")
	}
	slices.Sort(options)
	return "\x00\x06" + strings.Join(options, "")
}

// sockets is how many this process has open.
func sockets(t *testing.T) int {
	t.Helper()
	fds, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, fd := range fds {
		if to, err := os.Readlink("/proc/self/fd/" + fd.Name()); err == nil && strings.HasPrefix(to, "socket:") {
			n++
		}
	}
	return n
}
