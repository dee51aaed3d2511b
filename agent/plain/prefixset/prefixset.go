// Package prefixset finds overlaps among IP networks, in a time that does not depend on their number.
package prefixset

import "net/netip"

// Set is a set of masked prefixes. The zero value is empty.
type Set struct {
	members map[netip.Prefix]bool
	inside  map[netip.Prefix]int // how many members are smaller than the key and lie in it
}

// Add puts p into the set.
func (s *Set) Add(p netip.Prefix) {
	if s.members == nil {
		s.members = map[netip.Prefix]bool{}
		s.inside = map[netip.Prefix]int{}
	}
	if !s.members[p] {
		s.members[p] = true
		s.count(p, 1)
	}
}

// Remove takes p out of the set.
func (s *Set) Remove(p netip.Prefix) {
	if s.members[p] {
		delete(s.members, p)
		s.count(p, -1)
	}
}

func (s *Set) count(p netip.Prefix, change int) {
	for bits := range p.Bits() {
		s.inside[netip.PrefixFrom(p.Addr(), bits).Masked()] += change
	}
}

// Containing returns the smallest member that contains addr.
func (s *Set) Containing(addr netip.Addr) (netip.Prefix, bool) { return s.around(addr, addr.BitLen()) }

func (s *Set) around(addr netip.Addr, maxBits int) (netip.Prefix, bool) {
	for bits := maxBits; bits >= 0; bits-- {
		p := netip.PrefixFrom(addr, bits).Masked()
		if s.members[p] {
			return p, true
		}
	}
	return netip.Prefix{}, false
}

// Overlapping returns a member other than p that overlaps p.
func (s *Set) Overlapping(p netip.Prefix) (netip.Prefix, bool) {
	if s.inside[p] == 0 {
		return s.around(p.Addr(), p.Bits()-1)
	}
	for {
		half := netip.PrefixFrom(p.Addr(), p.Bits()+1)
		if !s.members[half] && s.inside[half] == 0 {
			half = upperHalf(p)
		}
		if s.members[half] {
			return half, true
		}
		p = half
	}
}

func upperHalf(p netip.Prefix) netip.Prefix {
	bytes := p.Addr().AsSlice()
	bytes[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	addr, _ := netip.AddrFromSlice(bytes) // the length is unchanged
	return netip.PrefixFrom(addr, p.Bits()+1)
}
