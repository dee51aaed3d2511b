package lease

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Range is an inclusive range of IPv4 addresses.
type Range struct {
	First, Last netip.Addr
}

// ErrSeveralRanges means that a network was given more than one range.
var ErrSeveralRanges = errors.New("a network can have only one DHCP range; specify a single range that spans them all, and reserve the addresses in the gaps")

// ParseRange reads "10.77.0.100-10.77.0.199".
func ParseRange(s string) (Range, error) {
	first, last, ok := strings.Cut(s, "-")
	if !ok {
		return Range{}, fmt.Errorf("invalid range %.60q: use FIRST-LAST, for example 10.77.0.100-10.77.0.199", s)
	}
	if strings.Count(s, "-") > 1 && strings.Count(s, ".") > 6 { // more than two addresses
		return Range{}, fmt.Errorf("range %.60q: %w", s, ErrSeveralRanges)
	}
	var r Range
	var err error
	if r.First, err = netip.ParseAddr(strings.TrimSpace(first)); err != nil {
		return Range{}, fmt.Errorf("range %.60q: %.40q is not an IPv4 address", s, first)
	}
	if r.Last, err = netip.ParseAddr(strings.TrimSpace(last)); err != nil {
		return Range{}, fmt.Errorf("range %.60q: %.40q is not an IPv4 address", s, last)
	}
	if !r.First.Is4() || !r.Last.Is4() {
		return Range{}, fmt.Errorf("range %.60q: only IPv4 addresses can be leased", s)
	}
	if r.Last.Less(r.First) {
		return Range{}, fmt.Errorf("range %.60q: the last address is lower than the first", s)
	}
	return r, nil
}

// IsValid is false for the zero Range, which a network without a range has.
func (r Range) IsValid() bool { return r.First.IsValid() }

// Contains reports whether a lies in the range.
func (r Range) Contains(a netip.Addr) bool {
	return r.First.IsValid() && !a.Less(r.First) && !r.Last.Less(a)
}

// Overlaps reports whether the ranges have an address in common.
func (r Range) Overlaps(o Range) bool { return r.Contains(o.First) || o.Contains(r.First) }

// Within reports whether a lies in one of the ranges.
func Within(ranges []Range, a netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(r Range) bool { return r.Contains(a) })
}

// String is the form ParseRange reads.
func (r Range) String() string {
	if !r.First.IsValid() {
		return ""
	}
	return r.First.String() + "-" + r.Last.String()
}
