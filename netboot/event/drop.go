package event

import (
	"net/netip"
	"time"
)

// Drop sums up the requests that got no response for one reason, from one network or relay.
type Drop struct {
	Kind    string    `json:"kind"`    // "unknown-relay"
	Problem bool      `json:"problem"` // false if it is part of normal operation
	Text    string    `json:"text"`
	Fix     string    `json:"fix,omitempty"`
	Count   uint64    `json:"count"`
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	MAC     string    `json:"mac,omitempty"` // of the last client
	Origin

	// The settings that would serve the relay.
	SuggestedNetwork netip.Prefix `json:"suggested_network,omitzero"`
	SuggestedRouter  netip.Addr   `json:"suggested_router,omitzero"`
	SuggestedRelays  []netip.Addr `json:"suggested_relays,omitempty"`
}

// Origin is where dropped requests came from. Only the fields that matter for the reason are set.
type Origin struct {
	Interface        string       `json:"interface,omitempty"`
	InterfaceNetwork netip.Prefix `json:"interface_network,omitzero"`
	Network          netip.Prefix `json:"network,omitzero"` // a network that is served
	Relay            netip.Addr   `json:"relay,omitzero"`
	LinkSelection    netip.Addr   `json:"link_selection,omitzero"`
	Source           netip.Addr   `json:"source,omitzero"`
}

// maxStrangers limits the clients of which the log has only dropped requests. They are kept in addition to
// the machines and evict only each other, so a flood of dropped requests costs no machine its timeline.
const maxStrangers = 256

// stranger finds or creates the entry for an event with Stranger set. s.mu is held.
func (s *Log) stranger(mac string) *machineEvents {
	if e, ok := s.byMAC[mac]; ok {
		t := s.touch(e)
		if t.stranger != nil {
			s.strangers.MoveToFront(t.stranger)
		}
		return t
	}
	if s.strangers.Len() >= maxStrangers {
		s.evict(s.strangers.Back().Value.(*machineEvents))
	}
	t := &machineEvents{mac: mac}
	t.stranger = s.strangers.PushFront(t)
	s.byMAC[mac] = s.recent.PushFront(t)
	return t
}
