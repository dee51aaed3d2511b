// Package lldp learns the switch and port at the end of each cable from what switches announce
// (IEEE 802.1AB). It only listens, and never sends.
package lldp

import (
	"fmt"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// interval is how often switches announce themselves unless told otherwise, and a little more.
	interval = 35 * time.Second
	// givenUp is when a silent switch is taken not to speak LLDP.
	givenUp = 2 * interval
	// maxSenders bounds what a flood of frames can make a port keep.
	maxSenders = 16
)

// cards is the kernel's interface to the NICs, which are identified by name.
type cards interface {
	// join makes the NIC accept LLDP multicast frames.
	join(card string) error
	// plugged returns a value that changes whenever the NIC's link goes up or down.
	plugged(card string) string
	flag(card, name string) (bool, error)
	setFlag(card, name string, on bool) error
}

// Listener collects the LLDP announcements that arrive on all NICs. It is safe for concurrent use.
type Listener struct {
	cards cards
	close func()

	mu    sync.Mutex
	ports map[string]*port
}

// port holds the LLDP state of one NIC.
type port struct {
	heard   map[string]heard // by sender
	plugged string
	looked  time.Time // the last call of Describe
	since   time.Time // listening with a link; zero without one
	refusal error     // why the firmware's agent could not be stopped
	restart bool      // it was stopped
}

type heard struct {
	announcement
	at    time.Time
	frame string
}

// port is called with the lock held.
func (l *Listener) port(card string) *port {
	if l.ports[card] == nil {
		l.ports[card] = &port{heard: map[string]heard{}}
	}
	return l.ports[card]
}

// hear processes a frame that was received on a NIC.
func (l *Listener) hear(card string, frame []byte) {
	a, err := parse(frame)
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.port(card)
	delete(p.heard, a.sender)
	p.forget(time.Time{})
	if len(p.heard) < maxSenders {
		p.heard[a.sender] = heard{a, time.Now(), string(frame)}
	}
}

// forget drops announcements whose TTL has expired or that were received before the given time.
func (p *port) forget(before time.Time) {
	for sender, h := range p.heard {
		if time.Since(h.at) >= h.life || h.at.Before(before) {
			delete(p.heard, sender)
		}
	}
}

// Describe returns a NIC's neighbour. If the NIC has a link but no neighbour, it returns the reason instead. Call it
// every few seconds. If idle is true, it may reset the NIC in order to receive announcements.
func (l *Listener) Describe(card wire.NIC, idle bool) (*wire.Neighbour, string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.port(card.Name)
	joinErr := l.cards.join(card.Name) // repeated, because NICs can appear late and drivers can be reloaded
	p.follow(card.Link, l.cards.plugged(card.Name))
	if !card.Link {
		return nil, ""
	}

	candidates := p.candidates(card.MAC)
	switch {
	case len(candidates) == 1:
		return &candidates[0], ""
	case len(candidates) > 1:
		return nil, "multiple LLDP neighbors found; the switch forwards LLDP frames instead of sending its own"
	case joinErr != nil:
		return nil, fmt.Sprintf("cannot listen for LLDP on this NIC (%v)", joinErr)
	}
	if time.Since(p.since) >= interval {
		if cause := l.firmwareCause(card, p, idle); cause != "" {
			return nil, cause
		}
	}
	if time.Since(p.since) < givenUp {
		return nil, "no LLDP frames received yet; switches send them every 30 s"
	}
	return nil, "no LLDP frames received; check that LLDP is enabled on the switch port"
}

// follow forgets the neighbours of a cable that was pulled. It may be in another port by now.
func (p *port) follow(link bool, plugged string) {
	var outdated time.Time
	if plugged != p.plugged {
		outdated, p.since = p.looked, time.Time{}
	}
	p.forget(outdated)
	p.plugged, p.looked = plugged, time.Now()
	switch {
	case !link:
		p.since = time.Time{}
	case p.since.IsZero():
		p.since = time.Now()
	}
}

// candidates returns the switches that have announced themselves or, if there are none, the other devices that have. It
// ignores announcements from the NIC's own firmware.
func (p *port) candidates(ownMAC string) []wire.Neighbour {
	var switches, others []wire.Neighbour
	for _, h := range p.heard {
		switch {
		case h.source == ownMAC || h.Chassis == ownMAC:
		case h.isSwitch:
			switches = append(switches, h.Neighbour)
		default:
			others = append(others, h.Neighbour)
		}
	}
	if len(switches) > 0 {
		return switches
	}
	return others
}

// Close stops listening and restores the NICs' original firmware settings.
func (l *Listener) Close() {
	l.close()
	l.restartFirmwareAgents()
}
