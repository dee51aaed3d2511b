package netboot

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"sort"
)

// subnetIndex finds values by address. It is sorted, and lookups require that the IPv4 subnets do not overlap.
type subnetIndex[T any] []subnetEntry[T]

type subnetEntry[T any] struct {
	first, last uint32
	value       T
}

func indexSubnets[T any](values []T, subnetOf func(T) netip.Prefix) subnetIndex[T] {
	index := make(subnetIndex[T], 0, len(values))
	for _, value := range values {
		if subnet := subnetOf(value); subnet.Addr().Is4() {
			first, last := subnetBounds(subnet)
			index = append(index, subnetEntry[T]{first, last, value})
		}
	}
	slices.SortFunc(index, func(a, b subnetEntry[T]) int { return cmp.Compare(a.first, b.first) })
	return index
}

func subnetBounds(subnet netip.Prefix) (first, last uint32) {
	bytes := subnet.Addr().As4()
	addr := binary.BigEndian.Uint32(bytes[:])
	hosts := ^uint32(0) >> subnet.Bits()
	return addr &^ hosts, addr | hosts
}

// overlapping returns the entries that have an address in common with a subnet.
func (x subnetIndex[T]) overlapping(subnet netip.Prefix) subnetIndex[T] {
	if !subnet.IsValid() || !subnet.Addr().Is4() {
		return nil
	}
	first, last := subnetBounds(subnet)
	start := sort.Search(len(x), func(i int) bool { return x[i].last >= first })
	rest := x[start:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].first > last })]
}

// find returns the value whose subnet contains an address.
func (x subnetIndex[T]) find(addr netip.Addr) (value T, ok bool) {
	found := x.overlapping(netip.PrefixFrom(addr, 32))
	if len(found) == 0 {
		return value, false
	}
	return found[0].value, true
}
