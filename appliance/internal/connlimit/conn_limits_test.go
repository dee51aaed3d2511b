package connlimit

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
)

// pretend is a listener that returns fake connections.
type pretend struct {
	n   int
	one bool // address
	v6  bool // addresses of one /64
}

type nobody struct {
	net.Conn
	from net.Addr
}

func (n nobody) RemoteAddr() net.Addr { return n.from }

func (nobody) Close() error { return nil }

func (p *pretend) Accept() (net.Conn, error) {
	if p.n == 0 {
		return nil, io.EOF
	}
	p.n--
	if p.v6 {
		return nobody{from: &net.TCPAddr{IP: net.ParseIP(fmt.Sprintf("2001:db8::%x", p.n+1)), Port: 1}}, nil
	}
	if p.one {
		return nobody{from: &net.TCPAddr{IP: net.IPv4(10, 9, 9, 9), Port: p.n + 1}}, nil
	}
	return nobody{from: &net.TCPAddr{IP: net.IPv4(10, 0, byte(p.n>>8), byte(p.n)), Port: 1}}, nil
}

func (*pretend) Close() error { return nil }

func (*pretend) Addr() net.Addr { return nil }

// come opens that many connections and returns those accepted.
func come(l func(net.Listener) net.Listener, n int) (in []net.Conn) {
	return comeBy(l, &pretend{n: n})
}

func comeBy(l func(net.Listener) net.Listener, from *pretend) (in []net.Conn) {
	d := l(from)
	for {
		c, err := d.Accept()
		if err != nil {
			return in
		}
		in = append(in, c)
	}
}

func TestUsersAndMachinesLeaveRoomForEachOther(t *testing.T) {
	t.Parallel()
	s := New(slog.New(slog.DiscardHandler))
	people := come(s.forPeople, 5000)
	machines := come(s.ForMachines, 5000)
	if len(people) != 3072 || len(machines) != 1024 {
		t.Errorf("people first: %d people and %d machines", len(people), len(machines))
	}
	for _, c := range append(people, machines...) {
		_ = c.Close()
		_ = c.Close() // as net/http does now and then
	}
	machines = come(s.ForMachines, 5000)
	people = come(s.forPeople, 5000)
	if len(people) != 256 || len(machines) != 3840 {
		t.Errorf("machines first: %d people and %d machines", len(people), len(machines))
	}
	if got := fmt.Sprint(s.Counters()); got != "map[http.refused.full:5136 people.refused.full:6672]" {
		t.Errorf("it counted %s", got)
	}
}

func TestDashboardConnectionsPerAddressAreLimited(t *testing.T) {
	t.Parallel()
	s := New(slog.New(slog.DiscardHandler))
	in := comeBy(s.forPeople, &pretend{n: 1000, one: true})
	if len(in) != peopleConnsPerAddr || len(come(s.forPeople, 10)) != 10 {
		t.Errorf("one address got %d connections, want %d, and others their own", len(in), peopleConnsPerAddr)
	}
	_ = in[0].Close()
	if again := comeBy(s.forPeople, &pretend{n: 10, one: true}); len(again) != 1 {
		t.Errorf("for the one that was given back it got %d", len(again))
	}
}

func TestAnIPv6NetworkIsOneUserButManyMachines(t *testing.T) {
	t.Parallel()
	s := New(slog.New(slog.DiscardHandler))
	users, machines := comeBy(s.forPeople, &pretend{n: 500, v6: true}), comeBy(s.ForMachines, &pretend{n: 500, v6: true})
	if len(users) != peopleConnsPerAddr || len(machines) != 500 {
		t.Errorf("one /64 got %d connections as users and %d as machines", len(users), len(machines))
	}
}

func TestALocalProxyOpensManyConnectionsAtOnce(t *testing.T) {
	t.Parallel()
	srv := httptest.NewUnstartedServer(http.NotFoundHandler())
	srv.Listener = New(slog.New(slog.DiscardHandler)).ForDashboard(srv.Listener, nil)
	srv.Start()
	defer srv.Close()
	for range peopleConnsPerAddr { // none has sent its first byte yet
		c, err := net.Dial("tcp", srv.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
	}
	res, err := (&http.Client{Timeout: testkit.Patience}).Get(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
}

func TestViewersDoNotCountAgainstTheirAddress(t *testing.T) {
	t.Parallel()
	s := New(slog.New(slog.DiscardHandler))
	first := comeBy(s.forPeople, &pretend{n: 1000, one: true})[0]
	left := s.ExemptViewer(first.RemoteAddr().String())
	if more := comeBy(s.forPeople, &pretend{n: 10, one: true}); len(more) != 1 {
		t.Errorf("one viewer made room for %d connections", len(more))
	}
	left()
	_ = first.Close()
	if more := comeBy(s.forPeople, &pretend{n: 10, one: true}); len(more) != 0 {
		t.Errorf("a viewer that has left still makes room for %d connections", len(more))
	}
}

// A client that announces a body and sends none cannot hold a connection, whether or not the body is
// read; one that sent it all may wait for the answer.
func TestABodyThatDoesNotComeIsNotWaitedFor(t *testing.T) {
	consensustest.Bubble(t, func(t *testing.T) {
		s := New(slog.New(slog.DiscardHandler))
		s.Body = 200 * time.Millisecond
		srv := consensustest.Serve(t, s.LimitBodyTime(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/read" {
				io.Copy(io.Discard, r.Body) //nolint:errcheck // the client sees it
			}
			if r.URL.Path == "/long" {
				io.Copy(io.Discard, r.Body) //nolint:errcheck // the client sees it
				select {
				case <-r.Context().Done():
					t.Error("who waits for a long answer is given up")
				case <-time.After(3 * s.Body):
				}
			}
			io.WriteString(w, "done") //nolint:errcheck // the client sees it
		})))
		for _, path := range []string{"/read", "/not-read"} {
			c, err := srv.Dial()
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = c.Close() }()
			_, _ = fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n", path)
			c.SetDeadline(time.Now().Add(30 * time.Second)) //nolint:errcheck // the read says it
			if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s holds its connection", path)
			}
		}
		res, err := srv.Client().Post("http://localhost/long", "text/plain", strings.NewReader("all"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = res.Body.Close() }()
		if b, _ := io.ReadAll(res.Body); string(b) != "done" {
			t.Errorf("it was answered %q", b)
		}
	})
}
