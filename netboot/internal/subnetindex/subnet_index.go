// Package subnetindex finds the IPv4 subnet of an address among thousands.
package subnetindex

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"sort"
)

// Index finds values by address. It is sorted, and lookups require that the IPv4 subnets do not overlap.
type Index[T any] []subnetEntry[T]

type subnetEntry[T any] struct {
	First, Last uint32
	Value       T
}

func New[T any](values []T, subnetOf func(T) netip.Prefix) Index[T] {
	index := make(Index[T], 0, len(values))
	for _, value := range values {
		if subnet := subnetOf(value); subnet.Addr().Is4() {
			first, last := Bounds(subnet)
			index = append(index, subnetEntry[T]{first, last, value})
		}
	}
	slices.SortFunc(index, func(a, b subnetEntry[T]) int { return cmp.Compare(a.First, b.First) })
	return index
}

func Bounds(subnet netip.Prefix) (first, last uint32) {
	bytes := subnet.Addr().As4()
	addr := binary.BigEndian.Uint32(bytes[:])
	hosts := ^uint32(0) >> subnet.Bits()
	return addr &^ hosts, addr | hosts
}

// Overlapping returns the entries that have an address in common with a subnet.
func (x Index[T]) Overlapping(subnet netip.Prefix) Index[T] {
	if !subnet.IsValid() || !subnet.Addr().Is4() {
		return nil
	}
	first, last := Bounds(subnet)
	start := sort.Search(len(x), func(i int) bool { return x[i].Last >= first })
	rest := x[start:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].First > last })]
}

// Find returns the value whose subnet contains an address.
func (x Index[T]) Find(addr netip.Addr) (value T, ok bool) {
	found := x.Overlapping(netip.PrefixFrom(addr, 32))
	if len(found) == 0 {
		return value, false
	}
	return found[0].Value, true
}
