package api

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// located is a value that belongs to an address.
type located[T any] struct {
	addr  netip.Addr
	value T
}

// locatedIn returns the part of a sorted list that lies in a subnet.
func locatedIn[T any](sorted []located[T], subnet netip.Prefix) []located[T] {
	start, _ := slices.BinarySearchFunc(sorted, subnet.Addr(), func(l located[T], a netip.Addr) int { return l.addr.Compare(a) })
	end := start
	for end < len(sorted) && subnet.Contains(sorted[end].addr) {
		end++
	}
	return sorted[start:end]
}

// loadAddresses merges the addresses in the log with the leases of all nodes, so that each address counts once.
func (s *Server) loadAddresses(nodes *networkNodes, subnet netip.Prefix) {
	seen := map[netip.Addr]bool{}
	add := func(lease types.Lease, m *fleet.Machine) {
		addr := parsed(lease.Address)
		if seen[addr] || !subnet.Contains(addr) || lease.State == shared.LeaseEnded {
			return
		}
		seen[addr] = true
		if m != nil && lease.State != shared.LeaseResting {
			lease.MachineID = m.ID
			lease.Machine = m.Name
			owner := types.SubnetOverride{MachineID: m.ID, Machine: m.Name}
			nodes.addOverrides(addr, owner, m.DHCPFor(lease.MAC))
			nodes.addOverrides(addr, owner, m.Reserved[lease.MAC].DHCP)
		}
		nodes.leases = append(nodes.leases, located[types.Lease]{addr, lease})
	}
	now := s.cfg.Now()
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			for _, addresses := range []map[string]string{m.AssignedAddresses(), m.Addresses} {
				for mac, addr := range addresses {
					add(types.Lease{Address: addr, State: shared.LeaseKept, MAC: mac}, m)
				}
			}
		}
		for _, long := range st.LongLeases() {
			if !st.IsRenewed(long) && st.LongLease(long.Address, now) != nil {
				add(restingLease(st, long), nil)
			}
		}
		for _, node := range nodes.responding {
			for _, lease := range node.Leases {
				lease.Node = node.Name
				add(lease, st.MachineByMAC(lease.MAC))
			}
		}
	})
	for _, node := range nodes.responding {
		for _, r := range node.Reservations {
			nodes.addOverrides(parsed(r.Address), types.SubnetOverride{Machine: r.Machine}, r.Options)
		}
	}
	slices.SortFunc(nodes.leases, func(a, b located[types.Lease]) int { return a.addr.Compare(b.addr) })
	compare := func(a, b located[types.SubnetOverride]) int {
		return cmp.Or(a.addr.Compare(b.addr), cmp.Compare(a.value.Key, b.value.Key))
	}
	slices.SortStableFunc(nodes.overrides, compare)
	nodes.overrides = slices.CompactFunc(nodes.overrides, func(a, b located[types.SubnetOverride]) bool { return compare(a, b) == 0 })
}

func (n *networkNodes) addOverrides(addr netip.Addr, override types.SubnetOverride, options map[string]string) {
	for key, value := range options {
		if value != "" {
			override.Key = key
			override.Value = strings.ReplaceAll(value, "+", ",")
			n.overrides = append(n.overrides, located[types.SubnetOverride]{addr, override})
		}
	}
}

// leaseRange is a range of IPv4 addresses as numbers, from first up to but not including end.
type leaseRange struct{ first, end int64 }

// leaseRangeOf reads a range that has been validated. Empty text is the empty range.
func leaseRangeOf(text string) leaseRange {
	first, last, _ := strings.Cut(text, "-")
	if !parsed(first).Is4() || !parsed(last).Is4() {
		return leaseRange{}
	}
	return leaseRange{addressNumber(parsed(first)), addressNumber(parsed(last)) + 1}
}

func addressNumber(addr netip.Addr) int64 { return int64(binary.BigEndian.Uint32(addr.AsSlice())) }

func (r leaseRange) size() int { return int(max(0, r.end-r.first)) }

func (r leaseRange) contains(addr netip.Addr) bool {
	return addr.Is4() && r.first <= addressNumber(addr) && addressNumber(addr) < r.end
}

func (r leaseRange) intersect(other leaseRange) leaseRange {
	return leaseRange{max(r.first, other.first), min(r.end, other.end)}
}

// usage counts the addresses of a network's range. Those that are never leased are not part of its size.
func (n *networkNodes) usage(subnet netip.Prefix, values map[string]string) *types.RangeUsage {
	if values["range"] == "" {
		return nil
	}
	base := addressNumber(subnet.Addr())
	broadcast := base + (1 << (32 - subnet.Bits())) - 1
	pool := leaseRangeOf(values["range"]).intersect(leaseRange{base + 1, broadcast})

	servers := map[netip.Addr]bool{}
	for _, key := range []string{"router", "dns", "relays", "next_server"} {
		for text := range strings.SplitSeq(values[key], ",") {
			servers[parsed(text)] = true
		}
	}
	for _, node := range n.responding {
		for _, addr := range node.Addresses {
			servers[addr] = true
		}
	}
	usage := &types.RangeUsage{Size: pool.size()}
	for addr := range servers {
		if pool.contains(addr) {
			usage.Size--
		}
	}
	for _, lease := range locatedIn(n.leases, subnet) {
		if pool.contains(lease.addr) && !servers[lease.addr] {
			usage.Used++
		}
	}
	usage.Free = usage.Size - usage.Used
	return usage
}
