package lease

import (
	"encoding/binary"
	"iter"
	"net/netip"
	"slices"
)

// A node reports the leases of each subnet to its neighbors. The store tracks changes per page, so that the cost for
// one subnet does not depend on the leases in thousands of others.

// page is a /24: an IPv4 address without its last byte.
type page uint32

const (
	pageBits = 24
	pageSize = 256
)

func pageOf(addr netip.Addr) page {
	b := addr.As4()
	return page(binary.BigEndian.Uint32(b[:]) >> 8)
}

func (p page) addr(host int) netip.Addr {
	return netip.AddrFrom4([4]byte{byte(p >> 16), byte(p >> 8), byte(p), byte(host)})
}

// changed notes a change of an address's lease. l.mu is held.
func (l *Store) changed(addr netip.Addr) { l.versions[pageOf(addr)]++ }

// pagesIn yields the pages of a subnet that ever had a lease. l.mu is held.
func (l *Store) pagesIn(subnet netip.Prefix) iter.Seq[page] {
	return func(yield func(page) bool) {
		first := pageOf(subnet.Masked().Addr())
		count := page(1) << max(pageBits-subnet.Bits(), 0)
		for p := first; p < first+count; p++ {
			if l.versions[p] > 0 && !yield(p) {
				return
			}
		}
	}
}

// VersionIn changes whenever one of this node's leases in a subnet is granted, renewed or released.
func (l *Store) VersionIn(subnet netip.Prefix) (version uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range l.pagesIn(subnet) {
		version += l.versions[p]
	}
	return version
}

// ActiveIn returns this node's active leases in a subnet.
func (l *Store) ActiveIn(subnet netip.Prefix) map[netip.Addr]Lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	active := map[netip.Addr]Lease{}
	add := func(lease Lease) {
		if subnet.Contains(lease.Addr) && now.Before(lease.Until) {
			active[lease.Addr] = lease
		}
	}
	pages := slices.Collect(l.pagesIn(subnet))
	if len(l.byMAC) <= len(pages)*pageSize {
		for _, lease := range l.byMAC {
			add(lease)
		}
		return active
	}
	for _, p := range pages {
		for host := range pageSize {
			if mac, ok := l.byAddr[p.addr(host)]; ok {
				add(l.byMAC[mac])
			}
		}
	}
	return active
}
