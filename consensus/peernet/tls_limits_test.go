package peernet_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/peernet"
)

func dialPipes(t *testing.T, l *consensustest.Pipes) net.Conn {
	t.Helper()
	conn, err := l.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// meet connects node n2 to a node in memory, and returns both ends.
func meet(t *testing.T, a *authority, l *consensustest.Pipes, n tlsNode) (out, in net.Conn) {
	t.Helper()
	conn := tls.Client(dialPipes(t, l), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{string(peernet.KindRaft)},
		Certificates: []tls.Certificate{*a.sign(t, "n2.c1", nil)}})
	if err := conn.Handshake(); err != nil {
		t.Fatal(err)
	}
	in, peer := accept(t, n, peernet.KindRaft)
	if peer != "n2" {
		t.Errorf("the peer is %q", peer)
	}
	return conn, in
}

func TestThousandSilentConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := newAuthority(t), consensustest.NewPipes()
		n := newTLSOn(t, l, a, a.sign(t, "n1.c1", nil))
		before := runtime.NumGoroutine()
		var silent []net.Conn
		for range 1000 {
			silent = append(silent, dialPipes(t, l))
		}
		// This is sooner than any handshake times out.
		testkit.Wait{Patience: 3 * time.Second}.Until(t, "few goroutines serve those that say nothing", func() bool { return runtime.NumGoroutine()-before <= 200 })
		// A node gets in all the same, though it has their address.
		out, in := meet(t, a, l, n)
		go func() { _, _ = io.WriteString(out, "hello") }() // the read says it
		got, err := io.ReadAll(io.LimitReader(in, 5))
		if string(got) != "hello" {
			t.Errorf("hello arrived as %q: %v", got, err)
		}
		testkit.Wait{Patience: 10 * time.Second}.Until(t, "the goroutines are gone", func() bool { return runtime.NumGoroutine() <= before+1 })
		for _, conn := range silent {
			_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second)) // a pipe that is closed refuses it
			if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Fatalf("a connection was kept: %v", err)
			}
		}
		if n.log.count() > 3 {
			t.Errorf("a flood of connections became a flood of lines:\n%s", n.log)
		}
	})
}

func TestNewcomersMayJoinAndNothingElse(t *testing.T) {
	a := newAuthority(t)
	n := newTLS(t, a, a.sign(t, "n1.c1", nil))
	joins := n.Joins()
	conn, err := tls.Dial("tcp", n.Address(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{string(peernet.KindJoin)}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if shown := conn.ConnectionState().PeerCertificates; len(shown) != 2 || !shown[1].Equal(a.cert) {
		t.Errorf("the newcomer sees %d certificates, it needs the authority's", len(shown))
	}
	in, err := joins.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	say(t, conn, in, "let me in")
	if err := joins.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := joins.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestThereAreNotManyNewcomersAtOnce(t *testing.T) {
	a := newAuthority(t)
	n := newTLS(t, a, a.sign(t, "n1.c1", nil))
	newcomer := func() (*tls.Conn, error) {
		conn, err := tls.Dial("tcp", n.Address(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{string(peernet.KindJoin)}})
		if err != nil {
			return nil, err
		}
		return conn, conn.SetReadDeadline(time.Now().Add(10 * time.Second))
	}
	for range 32 {
		conn, err := newcomer()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	over, err := newcomer()
	if err != nil {
		t.Fatal(err)
	}
	defer over.Close()
	if _, err := over.Read(make([]byte, 1)); err == nil || errors.Is(err, syscall.EAGAIN) {
		t.Errorf("one too many was kept: %v", err)
	}
	testkit.Until(t, "a line in the log", func() bool { return n.log.count() > 0 })
	if n.log.count() != 1 || !strings.Contains(n.log.String(), "32 other nodes are already trying to join") {
		t.Errorf("the log says: %s", n.log)
	}
}

func TestCloseEndsEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := newAuthority(t), consensustest.NewPipes()
		n := newTLSOn(t, l, a, a.sign(t, "n1.c1", nil))
		out, _ := meet(t, a, l, n)
		dialPipes(t, l) // it stays silent
		waiting := make(chan error, 1)
		go func() {
			_, _, err := n.Accept(peernet.KindCall)
			waiting <- err
		}()
		began := time.Now()
		if err := errors.Join(n.Close(), n.Close()); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("it took %s", took)
		}
		if err := <-waiting; !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept: %v", err)
		}
		if _, err := out.Read(make([]byte, 1)); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) && !strings.Contains(err.Error(), "unexpected EOF") {
			t.Errorf("the peer: %v", err)
		}
	})
}

// A peer whose cable is pulled goes silent. The kernel notices, so the test checks how soon it is told to.
func TestADeadPeerIsNoticed(t *testing.T) {
	if testkit.RanApart(t) {
		return
	}
	lo, err := netlink.LinkByName("lo")
	if err == nil {
		err = netlink.LinkSetUp(lo)
	}
	if err != nil {
		t.Fatal(err)
	}
	a := newAuthority(t)
	n1, n2 := newTLS(t, a, a.sign(t, "n1.c1", nil)), newTLS(t, a, a.sign(t, "n2.c1", nil))
	dialled := dial(t, n1, n2, peernet.KindRaft)
	accepted, _ := accept(t, n2, peernet.KindRaft)
	if err := netlink.LinkSetDown(lo); err != nil {
		t.Fatal(err)
	}
	for _, c := range []net.Conn{dialled, accepted} {
		idle, every, limit := tcpOption(t, c, unix.TCP_KEEPIDLE), tcpOption(t, c, unix.TCP_KEEPINTVL), tcpOption(t, c, unix.TCP_USER_TIMEOUT)
		if idle != 2 || every != 1 || limit != 5000 {
			t.Errorf("it probes after %d s, then every %d s, and gives up after %d ms", idle, every, limit)
		}
		if err := c.SetReadDeadline(time.Now().Add(testkit.Patience)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ETIMEDOUT) {
			t.Errorf("the connection ended with: %v", err)
		}
	}
}

func tcpOption(t *testing.T, c net.Conn, option int) (value int) {
	t.Helper()
	raw, err := c.(interface{ NetConn() net.Conn }).NetConn().(syscall.Conn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var failed error
	err = raw.Control(func(fd uintptr) { value, failed = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, option) })
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	return value
}
