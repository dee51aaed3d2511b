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
	// occupied means that Vacate last found an active lease, and has never found the range empty. No handover can
	// be under way then, so it is safe to lease from.
	occupied bool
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

func (c closedRanges) isOccupied(r Range) bool {
	start, end := c.overlapping(r)
	return slices.ContainsFunc(c[start:end], func(entry closedRange) bool { return entry.occupied })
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
		below := c[start]
		below.Last = r.First.Prev()
		with = slices.Insert(with, 0, below)
	}
	if start < end && r.Last.Less(c[end-1].Last) {
		above := c[end-1]
		above.First = r.Last.Next()
		with = append(with, above)
	}
	return slices.Replace(c, start, end, with...)
}

// Vacate closes a range to new leases and reports whether it is free of leases and offers.
func (l *Store) Vacate(r Range) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	isLeased := func(a netip.Addr) bool { return now.Before(l.byMAC[l.byAddr[a]].Until) }
	isPending := func(a netip.Addr) bool { return now.Before(l.offers[a].Until) || now.Before(l.doubted[a]) }
	hasLease := !l.noneIn(r, isLeased)
	isEmpty := !hasLease && l.noneIn(r, isPending) && l.HoldLeft() == 0
	entry := closedRange{Range: r, vacated: l.closed.lastVacated(r)}
	entry.occupied = hasLease && entry.vacated.IsZero()
	if isEmpty {
		entry.vacated = now
	}
	l.closed = l.closed.replace(r, entry)
	return isEmpty
}

// LastResort returns the wanted blocks of a share that cannot be handed over because of their active leases. Those
// may be renewed forever, and the rest of such a block would be lost to all nodes.
func (l *Store) LastResort(share Share) (blocks []Range) {
	if !slices.ContainsFunc(share.Blocks, func(b Block) bool { return b.Wanted }) {
		return nil // the usual case needs no lock
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range share.Blocks {
		if b.Wanted && l.closed.isOccupied(b.Range) {
			blocks = append(blocks, b.Range)
		}
	}
	return blocks
}

// noneIn reports whether no address of r is in use. It scans r or the store, whichever is smaller. l.mu is held.
func (l *Store) noneIn(r Range, inUse func(netip.Addr) bool) bool {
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
