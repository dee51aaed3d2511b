package tunnel

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestStreamsCarryTheirOwnBytesOverTCP(t *testing.T) {
	port, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	l := Listen(port, secret)
	defer func() { _ = l.Close() }()
	conn, err := net.Dial("tcp", port.Addr().String())
	check(t, err)
	startRelay(t, conn)
	var all sync.WaitGroup
	for _, size := range []int{1, 1500, maxPayload, maxPayload + 1, streamWindow, 3 * streamWindow} {
		stream := ask(t, l, askEcho)
		all.Go(func() { checkEcho(t, stream, size) })
	}
	all.Wait()
}

func TestClosedStreamsDeliverTheirDataAndFreeTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		startRelay(t, port.dial(t, path{}))
		for range 2 * maxStreams {
			check(t, ask(t, l, askEcho).Close())
			if got, err := io.ReadAll(ask(t, l, askWord)); string(got) != "word" || err != nil {
				t.Fatalf("got %q, %v", got, err)
			}
		}
	})
}

func TestAnUnreachableNodeEndsOnlyTheStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		relay, err := Connect(t.Context(), port.dial(t, path{delay: time.Millisecond}), secret)
		check(t, err)
		go func() {
			_ = relay.Serve(t.Context(), func(context.Context) (io.ReadWriteCloser, error) { return nil, net.ErrClosed })
		}()
		for range 2 {
			_, err := io.ReadAll(ask(t, l, askEcho))
			check(t, err)
		}
	})
}

func TestAnUnreadStreamHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		startRelay(t, port.dial(t, path{}))
		unread := ask(t, l, askFlood)
		synctest.Wait()
		checkEcho(t, ask(t, l, askEcho), 1<<20)
		if n, err := unread.Read(make([]byte, 2*streamWindow)); n != streamWindow {
			t.Errorf("it held %d bytes (%v), want one window", n, err)
		}
	})
}

func TestRequestsPassImageDataOnASlowUplink(t *testing.T) {
	for kbit, limit := range map[int]time.Duration{256: 6 * time.Second, 2000: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			l, port := listen(t)
			startRelay(t, port.dial(t, path{kbit: kbit, delay: 25 * time.Millisecond}))
			for range 8 {
				chunk := ask(t, l, askFlood)
				go func() { _, _ = io.Copy(io.Discard, chunk) }()
			}
			for range 10 {
				time.Sleep(3 * time.Second)
				began := time.Now()
				checkEcho(t, ask(t, l, askEcho), 3000)
				if took := time.Since(began); took > limit {
					t.Fatalf("at %d kbit/s, a request took %s", kbit, took)
				}
			}
		})
	}
}

func TestTheWindowsFillALongLink(t *testing.T) {
	for _, over := range []path{{kbit: 100_000, delay: 25 * time.Millisecond}, {kbit: 10_000, delay: 300 * time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			l, port := listen(t)
			startRelay(t, port.dial(t, over))
			chunk := ask(t, l, askFlood)
			const size = 8 << 20
			_, err := io.CopyN(io.Discard, chunk, size)
			check(t, err)
			began := time.Now()
			_, err = io.CopyN(io.Discard, chunk, size)
			check(t, err)
			if kbit := 8 * size / int(time.Since(began).Milliseconds()); kbit < over.kbit*97/100 {
				t.Errorf("got %d of %d kbit/s", kbit, over.kbit)
			}
		})
	}
}

func TestAnIdleTunnelLivesAndACutOneEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		cut := make(chan struct{})
		ended := startRelay(t, port.dial(t, path{cut: cut}))
		stream := ask(t, l, askEcho)
		time.Sleep(10 * deadTime)
		checkEcho(t, stream, 10)

		close(cut)
		_, atAgent := io.ReadAll(stream)
		if atRelay := <-ended; !errors.Is(atRelay, errSilent) || !errors.Is(atAgent, errSilent) {
			t.Errorf("the relay got %v, and the agent %v", atRelay, atAgent)
		}
		if _, err := l.Dial(t.Context(), "", ""); !errors.Is(err, errNoRelay) {
			t.Errorf("without a relay: %v", err)
		}
		time.Sleep(30 * 24 * time.Hour)
		startRelay(t, port.dial(t, path{}))
		checkEcho(t, ask(t, l, askEcho), 10)
	})
}

