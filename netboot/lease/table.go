package lease

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// The states of a Holding.
const (
	Active  = "lent"    // a machine holds it
	Ended   = "ended"   // the machine gets it back if it asks before another needs it
	Resting = "resting" // blocked for a while; see Why
	// Reserved means set aside by the operator.
	Reserved = "reserved"
)

// Holding is a row of the lease table.
type Holding struct {
	Addr  netip.Addr
	MAC   string // its holder or, if resting, the card that caused that
	State string
	Until time.Time // when it ended or ends
	Why   string    // why it is resting
}

// rest is a temporary block on an address.
type rest struct {
	until  time.Time
	mac    string // the card that declined or uses it; empty after a ping
	why    string
	probed bool // a probe found it in use
}

// ErrNotFound means that the store has nothing to release at an address.
var ErrNotFound = errors.New("no lease found for this address")

// At is the lease of an address, active or expired.
func (l *Store) At(addr netip.Addr) (Lease, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lease, ok := l.byMAC[l.byAddr[addr]]
	return lease, ok
}

// Table lists all leases and resting addresses, sorted by address.
func (l *Store) Table() []Holding {
	l.mu.Lock()
	now := l.now()
	out := make([]Holding, 0, len(l.byMAC)+len(l.resting))
	for a, r := range l.resting {
		if now.Before(r.until) {
			out = append(out, Holding{Addr: a, MAC: r.mac, State: Resting, Until: r.until, Why: r.why})
		}
	}
	for _, lease := range l.byMAC {
		if now.Before(l.resting[lease.Addr].until) {
			continue // listed above
		}
		h := Holding{Addr: lease.Addr, MAC: lease.MAC, State: Active, Until: lease.Until}
		if !now.Before(lease.Until) {
			h.State = Ended
			if now.Before(l.doubted[lease.Addr]) {
				h.Why = activeAtStop
			}
		}
		out = append(out, h)
	}
	l.mu.Unlock()
	slices.SortFunc(out, func(a, b Holding) int { return cmp.Or(a.Addr.Compare(b.Addr), cmp.Compare(a.MAC, b.MAC)) })
	return out
}

// Free ends a lease or a rest. The holder is not notified and may use the address until it renews.
func (l *Store) Free(addr netip.Addr) (Holding, error) {
	l.mu.Lock()
	now := l.now()
	if r, ok := l.resting[addr]; ok && now.Before(r.until) {
		delete(l.resting, addr)
		l.resetSearch()
		l.mu.Unlock()
		return Holding{Addr: addr, MAC: r.mac, State: Resting, Until: r.until, Why: r.why}, nil
	}
	last := l.byMAC[l.byAddr[addr]]
	if until := l.doubted[addr]; now.Before(until) && !now.Before(last.Until) {
		delete(l.doubted, addr)
		l.resetSearch()
		l.mu.Unlock()
		return Holding{Addr: addr, MAC: last.MAC, State: Resting, Until: until, Why: activeAtStop}, nil
	}
	l.mu.Unlock()
	was, err := l.end(addr, func(Lease) bool { return true })
	if err != nil {
		return Holding{}, err
	}
	if was.MAC == "" {
		return Holding{}, ErrNotFound
	}
	return Holding{Addr: addr, MAC: was.MAC, State: Active, Until: was.Until}, nil
}

// letRest blocks an address for a while, and sweeps expired rests once a minute. l.mu is held.
func (l *Store) letRest(addr netip.Addr, now time.Time, r rest) {
	if now.Sub(l.restsSeen) >= time.Minute || now.Before(l.restsSeen) {
		l.restsSeen = now
		maps.DeleteFunc(l.resting, func(_ netip.Addr, r rest) bool { return !now.Before(r.until) })
	}
	r.until = now.Add(RestTime)
	l.resting[addr] = r
	l.endOffer(addr)
}

// InUse blocks an address that a card uses without a lease. It returns false if the card already
// blocks too many, as a router with proxy ARP would.
func (l *Store) InUse(addr netip.Addr, card string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	block, most := probedBy(card), MaxBlockedByCard
	if card == Pinged {
		most = MaxBlockedByPing
	}
	now, n := l.now(), 0
	for _, r := range l.resting {
		if r.mac == block.mac && now.Before(r.until) {
			n++
		}
	}
	if n >= most {
		return false
	}
	l.letRest(addr, now, block)
	return true
}

// Block is InUse without a limit, for addresses that a removed node may have leased.
func (l *Store) Block(addr netip.Addr, card string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.letRest(addr, l.now(), probedBy(card))
}

func probedBy(card string) rest {
	if card == Pinged {
		return rest{why: "in use by " + card + " but has no lease", probed: true}
	}
	return rest{mac: card, why: "in use by MAC " + card + " without a lease", probed: true}
}

// activeAtStop explains an address that resume keeps.
const activeAtStop = "the lease was active when this node stopped, and is held for one more lease period in case the clock is wrong"

// justEnded explains an address whose lease ended after Terms.Heard.
const justEnded = "the lease expired; the address will be freed once the other nodes confirm that they are not holding it, which takes seconds if they are reachable"

// RestingSince marks leases that ended after heard as resting: other machines cannot have them yet.
func RestingSince(table []Holding, heard func(netip.Addr) time.Time) []Holding {
	for i, h := range table {
		if h.State == Ended && h.Until.After(heard(h.Addr)) {
			table[i].State, table[i].Until, table[i].Why = Resting, time.Time{}, justEnded
		}
	}
	return table
}

// Usage summarises what the ranges are used for, for an alarm. heard is Terms.Heard.
func (l *Store) Usage(in []Range, heard time.Time, kept func(netip.Addr) bool) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	var leased, offered, resting, known, ended int
	var next Lease
	for _, r := range in {
		for n, a := 0, r.First; r.Contains(a) && n < countedMost; n, a = n+1, a.Next() {
			owner := l.byMAC[l.byAddr[a]]
			switch {
			case kept(a):
				known++
			case now.Before(l.resting[a].until):
				resting++
			case now.Before(l.elsewhere[a].Until), now.Before(l.doubted[a]) && !now.Before(owner.Until):
				leased++
			case now.Before(owner.Until):
				leased++
				if next.MAC == "" || owner.Until.Before(next.Until) {
					next = owner
				}
			case now.Before(l.offers[a].Until):
				offered++
			case owner.Until.After(heard):
				ended++
			}
		}
	}
	text := fmt.Sprintf("%d leased, %d held for known machines, %d offered, %d blocked by address conflicts", leased, known, offered, resting)
	if ended > 0 {
		text += fmt.Sprintf(", %d expired since the last contact with other nodes at %s (freed when contact resumes)", ended, heard.UTC().Format("15:04:05 MST"))
	}
	if next.MAC != "" {
		text += fmt.Sprintf("; the next lease to expire is %s (%s) at %s", next.Addr, next.MAC, next.Until.UTC().Format("15:04 MST"))
	}
	return text
}

// countedMost limits how many addresses of a range Usage counts.
const countedMost = 1 << 16

// A router that answers probes for every address must not block the whole range.
const (
	MaxBlockedByCard = 16 // addresses that one card may block
	MaxBlockedByPing = 64 // addresses that ping replies may block in total
)

// Pinged takes the place of the card when the probe was a ping.
const Pinged = "a host that responds to ping"
