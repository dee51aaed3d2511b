package lease

import (
	"net/netip"
	"slices"
	"sort"
	"time"
)

// closedRanges are sorted and do not overlap. They are tracked by address, because a change of the network's range
// can cut a block after it was closed.
type closedRanges []closedRange

type closedRange struct {
	Range
	vacated time.Time // when Vacate last found it empty
}

// overlapping returns the bounds of the entries that overlap r.
func (c closedRanges) overlapping(r Range) (start, end int) {
	start = sort.Search(len(c), func(i int) bool { return !c[i].Last.Less(r.First) })
	end = start
	for end < len(c) && !r.Last.Less(c[end].First) {
		end++
	}
	return start, end
}

func (c closedRanges) contains(addr netip.Addr) bool {
	start, end := c.overlapping(Range{addr, addr})
	return start < end
}

// lastVacated is the latest time at which a part of r was found empty.
func (c closedRanges) lastVacated(r Range) (last time.Time) {
	start, end := c.overlapping(r)
	for _, entry := range c[start:end] {
		if entry.vacated.After(last) {
			last = entry.vacated
		}
	}
	return last
}

// replace removes the addresses of r, and puts the given entries in their place.
func (c closedRanges) replace(r Range, with ...closedRange) closedRanges {
	start, end := c.overlapping(r)
	if start < end && c[start].First.Less(r.First) {
		with = slices.Insert(with, 0, closedRange{Range{c[start].First, r.First.Prev()}, c[start].vacated})
	}
	if start < end && r.Last.Less(c[end-1].Last) {
		with = append(with, closedRange{Range{r.Last.Next(), c[end-1].Last}, c[end-1].vacated})
	}
	return slices.Replace(c, start, end, with...)
}

// Vacate closes a range to new leases and reports whether it is free of leases and offers.
func (l *Store) Vacate(r Range) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	isEmpty := l.isEmpty(r, now)
	entry := closedRange{r, l.closed.lastVacated(r)}
	if isEmpty {
		entry.vacated = now
	}
	l.closed = l.closed.replace(r, entry)
	return isEmpty
}

// isEmpty scans the range or the store, whichever is smaller. l.mu is held.
func (l *Store) isEmpty(r Range, now time.Time) bool {
	inUse := func(a netip.Addr) bool {
		return now.Before(l.offers[a].Until) || now.Before(l.byMAC[l.byAddr[a]].Until) || now.Before(l.doubted[a])
	}
	next := r.First
	for range len(l.byAddr) + len(l.offers) {
		if !r.Contains(next) {
			return true
		}
		if inUse(next) {
			return false
		}
		next = next.Next()
	}
	for a := range l.offers {
		if r.Contains(a) && inUse(a) {
			return false
		}
	}
	for a := range l.byAddr {
		if r.Contains(a) && inUse(a) {
			return false
		}
	}
	return true
}

// Reopen undoes Vacate for the addresses of r.
func (l *Store) Reopen(r Range) { l.ReopenAfter(r, 0) }

// ReopenAfter is Reopen, but does nothing if Vacate found a part of r empty less than wait ago.
func (l *Store) ReopenAfter(r Range, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	start, end := l.closed.overlapping(r)
	if start == end || l.now().Sub(l.closed.lastVacated(r)) < wait {
		return
	}
	l.closed = l.closed.replace(r)
	l.resetSearch()
}
