package peernet

import (
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

const testSegment = 1448

// thinLink models a connection through a link with an endless queue.
type thinLink struct {
	net.Conn
	rate      int // bytes a second
	roundTrip time.Duration
	deadline  time.Time

	busyUntil    time.Time
	inFlight     []delivery // by the time of their acknowledgement
	longestQueue time.Duration
}

func (l *thinLink) Write(b []byte) (int, error) {
	if time.Now().After(l.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	for rest := len(b); rest > 0; rest -= testSegment {
		size := min(rest, testSegment)
		queue := max(0, time.Until(l.busyUntil)) + time.Duration(size)*time.Second/time.Duration(l.rate)
		l.longestQueue = max(l.longestQueue, queue)
		l.busyUntil = time.Now().Add(queue)
		l.inFlight = append(l.inFlight, delivery{l.busyUntil.Add(l.roundTrip), size})
	}
	return len(b), nil
}

func (l *thinLink) inspect() (sendQueue, error) {
	for len(l.inFlight) > 0 && !l.inFlight[0].at.After(time.Now()) {
		l.inFlight = l.inFlight[1:]
	}
	queue := sendQueue{segment: testSegment, roundTrip: l.roundTrip}
	for _, d := range l.inFlight {
		queue.unacknowledged += d.bytes
	}
	return queue, nil
}

func TestPacingFillsTheLinkButNotItsQueue(t *testing.T) {
	t.Parallel()
	const seconds = 30
	for _, rate := range []int{125_000, 1_250_000} {
		for _, roundTrip := range []time.Duration{time.Millisecond, 50 * time.Millisecond, 270 * time.Millisecond} {
			t.Run(fmt.Sprint(rate, "B/s,", roundTrip), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					began := time.Now()
					link := &thinLink{rate: rate, roundTrip: roundTrip, deadline: began.Add(time.Hour)}
					conn := &pacedConn{Conn: link, inspect: link.inspect, queueDelay: defaultQueueDelay, distance: &distance{}}
					record := make([]byte, rate/10)
					for range 10 * seconds {
						if n, err := conn.Write(record); n != len(record) || err != nil {
							t.Fatalf("wrote %d of %d bytes: %v", n, len(record), err)
						}
					}
					if got, want := link.busyUntil.Sub(began), seconds*time.Second*115/100; got > want {
						t.Errorf("the transfer took %s, want at most %s", got, want)
					}
					if got, want := link.longestQueue, 2*defaultQueueDelay; got > want {
						t.Errorf("data waited %s in the link's queue, want at most %s", got, want)
					}
				})
			})
		}
	}
}

func TestAPacedWriteEndsAtItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		link := &thinLink{rate: 1, deadline: time.Now().Add(time.Second)}
		conn := &pacedConn{Conn: link, inspect: link.inspect, queueDelay: defaultQueueDelay, distance: &distance{}}
		n, err := conn.Write(make([]byte, 1<<20))
		if want := (minSegments + startSegments) * testSegment; n != want || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d bytes with error %v, want %d and a timeout", n, err, want)
		}
		if late := time.Since(link.deadline); late > 2*lookEvery {
			t.Errorf("the write ended %s after its deadline", late)
		}
	})
}

func TestAConnectionThatIsOpenedIntoAQueueDoesNotLengthenIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		link := &thinLink{rate: 125_000, roundTrip: time.Millisecond, deadline: time.Now().Add(time.Hour)}
		shared := &distance{}
		shared.note(link.roundTrip) // by an earlier connection
		inspect := func() (sendQueue, error) {
			queue, err := link.inspect()
			queue.roundTrip = 300 * time.Millisecond
			return queue, err
		}
		conn := &pacedConn{Conn: link, inspect: inspect, queueDelay: defaultQueueDelay, distance: shared}
		if _, err := conn.Write(make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
		if got, want := link.longestQueue, 2*defaultQueueDelay; got > want {
			t.Errorf("data waited %s in the link's queue, want at most %s", got, want)
		}
	})
}
