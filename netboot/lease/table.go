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

// What an address in the book is now.
const (
	Active  = "lent"    // a machine holds it
	Ended   = "ended"   // the machine gets it back if it asks before another needs it
	Resting = "resting" // it is lent to nobody for a while; why is told
	// Reserved is kept for a machine because the operator says so.
	Reserved = "reserved"
)

// Holding is an address in the book as people ask about it.
type Holding struct {
	Addr  netip.Addr
	MAC   string // who has it, or had it; of one that rests, who found it in use
	State string
	Until time.Time // when it ended or ends
	Why   string    // of one that rests
}

// rest is why an address is lent to nobody for a while.
type rest struct {
	until time.Time
	mac   string // who found it in use; empty if this node did
	why   string
}

// ErrNotFound means that the book has nothing to release at an address.
var ErrNotFound = errors.New("nobody holds the address")

// At is the lease of an address, running or over.
func (l *Store) At(addr netip.Addr) (Lease, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lease, ok := l.byMAC[l.byAddr[addr]]
	return lease, ok
}

// Table is the whole book in the order of the addresses.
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
			continue // told already
		}
		h := Holding{Addr: lease.Addr, MAC: lease.MAC, State: Active, Until: lease.Until}
		if !now.Before(lease.Until) {
			h.State = Ended
		}
		out = append(out, h)
	}
	l.mu.Unlock()
	slices.SortFunc(out, func(a, b Holding) int { return cmp.Or(a.Addr.Compare(b.Addr), cmp.Compare(a.MAC, b.MAC)) })
	return out
}

// Free ends what holds an address, a lease or a rest, because a person says so. The
// machine that has it is not asked and may go on using it until it renews.
func (l *Store) Free(addr netip.Addr) (Holding, error) {
	l.mu.Lock()
	now := l.now()
	if r, ok := l.resting[addr]; ok && now.Before(r.until) {
		delete(l.resting, addr)
		l.resetSearch()
		l.mu.Unlock()
		return Holding{Addr: addr, MAC: r.mac, State: Resting, Until: r.until, Why: r.why}, nil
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

// letRest keeps an address from everybody for a while, and forgets the rests that
// are over, a minute after at the latest. l.mu is held.
func (l *Store) letRest(addr netip.Addr, now time.Time, mac, why string) {
	if now.Sub(l.restsSeen) >= time.Minute || now.Before(l.restsSeen) {
		l.restsSeen = now
		maps.DeleteFunc(l.resting, func(_ netip.Addr, r rest) bool { return !now.Before(r.until) })
	}
	l.resting[addr] = rest{until: now.Add(RestTime), mac: mac, why: why}
	l.endOffer(addr)
}

// InUse lets addr rest because a card was found to use it that was not lent it. It
// returns false when that card does so for too many already: it answers for others,
// as routers do, and would keep the whole range from being lent.
func (l *Store) InUse(addr netip.Addr, card string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	most, why := MaxBlockedByCard, "in use by card "+card+" without a lease"
	if card == Pinged {
		most, why, card = MaxBlockedByPing, "in use by "+card+" but has no lease", ""
	}
	now, n := l.now(), 0
	for _, r := range l.resting {
		if r.mac == card && now.Before(r.until) {
			n++
		}
	}
	if n >= most {
		return false
	}
	l.letRest(addr, now, card, why)
	return true
}

// justEnded is why an address rests whose lease ended after the node last heard what was
// agreed on (Terms.Heard).
const justEnded = "its lease has ended; it is free once this node has checked that no other node keeps it for that machine, which takes seconds if they are reachable"

// RestingSince tells leases that ended after a time as what they are for all but the
// machine that had them: not to be had yet.
func RestingSince(heard time.Time, table []Holding) []Holding {
	for i, h := range table {
		if h.State == Ended && h.Until.After(heard) {
			table[i].State, table[i].Until, table[i].Why = Resting, time.Time{}, justEnded
		}
	}
	return table
}

// Usage says who has the addresses of ranges, in the words of an alarm. heard is Terms.Heard.
func (l *Store) Usage(in []Range, heard time.Time, kept func(netip.Addr) bool) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	var lent, offered, resting, known, ended int
	var next Lease
	for _, r := range in {
		for n, a := 0, r.First; r.Contains(a) && n < countedMost; n, a = n+1, a.Next() {
			owner := l.byMAC[l.byAddr[a]]
			switch {
			case kept(a):
				known++
			case now.Before(l.resting[a].until):
				resting++
			case now.Before(owner.Until):
				lent++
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
	text := fmt.Sprintf("%d leased, %d kept for known machines, %d offered, %d blocked because other hosts use them", lent, known, offered, resting)
	if ended > 0 {
		text += fmt.Sprintf(", %d whose leases have ended since %s, when this node last heard from the others (free again at the next contact)", ended, heard.UTC().Format("15:04:05 MST"))
	}
	if next.MAC != "" {
		text += fmt.Sprintf("; the next to expire is %s, which %s has until %s", next.Addr, next.MAC, next.Until.UTC().Format("15:04 MST"))
	}
	return text
}

// countedMost is how many addresses of a range are looked at for a sentence.
const countedMost = 1 << 16

// A router that answers probes for every address must not block the whole range.
const (
	MaxBlockedByCard = 16 // addresses that one card may block
	MaxBlockedByPing = 64 // addresses that ping replies may block in total
)

// Pinged takes the place of the card when the probe was a ping.
const Pinged = "a host that answers ping"
