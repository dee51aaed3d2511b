package netboot

import (
	"net/netip"
	"sync"
)

// RollCall asks installed systems whether they are still there: by ARP, which no firewall drops, and
// by ping behind relays.
type RollCall struct {
	mu       sync.Mutex
	networks map[netip.Prefix]func(netip.Addr) error
	answered map[netip.Addr]bool // has a key for every address that was asked
}

// RollCall returns the server's roll call.
func (s *Server) RollCall() *RollCall { return &s.rollCall }

// Ask sends one request, if the address is on a network where probes are allowed.
func (r *RollCall) Ask(addr netip.Addr) (sent bool) {
	var send func(netip.Addr) error
	r.mu.Lock()
	for network, f := range r.networks {
		if network.Contains(addr) {
			send, r.answered[addr] = f, false
		}
	}
	r.mu.Unlock()
	return send != nil && send(addr) == nil
}

// Answers says which of the addresses asked since the last call have answered.
func (r *RollCall) Answers() map[netip.Addr]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	answers := r.answered
	r.answered = map[netip.Addr]bool{}
	return answers
}

func (r *RollCall) hear(addr netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, asked := r.answered[addr]; asked {
		r.answered[addr] = true
	}
}

func (r *RollCall) add(network netip.Prefix, send func(netip.Addr) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.networks == nil {
		r.networks, r.answered = map[netip.Prefix]func(netip.Addr) error{}, map[netip.Addr]bool{}
	}
	r.networks[network] = send
}

// arpWhoHas is an ordinary request. A system that is starting would take a probe for a rival's claim
// to its address (RFC 5227 section 2.1.1).
func arpWhoHas(l link, addr netip.Addr) []byte {
	b := arpProbe(l.mac, addr)
	copy(b[14:18], l.addr.AsSlice())
	return b
}
