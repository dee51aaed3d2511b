package rollcall

import (
	"net/netip"
	"slices"
)

// MaxHints limits the addresses remembered for one MAC, because any host can claim to have it.
const MaxHints = 6

// spareMACs is how many unknown MACs are tracked until the next call of Track. They may belong to new machines.
const spareMACs = 4096

// ARPSender is the source that an ARP packet names.
type ARPSender struct {
	MAC  string
	Addr netip.Addr
}

// Track sets the MACs for which hints and replies are kept.
func (r *RollCall) Track(macs []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	hints := make(map[string][]netip.Addr, len(macs))
	for _, mac := range macs {
		hints[mac] = r.hints[mac]
	}
	r.hints = hints
	r.spare = spareMACs
	if r.replies == nil {
		r.replies = map[ARPSender]int{}
	}
}

// Hints returns the unverified addresses that a MAC was overheard with, starting with its newest DHCP request.
func (r *RollCall) Hints(mac string) []netip.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.hints[mac])
}

// Replies counts a MAC's ARP replies for an address that was asked since the last call of Answers.
func (r *RollCall) Replies(mac string, addr netip.Addr) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.replies[ARPSender{mac, addr}]
}

// Responders returns the tracked MACs that have replied at each address since the last call of Answers.
func (r *RollCall) Responders() map[netip.Addr][]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	responders := map[netip.Addr][]string{}
	for sender := range r.replies {
		responders[sender.Addr] = append(responders[sender.Addr], sender.MAC)
	}
	return responders
}

// admit returns a MAC's hints, and starts tracking it if there is room. r.mu is held.
func (r *RollCall) admit(mac string) (hints []netip.Addr, tracked bool) {
	hints, tracked = r.hints[mac]
	if tracked || r.spare == 0 {
		return hints, tracked
	}
	r.spare--
	r.hints[mac] = nil
	return nil, true
}

func (r *RollCall) HearARP(sender ARPSender, isReply bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isReply {
		r.wake(sender)
	}
	hints, tracked := r.admit(sender.MAC)
	if !tracked {
		return
	}
	if _, asked := r.answered[sender.Addr]; asked && isReply {
		r.replies[sender]++
	}
	// A host with many floating addresses must not push out its lease, so only the last place is reused.
	if !slices.Contains(hints, sender.Addr) && r.senderTo(sender.Addr) != nil {
		r.hints[sender.MAC] = append(hints[:min(len(hints), MaxHints-1)], sender.Addr)
	}
}

func (r *RollCall) HearDHCP(mac string, requested netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	hints, tracked := r.admit(mac)
	if !tracked || !requested.IsValid() {
		return
	}
	hints = slices.DeleteFunc(hints, func(a netip.Addr) bool { return a == requested })
	r.hints[mac] = slices.Insert(hints[:min(len(hints), MaxHints-1)], 0, requested)
}
