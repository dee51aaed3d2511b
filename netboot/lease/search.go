package lease

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// Each search for a free address resumes where the last one ended, so that neither a thousand machines
// at once nor a flood against a full range rescan it for every packet.

// searchHolds is how long search results are cached.
const searchHolds = time.Second

// freshStart is where a range's never-used addresses begin.
type freshStart struct {
	from  netip.Addr // invalid: there is none
	until time.Time
}

// spares are addresses whose leases are over, those unused for longest first.
type spares struct {
	of    []Lease
	until time.Time
}

// untouched finds an address that nobody ever had. l.mu is held.
func (l *Store) untouched(in []Range, mac string, now time.Time, terms Terms) (netip.Addr, bool) {
	for _, r := range in {
		begin := r.First
		if s := l.spots[r]; now.Before(s.until) {
			if !s.from.IsValid() {
				continue
			}
			begin = s.from
		}
		for _, part := range []Range{{begin, r.Last}, {r.First, begin.Prev()}} {
			for a := part.First; part.Contains(a); a = a.Next() {
				if _, had := l.byAddr[a]; had || l.assignable(a, mac, now, terms) != nil {
					continue
				}
				l.spots[r] = freshStart{a, now.Add(searchHolds)}
				return a, true
			}
		}
		l.spots[r] = freshStart{until: now.Add(searchHolds)}
	}
	return netip.Addr{}, false
}

// unusedLongest finds the address whose lease expired first. l.mu is held.
func (l *Store) unusedLongest(in []Range, mac string, now time.Time, terms Terms) (netip.Addr, bool) {
	if len(in) == 0 {
		return netip.Addr{}, false
	}
	s := l.spares[in[0]]
	if !now.Before(s.until) {
		s = spares{until: now.Add(searchHolds)}
		for _, lease := range l.byMAC {
			if !now.Before(lease.Until) && Within(in, lease.Addr) {
				s.of = append(s.of, lease)
			}
		}
		slices.SortFunc(s.of, func(a, b Lease) int { return cmp.Or(a.Until.Compare(b.Until), a.Addr.Compare(b.Addr)) })
	}
	defer func() { l.spares[in[0]] = s }()
	// Leases that ended after Terms.Heard may live on elsewhere.
	for len(s.of) > 0 && !s.of[0].Until.After(terms.Heard) {
		a := s.of[0].Addr
		s.of = s.of[1:]
		if l.assignable(a, mac, now, terms) == nil {
			return a, true
		}
	}
	return netip.Addr{}, false
}

// ResetSearch forgets which ranges were found full. Call it when Terms.Usable has changed.
func (l *Store) ResetSearch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resetSearch()
}

// resetSearch clears the caches after addresses were freed early. l.mu is held.
func (l *Store) resetSearch() {
	clear(l.spots)
	clear(l.spares)
}

// spare appends a lease that has just ended to the cached spares. l.mu is held.
func (l *Store) spare(lease Lease) {
	for first, s := range l.spares {
		if !lease.Until.Before(s.until) { // the next search rebuilds it
			delete(l.spares, first)
			continue
		}
		s.of = append(s.of, lease)
		l.spares[first] = s
	}
}

// offeredTo finds an open offer to the machine. l.mu is held.
func (l *Store) offeredTo(mac string, now time.Time, terms Terms) (netip.Addr, bool) {
	for _, a := range l.offersOf[mac] {
		if now.Before(l.offers[a].Until) && l.assignable(a, mac, now, terms) == nil {
			return a, true
		}
	}
	return netip.Addr{}, false
}

// hold records an offer. l.mu is held.
func (l *Store) hold(mac string, addr netip.Addr, now time.Time) netip.Addr {
	if l.offers[addr].MAC != mac {
		l.endOffer(addr)
		l.offersOf[mac] = append(l.offersOf[mac], addr)
	}
	l.offers[addr] = Lease{MAC: mac, Addr: addr, Until: now.Add(OfferTime)}
	return addr
}

// endOffer forgets the offer of an address. l.mu is held.
func (l *Store) endOffer(addr netip.Addr) {
	o, ok := l.offers[addr]
	if !ok {
		return
	}
	delete(l.offers, addr)
	left := slices.DeleteFunc(l.offersOf[o.MAC], func(a netip.Addr) bool { return a == addr })
	if len(left) == 0 {
		delete(l.offersOf, o.MAC)
		return
	}
	l.offersOf[o.MAC] = left
}
