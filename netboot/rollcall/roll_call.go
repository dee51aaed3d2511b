// Package rollcall tracks which installed systems answer on the network. Package netboot sends and receives the packets.
package rollcall

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// RollCall asks installed systems whether they are still there: by ARP, which no firewall drops, and
// by ping behind relays and over IPv6.
type RollCall struct {
	mu       sync.Mutex
	networks map[netip.Prefix]func(netip.Addr) error // attached
	relayed  map[string]pingedNetworks               // by interface
	answered map[netip.Addr]bool                     // has a key for every address that was asked
	awaited  map[chan struct{}]awaitedReply          // by Reach

	hints   map[string][]netip.Addr // has a key for every tracked MAC
	spare   int                     // how many unknown MACs may still be added to hints
	replies map[ARPSender]int       // of tracked MACs, for the addresses in answered
}

type awaitedReply struct {
	addr netip.Addr
	macs []string // if set, only their ARP replies count
}

type pingedNetworks struct {
	contains func(netip.Addr) bool
	ping     func(netip.Addr) error
}

// Ask sends one request, if the address is on a network where probes are allowed.
func (r *RollCall) Ask(addr netip.Addr) (sent bool) {
	r.mu.Lock()
	send := r.senderTo(addr)
	if send != nil && !r.answered[addr] {
		r.answered[addr] = false
	}
	r.mu.Unlock()
	return send != nil && send(addr) == nil
}

// Reach asks one address again and again, until it answers or ctx ends. It leaves Answers alone.
func (r *RollCall) Reach(ctx context.Context, addr netip.Addr) (asked, answered bool) {
	return r.ReachMACs(ctx, addr, nil)
}

// ReachMACs is Reach, but takes only an answer from one of the MACs, if there are any. Behind a relay, any answer counts.
func (r *RollCall) ReachMACs(ctx context.Context, addr netip.Addr, macs []string) (asked, answered bool) {
	heard := make(chan struct{})
	r.mu.Lock()
	send := r.senderTo(addr)
	if r.arpSenderTo(addr) == nil {
		macs = nil
	}
	if send != nil {
		r.awaited[heard] = awaitedReply{addr, macs}
	}
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.awaited, heard)
	}()
	for send != nil && send(addr) == nil {
		select {
		case <-heard:
			return true, true
		case <-ctx.Done():
			return true, false
		case <-time.After(500 * time.Millisecond):
		}
	}
	return false, false
}

// senderTo returns nil if no probes are allowed there. r.mu is held.
func (r *RollCall) senderTo(addr netip.Addr) func(netip.Addr) error {
	if send := r.arpSenderTo(addr); send != nil {
		return send
	}
	for _, relayed := range r.relayed {
		if relayed.contains(addr) {
			return relayed.ping
		}
	}
	return nil
}

func (r *RollCall) arpSenderTo(addr netip.Addr) func(netip.Addr) error {
	for network, send := range r.networks {
		if network.Contains(addr) {
			return send
		}
	}
	return nil
}

// HasAnswered is Answers for one address, and forgets nothing.
func (r *RollCall) HasAnswered(addr netip.Addr) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.answered[addr]
}

// Answers says which of the addresses asked since the last call have answered.
func (r *RollCall) Answers() map[netip.Addr]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	answers := r.answered
	r.answered = map[netip.Addr]bool{}
	clear(r.replies)
	return answers
}

func (r *RollCall) Hear(addr netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, asked := r.answered[addr]; asked {
		r.answered[addr] = true
	}
	r.wake(ARPSender{Addr: addr})
}

// wake ends the calls of Reach that wait for this sender, whose MAC may be unknown. r.mu is held.
func (r *RollCall) wake(sender ARPSender) {
	for heard, awaited := range r.awaited {
		if awaited.addr == sender.Addr && (len(awaited.macs) == 0 || slices.Contains(awaited.macs, sender.MAC)) {
			close(heard)
			delete(r.awaited, heard)
		}
	}
}

func (r *RollCall) Add(network netip.Prefix, send func(netip.Addr) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.makeMaps()
	r.networks[network] = send
}

// makeMaps lets the zero RollCall be used. r.mu is held.
func (r *RollCall) makeMaps() {
	if r.networks == nil {
		r.networks, r.answered = map[netip.Prefix]func(netip.Addr) error{}, map[netip.Addr]bool{}
		r.awaited, r.relayed = map[chan struct{}]awaitedReply{}, map[string]pingedNetworks{}
	}
}

// Remove forgets the networks of an interface that is closed.
func (r *RollCall) Remove(name string, attached []netip.Prefix) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, subnet := range attached {
		delete(r.networks, subnet)
	}
	delete(r.relayed, name)
}

// SetRelayed replaces the networks of an interface that are pinged.
func (r *RollCall) SetRelayed(name string, contains func(netip.Addr) bool, ping func(netip.Addr) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.makeMaps()
	r.relayed[name] = pingedNetworks{contains, ping}
}
