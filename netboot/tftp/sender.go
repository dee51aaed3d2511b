package tftp

import (
	"errors"
	"time"
)

const (
	maxTimeout   = time.Second           // also used until the client first answers
	minTimeout   = 50 * time.Millisecond // a client may be busy with what it got
	idleTimeout  = 6 * time.Second       // for a client that has answered before
	pauseTimeout = 3 * time.Second       // between packets to a client that has paused for longer than that

	firstAnswerTime = time.Second // for the first answer while the server is full
	// How often a packet is sent: firstTries until the client first answers, because the request may be
	// forged, and between minTries and maxTries after that.
	firstTries = 3
	minTries   = 6
	maxTries   = 40
)

var errSilent = errors.New("no response")

// sender decides which blocks to send, and when. It is a pure state machine, without socket or clock.
//
// Blocks count from 1 and do not wrap here; block 0 is the OACK. Those in [first, next) are in flight.
//
// A window (RFC 7440) is sent at once, and resent from the first unacknowledged block. A duplicated
// ACK looks like a gap, but must not double the traffic (the Sorcerer's Apprentice, RFC 1123 section
// 4.2.3.1). Time tells them apart: no ACK can refer to what was sent less than a round trip ago.
//
// Time is not enough after a resend. UEFI firmware answers every block that it already has with a duplicate
// ACK, and does so slowly. If each of those caused another resend, the duplicates would never die out. So
// duplicate ACKs are ignored until a block sent after the resend is acknowledged. Until then, only the timer
// recovers a loss that they would have shown.
type sender struct {
	window int64
	last   int64         // number of the last block, which is shorter than the others
	wait   time.Duration // what the client asked for with RFC 2349; 0: as measured

	mayPause bool // only maxTries ends the transfer, not idleTimeout

	first, next int64
	sent        time.Time // when the newest of them left
	resent      bool      // one of them was sent more than once, so an answer measures nothing
	afterResend int64     // the first block sent after the last resend; its ACK shows that no duplicates are left
	tries       int       // since the client has acknowledged anything new
	progress    time.Time // when it did
	answered    bool      // it has acknowledged anything at all

	srtt, rttvar, minRTT time.Duration // of the round trip: smoothed, its deviation (RFC 6298), the shortest
}

// newSender prepares a transfer. options means that the client must first acknowledge an OACK.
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

// done reports whether the client has everything.
func (s *sender) done() bool { return s.first > s.last }

// start sends the OACK or the first window.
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
	b := s.fresh(now)
	s.afterResend = s.next
	return b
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
		// A duplicate ACK. Without a window it means nothing.
		duplicatesInFlight := s.first <= s.afterResend
		if !s.answered || s.window == 1 || !about || duplicatesInFlight {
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

// measure adds a round-trip sample (RFC 6298 section 2).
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
	case !s.answered: // the request may be forged
	case s.wait > 0:
		wait = s.wait
	case s.mayPause && s.sent.Sub(s.progress) >= idleTimeout:
		wait = pauseTimeout
	case s.srtt > 0:
		wait = min(max(s.srtt+4*s.rttvar, minTimeout)<<min(s.tries-1, 5), maxTimeout)
	}
	return s.sent.Add(wait)
}

// expire is called when nothing has come for as long as due says.
func (s *sender) expire(now time.Time) (burst, error) {
	over := !s.mayPause && s.tries >= minTries && now.Sub(s.progress) >= idleTimeout
	if !s.answered {
		over = s.tries >= firstTries
	}
	if over || s.tries >= maxTries {
		return burst{}, errSilent
	}
	return s.resend(now), nil
}

// evictable reports whether the transfer may be ended to make room. A client that has answered is real
// and gets longer. A new transfer stays too, because its first ACK may be on the way.
func (s *sender) evictable(now time.Time) bool {
	if s.answered {
		return now.Sub(s.progress) >= idleTimeout
	}
	return now.Sub(s.progress) >= firstAnswerTime
}
