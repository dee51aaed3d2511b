package relay

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	echoing  = "10.9.0.5:623"
	refusing = "10.9.0.6:443"
	silent   = "10.9.0.7:443"
)

// rig has the leader n1, and n2 with a rack that exists in memory.
type rig struct {
	*consensustest.Cluster
	routers [2]atomic.Pointer[Router]
	dials   atomic.Int64 // into the rack
}

func newRig(t *testing.T) *rig {
	r := &rig{}
	r.Cluster = consensustest.NewCluster(t, 2, func(i int, c *consensus.Config) {
		c.Calls = http.HandlerFunc(func(w http.ResponseWriter, call *http.Request) { r.routers[i].Load().ServeHTTP(w, call) })
	})
	for _, body := range []fleet.Body{
		fleet.RaiseLevel{Level: fleet.Level},
		fleet.PutNode{Node: fleet.Node{ID: "n2", Name: "n2", RegionID: "r2", Level: fleet.Level, Networks: []string{"10.2.0.0/24"}}},
		fleet.PutBMCNetwork{Network: netip.MustParsePrefix("10.9.0.0/24")},
		fleet.PutBMCNetwork{Network: netip.MustParsePrefix("127.0.0.0/8")},
		fleet.PutBMCNetwork{Network: netip.MustParsePrefix("169.254.0.0/16")},
	} {
		consensustest.Propose[any](t, r.Nodes[0], body)
	}
	for i, node := range r.Nodes {
		subnets := func() []netip.Prefix { return parsePrefixes([]string{"10.9.0.1/24"}) }
		router := New(Config{Cluster: node, Dial: r.dial, Subnets: subnets})
		r.routers[i].Store(router)
		go func() { _ = router.Run(t.Context()) }()
	}
	return r
}

func (r *rig) dial(ctx context.Context, _, address string) (net.Conn, error) {
	r.dials.Add(1)
	switch address {
	case refusing:
		return nil, syscall.ECONNREFUSED
	case silent:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(far, far) }()
	return near, nil
}

func (r *rig) path(purpose Purpose, ids ...string) *Path {
	leader := r.routers[0].Load()
	topology := leader.Topology()
	var nodes []*Node
	for _, id := range ids {
		nodes = append(nodes, topology.node(id))
	}
	return leader.Path(purpose, nodes...)
}

func (r *rig) open(t *testing.T, network string) net.Conn {
	t.Helper()
	conn, err := r.path(ForBMC, "n2").Dial(t.Context(), network, echoing)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestRelayedConnectionsBehaveLikeSockets(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		tcp := r.open(t, "tcp")
		sent := bytes.Repeat([]byte("0123456789"), maxFrame)
		go func() { _, _ = tcp.Write(sent) }()
		got := make([]byte, len(sent))
		if _, err := io.ReadFull(tcp, got); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("TCP: got other bytes than were sent, and the error %v", err)
		}

		udp := r.open(t, "udp")
		_, _ = udp.Write([]byte("too long"))
		_, _ = udp.Write([]byte("two"))
		for _, want := range []string{"too l", "two"} {
			buffer := make([]byte, 5)
			n, err := udp.Read(buffer)
			if string(buffer[:n]) != want {
				t.Errorf("UDP: got %q and %v, want %q", buffer[:n], err, want)
			}
		}
		_ = udp.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := udp.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("UDP: got %v at the deadline", err)
		}

		began := time.Now()
		_, err := tcp.Read(got)
		synctest.Wait()
		if idle := time.Since(began); err != io.EOF || idle > idleTimeout {
			t.Errorf("an idle connection ended with %v after %s, want EOF within %s", err, idle, idleTimeout)
		}
		r.Until("all slots are free", func() bool { return len(r.routers[1].Load().server.slots) == 0 })
	})
}

