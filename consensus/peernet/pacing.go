package peernet

import (
	"net"
	"sync"
	"time"
)

// Left to itself, TCP fills the queue in front of a thin link until packets are dropped. Raft's heartbeats use
// another connection but wait in the same queue, so a large transfer would cause elections. Therefore a connection
// keeps only as much data unacknowledged as the peer has acknowledged in the last round trip plus a set delay.
// While the link has capacity left, that allowance grows with every round trip. Once the link is full, the excess is
// what waits in its queue, and that takes the set delay to pass.

const (
	// defaultQueueDelay is a quarter of the default election timeout.
	defaultQueueDelay = 125 * time.Millisecond
	// minSegments may always be in flight, which keeps acknowledgements coming. With nothing in flight, startSegments
	// are added, so that a short message needs no more round trips than with plain TCP.
	minSegments   = 3
	startSegments = 7
	// lookEvery is how long an allowance is valid, and the longest pause while waiting for one.
	lookEvery = 10 * time.Millisecond
	// distanceFor is how long the shortest round trip counts, since routes change.
	distanceFor = time.Hour
)

// distance is the round trip to a node while nothing is queued. All connections with that node share it: one that
// is opened during a transfer would take the queue for distance, and add its own delay to it.
type distance struct {
	mu       sync.Mutex
	shortest time.Duration
	measured time.Time
}

// note takes a connection's measurement, which is 0 if it has none, and returns the shortest.
func (d *distance) note(roundTrip time.Duration) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if roundTrip > 0 && (roundTrip < d.shortest || time.Since(d.measured) > distanceFor) {
		d.shortest = roundTrip
		d.measured = time.Now()
	}
	return d.shortest
}

// sendQueue is what the kernel knows about the sending side of a connection.
type sendQueue struct {
	unacknowledged int // bytes, sent or not
	segment        int // bytes
	roundTrip      time.Duration
}

// pacedConn limits the data in flight. It lies below TLS, which never calls Write concurrently.
type pacedConn struct {
	net.Conn
	inspect    func() (sendQueue, error)
	queueDelay time.Duration
	distance   *distance

	room      int // bytes that may be written before the next look
	inFlight  int // at the last look, plus what was written since
	lookedAt  time.Time
	recent    []delivery // oldest first
	delivered int        // their sum
}

type delivery struct {
	at    time.Time
	bytes int
}

func (c *pacedConn) Write(b []byte) (written int, err error) {
	for written < len(b) {
		if c.room == 0 || time.Since(c.lookedAt) > lookEvery {
			if err := c.awaitRoom(); err != nil {
				return written, err
			}
		}
		n, err := c.Conn.Write(b[written:min(len(b), written+c.room)])
		written += n
		c.inFlight += n
		c.room -= n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// awaitRoom returns when a segment may be written. The kernel has no event for that, so it polls.
func (c *pacedConn) awaitRoom() error {
	for pause := 100 * time.Microsecond; ; pause = min(2*pause, lookEvery) {
		queue, err := c.inspect()
		if err != nil {
			return err
		}
		c.room = c.allowance(queue, time.Now())
		if c.room > 0 {
			return nil
		}
		// An empty write reports a deadline that has passed, and a connection that is closed or reset.
		if _, err := c.Conn.Write(nil); err != nil {
			return err
		}
		time.Sleep(pause)
	}
}

// allowance notes what has been acknowledged since the last look, and returns how much more may be written.
func (c *pacedConn) allowance(queue sendQueue, now time.Time) int {
	acknowledged := c.inFlight - queue.unacknowledged
	period := c.distance.note(queue.roundTrip) + c.queueDelay
	if now.Sub(c.lookedAt) > period {
		acknowledged = 0 // at some time during a pause, which says nothing about the rate
	}
	c.inFlight = queue.unacknowledged
	c.lookedAt = now
	for len(c.recent) > 0 && now.Sub(c.recent[0].at) > period {
		c.delivered -= c.recent[0].bytes
		c.recent = c.recent[1:]
	}
	if queue.unacknowledged == 0 {
		acknowledged = max(acknowledged, startSegments*queue.segment-c.delivered)
	}
	if acknowledged > 0 {
		c.recent = append(c.recent, delivery{now, acknowledged})
		c.delivered += acknowledged
	}
	room := minSegments*queue.segment + c.delivered - queue.unacknowledged
	return max(0, room-room%queue.segment)
}
