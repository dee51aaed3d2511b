package event

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Stall is why a machine is stuck, as far as can be seen from outside.
type Stall struct {
	ID    string    `json:"id"`    // "loader-silent"
	Text  string    `json:"text"`  // "loaded snponly.efi, then silent for 40 s: did Secure Boot refuse it?"
	Hint  string    `json:"hint"`  // what to do
	Since time.Time `json:"since"` // the last thing it did
	At    time.Time `json:"at"`    // when it was detected
}

// Stalled is a machine with its stall.
type Stalled struct {
	MAC  string     `json:"mac"`
	Addr netip.Addr `json:"addr,omitzero"`
	Stall
}

const (
	StallLifetime = 24 * time.Hour   // without an event; by then the machine has been switched off
	watchedFor    = 15 * time.Minute // how long after its last event a machine can become stalled
)

// Watched returns the machines that were recently active or are stalled.
func (s *Log) Watched(now time.Time) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []string
	for e := s.recent.Front(); e != nil; e = e.Next() {
		if t := e.Value.(*machineEvents); t.stall != nil || len(t.seen) > 0 && now.Sub(t.lastSeen()) <= watchedFor {
			out = append(out, t.mac)
		}
	}
	return out
}

// lastSeen is when the machine itself last did something. The lock is held.
func (t *machineEvents) lastSeen() time.Time {
	for i := len(t.seen) - 1; i >= 0; i-- {
		if t.seen[i].Kind != KindStall {
			return t.seen[i].At
		}
	}
	return time.Time{}
}

// UpdateStall runs find on a machine's events and stores the result. If the machine has just stalled
// or resumed, it returns the event for that.
func (s *Log) UpdateStall(mac string, now time.Time, find func([]Event) (Stall, bool)) (told Event, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, known := s.byMAC[mac]
	if !known {
		return told, false
	}
	t := e.Value.(*machineEvents)
	found, stalls := find(t.seen)
	last := t.lastSeen()
	if stalls && now.Sub(last) > StallLifetime {
		stalls = false
	}
	told = Event{At: now, MAC: mac, Kind: KindStall, Addr: t.addr}
	switch {
	case stalls && (t.stall == nil || t.stall.ID != found.ID):
		t.stall = &found
		s.stalled[t] = true
		told.Step, told.Stall, told.Text, told.Hint = StepStalled, found.ID, found.Text, found.Hint
		return told, true
	case !stalls && t.stall != nil:
		was := t.stall
		t.stall = nil
		delete(s.stalled, t)
		if now.Sub(last) > StallLifetime {
			return told, false
		}
		told.Step, told.Stall, told.Text = StepGoesOn, was.ID, "resumed after "+Duration(now.Sub(was.Since))
		return told, true
	}
	return told, false
}

// Stall returns a machine's current stall.
func (s *Log) Stall(mac string) (Stall, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.byMAC[mac]; ok {
		if t := e.Value.(*machineEvents); t.stall != nil {
			return *t.stall, true
		}
	}
	return Stall{}, false
}

// Stalls returns the stalled machines, longest stalled first.
func (s *Log) Stalls() []Stalled {
	s.mu.Lock()
	out := make([]Stalled, 0, len(s.stalled))
	for t := range s.stalled {
		out = append(out, Stalled{MAC: t.mac, Addr: t.addr, Stall: *t.stall})
	}
	s.mu.Unlock()
	slices.SortStableFunc(out, func(a, b Stalled) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.MAC, b.MAC)) })
	return out
}

// Duration formats a duration for an event's text.
func Duration(d time.Duration) string {
	switch s := int(d.Seconds()); {
	case s < 120:
		return fmt.Sprintf("%d s", s)
	case s < 120*60:
		return fmt.Sprintf("%d min", s/60)
	default:
		return fmt.Sprintf("%d h", s/3600)
	}
}