func TestANewRelayReplacesTheOldOneAtOnce(t *testing.T) {
	for _, want := range []error{errSilent, ErrReplaced} {
		synctest.Test(t, func(t *testing.T) {
			l, port := listen(t)
			cut := make(chan struct{})
			ended := startRelay(t, port.dial(t, path{cut: cut}))
			old := ask(t, l, askEcho)
			if errors.Is(want, errSilent) {
				close(cut)
			}
			began := time.Now()
			startRelay(t, port.dial(t, path{}))
			if _, err := io.ReadAll(old); err == nil {
				t.Error("the old stream ended as if it were complete")
			}
			checkEcho(t, ask(t, l, askEcho), 10)
			if took := time.Since(began); took > 0 {
				t.Errorf("it took %s", took)
			}
			if err := <-ended; !errors.Is(err, want) {
				t.Errorf("the old relay got %v, want %v", err, want)
			}
		})
	}
}

func TestALateHandshakeDoesNotReplaceANewerRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		earlier := port.dial(t, path{})
		startRelay(t, port.dial(t, path{}))
		stream := ask(t, l, askEcho)
		if err := <-startRelay(t, earlier); !errors.Is(err, ErrReplaced) {
			t.Errorf("the earlier relay got %v, want %v", err, ErrReplaced)
		}
		checkEcho(t, stream, 10)
	})
}

func encode(frames ...frame) (b []byte) {
	for _, f := range frames {
		b = f.appendTo(b)
		if f.kind == frameData && f.value <= maxPayload {
			b = append(b, make([]byte, f.value)...)
		}
	}
	return b
}

// receive feeds bytes to a relay's session in which stream 1 is open.
func receive(input []byte) (*session, error) {
	s := newSession(bytes.NewBuffer(input), func(*stream) {})
	s.addStream(1)
	return s, s.readLoop()
}

func TestBadFramesEndTheSession(t *testing.T) {
	var opens []frame
	for id := range uint32(maxStreams) {
		opens = append(opens, frame{frameOpen, 2 + id, 0})
	}
	for name, input := range map[string][]byte{
		"unknown kind":       encode(frame{99, 1, 0}),
		"huge frame":         encode(frame{frameData, 1, 1 << 31}),
		"empty frame":        encode(frame{frameData, 1, 0}),
		"stream open twice":  encode(frame{frameOpen, 1, 0}),
		"too many streams":   encode(opens...),
		"credit for nothing": encode(frame{frameCredit, 1, 1}),
		"pong for nothing":   encode(frame{framePong, 0, 1}),
		"window exceeded":    bytes.Repeat(encode(frame{frameData, 1, maxPayload}), streamWindow/maxPayload+1),
	} {
		if _, err := receive(input); !errors.Is(err, errProtocol) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(encode(frame{frameOpen, 2, 0}, frame{frameData, 2, 5}, frame{framePing, 0, 5}, frame{frameClose, 2, 0}))
	f.Add(encode(frame{frameData, 1, 3}, frame{frameCredit, 1, 0}, frame{framePong, 0, 0}, frame{frameReplaced, 0, 0}))
	f.Fuzz(func(t *testing.T, input []byte) {
		s, _ := receive(input)
		if len(s.streams) > maxStreams || s.window.inFlight != 0 {
			t.Fatalf("%d streams, %d bytes in flight", len(s.streams), s.window.inFlight)
		}
		for _, st := range s.streams {
			held := st.held
			st.end(errPeerClosed)
			got, err := io.ReadAll(st)
			if err != nil || len(got) != held || st.credit != streamWindow {
				t.Fatalf("read %d of %d bytes (%v), with credit %d", len(got), held, err, st.credit)
			}
		}
	})
}
