package share

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestATicketIsForOneChunkAndOneAddress(t *testing.T) {
	t.Parallel()
	m, s := newMachine(t, 1<<20), newSample(1)
	m.hold(1, s)
	for _, ticket := range []string{
		"", m.ticket(s)[:8], m.ticket(newSample(2)),
		wire.Ticket(m.key, s.name, m.at.Addr().Next()),
		wire.Ticket(NewCache(0).key, s.name, m.at.Addr()),
	} {
		m.request("GET", s, ticket, 403)
	}
	m.request("POST", s, m.ticket(s), 403)
	m.serves(s)
	if got := m.get(s, 200).Header.Get(wire.HeaderPieces); got != base64.StdEncoding.EncodeToString(s.pieces) {
		t.Errorf("it announces the pieces %q", got)
	}
}

func TestAChunkIsPassedOnWhileItArrives(t *testing.T) {
	t.Parallel()
	s := newSample(1)
	rest := s.member[wire.PieceBytes:]
	for name, c := range map[string]struct{ arrives, want []byte }{
		"whole":     {rest, rest},
		"wrong":     {make([]byte, len(rest)), nil},
		"cut short": {rest[:100], nil},
	} {
		m := newMachine(t, 0)
		k := m.Add(1, s.name)
		r, w := io.Pipe()
		go func() {
			member, _ := k.Receive(wire.ChunkSource{Pieces: s.pieces}, Body{ReadCloser: r, Size: len(s.member)})
			if !bytes.Equal(member, s.member) {
				k.Discard()
				return
			}
			k.Verified(member)
			k.Written(1) // drops it from memory during the upload
		}()
		_, _ = w.Write(s.member[:wire.PieceBytes])
		body, first := m.get(s, 200).Body, make([]byte, wire.PieceBytes)
		if _, err := io.ReadFull(body, first); err != nil || !bytes.HasPrefix(s.member, first) {
			t.Fatalf("%s: the first piece is wrong: %v", name, err)
		}
		_, _ = w.Write(c.arrives)
		w.Close()
		if got, err := io.ReadAll(body); !bytes.Equal(got, c.want) || errors.Is(err, io.ErrUnexpectedEOF) != (c.want == nil) {
			t.Errorf("%s: %d more bytes, want %d; %v", name, len(got), len(c.want), err)
		}
	}
}

func TestTheOldestChunkComesFromTheDiskUntilThatIsDetached(t *testing.T) {
	t.Parallel()
	old, recent := newSample(1), newSample(2)
	m := newMachine(t, len(recent.member))
	reads := make(chan int, 4)
	detach := m.Attach(func(place int, use func([]byte) error) error {
		reads <- place
		return use(old.raw)
	})
	m.hold(1, old)
	m.hold(2, recent)
	if got := slices.Collect(m.State().Repacked.All()); !slices.Equal(got, []int{1}) {
		t.Errorf("it would repack %v, want 1", got)
	}
	m.serves(old)
	m.serves(recent)
	detach()
	m.get(old, 404)
	m.serves(recent)
	if len(reads) != 1 || <-reads != 1 {
		t.Error("want one read of the disk, at chunk 1")
	}
	if has := slices.Collect(m.State().Has.All()); !slices.Equal(has, []int{2}) {
		t.Errorf("it offers %v, want 2", has)
	}
}

func TestABadDiskIsNotServed(t *testing.T) {
	t.Parallel()
	m, s := newMachine(t, 0), newSample(1)
	m.Add(1, s.name).Written(1)
	m.Attach(func(_ int, use func([]byte) error) error { return use(newSample(2).raw) })
	for range maxFromDisk + 1 { // each failure frees its slot
		m.get(s, 404)
	}
	m.Attach(func(int, func([]byte) error) error { return errors.New("bad sector") })
	m.get(s, 404)
	if served, fromDisk := m.server.Close(); served+fromDisk != 0 {
		t.Errorf("it counts %d chunks, %d from the disk", served, fromDisk)
	}
}

func TestAnEarlyRequestWaitsBriefly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewCache(0)
		time.AfterFunc(earlyTime/2, func() { c.Add(1, "soon") })
		if _, err := c.await(t.Context(), "soon"); err != nil {
			t.Error(err)
		}
		if _, err := c.await(t.Context(), "never"); !errors.Is(err, ErrGone) {
			t.Errorf("a chunk that never comes: %v", err)
		}
	})
}

func TestConnectionsAreLimited(t *testing.T) {
	t.Parallel()
	var s Server
	admits := func() bool {
		c, _ := net.Pipe()
		s.limitConns(c, http.StateNew)
		return c.SetDeadline(time.Time{}) == nil
	}
	for i := range maxConns + 1 {
		if got := admits(); got != (i < maxConns) {
			t.Fatalf("connection %d admitted: %v", i, got)
		}
	}
	s.limitConns(nil, http.StateClosed) // the one that was refused
	s.limitConns(nil, http.StateClosed)
	if !admits() {
		t.Error("a closed connection still counts")
	}
}

// pipes is a listener in memory.
type pipes chan net.Conn

func (p pipes) Addr() net.Addr { return new(net.TCPAddr) }
func (p pipes) Close() error   { close(p); return nil }

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func TestADeadReceiverDoesNotKeepTheDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s, l := NewCache(0), newSample(1), make(pipes)
		c.Add(1, s.name).Written(1)
		c.Attach(func(_ int, use func([]byte) error) error { return use(s.raw) })
		server := Serve(c, l)
		defer server.Close()
		near, far := net.Pipe()
		l <- near
		fmt.Fprintf(far, "GET /chunk/%s?ticket=%s HTTP/1.0\r\n\r\n", s.name, wire.Ticket(c.key, s.name, netip.Addr{}))
		for _, want := range []int{1, 0} {
			if time.Sleep(stepTime * 2 / 3); len(server.reading) != want {
				t.Fatalf("%d uploads from the disk, want %d", len(server.reading), want)
			}
		}
	})
}
