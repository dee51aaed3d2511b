package tftp

import (
	"errors"
	"time"
)

const (
	maxTimeout  = time.Second           // to wait for an answer of somebody who has not answered yet, and at most
	minTimeout  = 50 * time.Millisecond // to wait at least: a client may be busy with what it got
	idleTimeout = 6 * time.Second       // for somebody who has answered before

	firstAnswerTime = time.Second // for the first answer while the server is full
	// firstTries is how often a packet is sent to somebody who has not answered yet:
	// the request may be forged, and what is sent then hits somebody who never asked.
	// minTries is how often later, at least, when it is known who listens, and
	// maxTries how often at most.
	firstTries = 3
	minTries   = 6
	maxTries   = 40
)

var errSilent = errors.New("no answer")

// sender decides what of a file is sent, and when. It has no socket and no clock:
// what comes in and the time are told to it, and it answers with blocks to be sent.
//
// Blocks are counted from 1 and never wrap in here; block 0 is the answer to the
// options. Those from first up to next, which is not one of them, are on their way.
//
// A window (RFC 7440) is sent at once and begun anew behind the last block that the
// client has in order, as its acknowledgements tell. One that was doubled on its way
// must not double what is sent (the sorcerer's apprentice, RFC 1123 section 4.2.3.1),
// and looks like a client that has seen a gap. They are told apart by time: what was sent
// less than a round trip ago, no acknowledgement is about.
type sender struct {
	window int64
	last   int64         // number of the last block, which is shorter than the others
	wait   time.Duration // what the client asked for with RFC 2349; 0: as measured

	first, next int64
	sent        time.Time // when the newest of them left
	resent      bool      // one of them was sent more than once, so an answer measures nothing
	tries       int       // since the client has acknowledged anything new
	progress    time.Time // when it did
	answered    bool      // it has acknowledged anything at all

	srtt, rttvar, minRTT time.Duration // of the round trip: smoothed, its deviation (RFC 6298), the shortest
}

// newSender is about size bytes in blocks of so many, options says whether the
// client has to confirm some first.
func newSender(size int64, block int, window int, options bool, wait time.Duration) *sender {
	s := &sender{window: int64(window), last: size/int64(block) + 1, wait: wait, first: 1, next: 1}
	if options {
		s.first, s.next = 0, 0
	}
	return s
}

// burst is what to send now: n blocks, none if n is 0.
type burst struct {
	from int64
	n    int
}

// done says whether the client has everything.
func (s *sender) done() bool { return s.first > s.last }

// start begins.
func (s *sender) start(now time.Time) burst {
	s.progress, s.tries = now, 1
	return s.fresh(now)
}

// fresh sends what may be sent and has not been.
func (s *sender) fresh(now time.Time) burst {
	from, end := s.next, min(s.first+s.window, s.last+1)
	if s.first == 0 {
		end = 1
	}
	if end <= from {
		return burst{}
	}
	s.next, s.sent = end, now
	return burst{from, int(end - from)}
}

// resend sends everything from the first that the client lacks.
func (s *sender) resend(now time.Time) burst {
	s.tries++
	s.resent = true
	s.next = s.first
	return s.fresh(now)
}

// acknowledge takes the number of the last block that the client has in order.
func (s *sender) acknowledge(number uint16, now time.Time) burst {
	before := s.first - 1
	got := before + int64(number-uint16(before))
	if got >= s.next {
		return burst{} // never sent, or long ago
	}
	least := s.minRTT
	if least == 0 {
		least = minTimeout
	}
	about := now.Sub(s.sent) >= least-least/4 // it can be about what was sent last
	if got < s.first {
		// Nothing new. A client that gets a block a time has nothing to say with it.
		if !s.answered || s.window == 1 || !about || s.tries >= maxTries {
			return burst{}
		}
		return s.resend(now)
	}
	if got == s.next-1 && !s.resent {
		s.measure(now.Sub(s.sent))
	}
	s.first, s.progress, s.answered, s.tries = got+1, now, true, 0
	if s.first < s.next && about {
		return s.resend(now) // a gap
	}
	s.tries = 1
	s.resent = s.resent && s.first < s.next
	return s.fresh(now)
}

// measure is a round trip (RFC 6298 section 2).
func (s *sender) measure(took time.Duration) {
	if s.srtt == 0 {
		s.srtt, s.rttvar, s.minRTT = took, took/2, took
		return
	}
	s.rttvar += ((s.srtt - took).Abs() - s.rttvar) / 4
	s.srtt += (took - s.srtt) / 8
	s.minRTT = min(s.minRTT, took)
}

// due is when expire is to be called if nothing comes.
func (s *sender) due() time.Time {
	wait := maxTimeout
	switch {
	case !s.answered: // who knows whose request it was
	case s.wait > 0:
		wait = s.wait
	case s.srtt > 0:
		wait = min(max(s.srtt+4*s.rttvar, minTimeout)<<min(s.tries-1, 5), maxTimeout)
	}
	return s.sent.Add(wait)
}

// expire is called when nothing has come for as long as due says.
func (s *sender) expire(now time.Time) (burst, error) {
	over := s.tries >= minTries && now.Sub(s.progress) >= idleTimeout
	if !s.answered {
		over = s.tries >= firstTries
	}
	if over || s.tries >= maxTries {
		return burst{}, errSilent
	}
	return s.resend(now), nil
}

// evictable says whether the transfer may end for another. Who answers is somebody. One that
// has just begun stays: its client may be answering, and would wait for the next block
// until it gives up.
func (s *sender) evictable(now time.Time) bool {
	if s.answered {
		return now.Sub(s.progress) >= idleTimeout
	}
	return now.Sub(s.progress) >= firstAnswerTime
}