func TestANodeRelaysOnlyWhatItsGuardsAllow(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		for _, test := range []struct {
			purpose          Purpose
			network, address string
			allowed          bool
		}{
			{ForBMC, "tcp", "10.9.0.5:443", true},
			{ForBMC, "tcp", "10.2.0.5:443", false},
			{ForBMC, "tcp", "127.0.0.1:8080", false},
			{ForBMC, "tcp", "169.254.0.5:80", false},
			{ForBMC, "unix", "10.9.0.5:443", false},
			{ForWake, "udp", "10.2.0.255:9", true},
			{ForWake, "udp", "10.2.0.255:67", false},
			{ForWake, "udp", "10.2.0.5:9", false},
			{ForDiscovery, "tcp", "10.8.0.5:443", false},
			{"other", "tcp", "10.9.0.5:443", false},
		} {
			before := r.dials.Load()
			path := r.path(test.purpose, "n2")
			conn, err := path.Dial(t.Context(), test.network, test.address)
			if err == nil {
				_ = conn.Close()
			}
			dialled := r.dials.Load() > before
			refused := path.Failure() != nil && path.Failure().Refusal != ""
			if dialled != test.allowed || refused == test.allowed {
				t.Errorf("%+v: dialled %t, error %v", test, dialled, err)
			}
		}

		slots := r.routers[1].Load().server.slots
		synctest.Wait()
		for len(slots) < cap(slots) {
			slots <- struct{}{}
		}
		if _, err := r.path(ForBMC, "n2").Dial(t.Context(), "tcp", echoing); err == nil || !strings.Contains(err.Error(), "too many") {
			t.Errorf("at the limit of connections: got %v", err)
		}
	})
}

func TestASilentNodeIsToldFromASilentDevice(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		for address, want := range map[string]error{refusing: syscall.ECONNREFUSED, silent: os.ErrDeadlineExceeded} {
			path := r.path(ForBMC, "n2", "n1")
			_, err := path.Dial(t.Context(), "tcp", address)
			if !errors.Is(err, want) || path.Failure() != nil || path.IsLocal() {
				t.Errorf("%s: got %v from %s, want %v from n2", address, err, path.Node().Name, want)
			}
		}
		r.Until("n2 has reported its subnets", func() bool { return len(r.path(ForBMC, "n2").Node().Attached) == 1 })

		r.Isolate(1)
		_, err := r.path(ForBMC, "n2").Dial(t.Context(), "tcp", echoing)
		if err == nil || !strings.Contains(err.Error(), "node n2") || !strings.Contains(err.Error(), "disconnected") {
			t.Errorf("through a disconnected node: got %v", err)
		}
		path := r.path(ForBMC, "n2", "n1")
		conn, err := path.Dial(t.Context(), "tcp", echoing)
		if err != nil || !path.IsLocal() {
			t.Fatalf("got %v from %s, want a connection from n1", err, path.Node().Name)
		}
		_ = conn.Close()
	})
}

func FuzzFrame(f *testing.F) {
	for _, seed := range []string{"", "\x00", "\x00\x00", "\x00\x03abc", "\x00\x05abc", "\xff\xffabc"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		data, err := readFrame(bytes.NewReader(stream))
		if err != nil {
			return
		}
		var again bytes.Buffer
		if err := writeFrame(&again, data); err != nil || !bytes.HasPrefix(stream, again.Bytes()) {
			t.Errorf("%q was read as %q, and written as %q: %v", stream, data, again.Bytes(), err)
		}
	})
}

func FuzzRequest(f *testing.F) {
	for _, to := range []string{"10.9.0.5:443", "127.0.0.1:1", "[::ffff:127.0.0.1]:1", "[fe80::1%eth0]:1", "0.0.0.0:1", "name:1", ""} {
		f.Add(`{"purpose":"bmc","network":"tcp","to":"` + to + `"}`)
	}
	f.Fuzz(func(t *testing.T, body string) {
		req, err := parseRequest(strings.NewReader(body))
		if err != nil || checkDestination(req) != nil {
			return
		}
		addr := req.To.Addr().Unmap()
		if !addr.IsValid() || addr.IsLoopback() || addr.IsLinkLocalUnicast() || addr.IsUnspecified() || addr.IsMulticast() {
			t.Errorf("%q is allowed to reach %s", body, req.To)
		}
	})
}

func TestANodeRemembersTheIPMISessionsThatItRelays(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		udp := r.open(t, "udp")
		for _, session := range []byte{0, 7} { // a login begins outside any session
			_, _ = udp.Write([]byte{6, 0, 0xff, 7, 6, 0, session, 0, 0, 0, 1, 0, 0, 0, 0, 0})
			if _, err := udp.Read(make([]byte, 16)); err != nil {
				t.Fatal(err)
			}
		}
		site, at := r.routers[1].Load(), netip.MustParseAddrPort(echoing)
		if site.HasRelayed(at, 0) || site.HasRelayed(at, 8) || site.HasRelayed(netip.MustParseAddrPort(silent), 7) {
			t.Error("got a session that was not relayed")
		}
		_ = udp.Close()
		for _, want := range []bool{true, false} {
			time.Sleep(45 * time.Second)
			if got := site.HasRelayed(at, 7); got != want {
				t.Errorf("got relayed %t, want %t", got, want)
			}
		}
	})
}
