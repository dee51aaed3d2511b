package swarm

import (
	"cmp"
	"slices"
	"time"
)

const (
	// A transfer is overdue when it has taken overdueFactor times as long as usual, plus jitter.
	overdueFactor = 4
	jitter        = 100 * time.Millisecond
	// untimed stands in for that until a transfer has been timed.
	untimed = 15 * time.Second
	// muchFaster is a difference in speed that sharing a link does not explain.
	muchFaster = 2.5
	// quickShare is the share of its network's pace with which a machine keeps up.
	quickShare = 0.6
	// retryNode is how long a machine's speed from the node counts as known.
	retryNode = 30 * time.Second
	// How many transfers make the pace of a network, and of a machine.
	networkWindow = 31
	machineWindow = 7
)

// timing is how fast a machine's downloads are. Speeds are in bytes a second for one lane, and 0 until known.
type timing struct {
	speed     float64   // of recent transfers
	overall   pace      // the same, including the wait for a source
	direct    float64   // of the last transfer from the node
	triedNode time.Time // when the last of those began
	latecomer bool      // others had set the pace before it joined
}

// pace is the median speed of recent transfers.
type pace struct {
	recent []float64
	median float64
}

func (p *pace) add(speed float64, window int) {
	p.recent = append(p.recent[max(0, len(p.recent)-window+1):], speed)
	sorted := append(make([]float64, 0, networkWindow), p.recent...)
	slices.Sort(sorted)
	p.median = sorted[len(sorted)/2]
}

// took is how long a transfer that has arrived was under way: what the machine says, if that is possible.
func (t *transfer) took(saidUS int64, now time.Time) time.Duration {
	seen := max(now.Sub(t.began), time.Microsecond)
	if saidUS <= 0 || saidUS > seen.Microseconds() {
		return seen
	}
	return time.Duration(saidUS) * time.Microsecond
}

// measure takes the time of a transfer that has arrived.
func (s *swarm) measure(t *transfer, took time.Duration) {
	m, speed := t.to, t.speed
	m.speed = (speed + cmp.Or(m.speed, speed)) / 2
	m.overall.add(float64(t.bytes)/(took+t.began.Sub(t.asked)).Seconds(), machineWindow)
	if t.from == nil {
		m.direct = speed
		m.net.direct.add(speed, machineWindow)
	}
	if t.extra && speed > overdueFactor*m.net.outside.median {
		m.net.outside = pace{} // it was that of slow machines
	}
	if t.inside() {
		m.net.inside.add(speed, networkWindow)
	} else {
		m.net.outside.add(speed, networkWindow)
	}
}

// allowed is how long a transfer may take before it is overdue. A neighbour has to keep up with the node
// too, but not the node with neighbours: it may be behind an uplink or a limit.
func (s *swarm) allowed(t *transfer) time.Duration {
	speed := t.to.net.outside.median
	if t.inside() && t.after == nil { // a relayed chunk comes no faster than the node sends it
		speed = max(speed, t.to.net.inside.median)
	}
	if speed == 0 {
		return untimed
	}
	seconds := float64(max(t.bytes, s.image.telling)) / speed
	return time.Duration(overdueFactor*seconds*float64(time.Second)) + time.Duration(1+t.hops)*jitter
}

// deadline is when a machine should give up on a neighbour.
func (s *swarm) deadline(t *transfer) time.Duration {
	if t.to.slow() {
		return 2 * forgetAfter
	}
	return s.allowed(t) + time.Second
}

// quick reports whether the machine has shown that it keeps up. Only then may it pass chunks on while they
// arrive, because everyone after it in a chain gets them at its speed.
func (m *member) quick() bool {
	return m.speed > m.net.outside.median*quickShare && m.late == 0 && m.resting.failures == 0
}

// heldBack reports whether the machine would be much faster without its neighbours: a slow one has the
// node's slots, or they pack chunks from their disks for a fast link.
func (m *member) heldBack() bool {
	return (m.latecomer || len(m.overall.recent) == machineWindow) && m.direct > muchFaster*m.overall.median
}

// shouldTryNode reports whether the machine needs a chunk from the node to learn if it is held back. Of
// machines that start together a few are enough, since they would take the lead for all.
func (s *swarm) shouldTryNode(m *member, now time.Time) bool {
	if now.Sub(m.triedNode) < retryNode || !m.latecomer && len(m.overall.recent) < machineWindow {
		return false
	}
	others := 0
	for _, o := range s.members {
		if o != m && o.direct > 0 {
			others++
		}
		if m.latecomer || others == 2 {
			break
		}
	}
	return m.latecomer || others < 2
}
