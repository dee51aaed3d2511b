package api

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/view"
)

// usedAddresses is what the cluster knows about the addresses that a pattern has to skip.
type usedAddresses struct {
	by       map[netip.Addr]string // the ID of the machine that uses it, or "" for several machines or something else
	current  map[string]string     // each machine's current address, by ID
	static   map[string][]string   // the static addresses of each machine's OS and open task, by ID
	networks []string              // the served networks
	ranges   []leaseRange          // their DHCP ranges
	unknown  []leaseRange          // DHCP blocks of nodes that do not respond
}

// usedAddresses asks all nodes for their networks and leases. The edit's gateways and other addresses count as used.
func (s *Server) usedAddresses(ctx context.Context, e fleet.MachineEdit) *usedAddresses {
	u := &usedAddresses{by: map[netip.Addr]string{}, current: map[string]string{}, static: map[string][]string{}}
	u.add("", plain.JSON(e))
	nodes := s.askNetworkNodes(ctx)
	for _, lease := range nodes.leases { // with reservations
		u.add(lease.value.MachineID, lease.value.Address)
	}
	for _, node := range nodes.responding {
		u.add("", plain.JSON(node.Addresses))
	}
	for _, entry := range s.allNetworks(nodes) {
		u.networks = append(u.networks, entry.Network)
		u.addSettings(entry.Values)
		for _, service := range nodes.services(entry) {
			u.addSettings(service.Values)
		}
	}
	now := s.cfg.Now()
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			u.addMachine(st, m, now)
		}
		for _, node := range st.Nodes() {
			u.add("", slices.Concat(node.BootURLs, node.Subnets, []string{node.Address, node.ClusterAddress, plain.JSON(node.DHCPOptions)})...)
		}
		for _, preset := range st.Presets() {
			u.add("", plain.JSON(preset.Network)) // gateways, routes and DNS servers
		}
		for _, pool := range st.Pools() {
			if !pool.Retired && !fleet.DHCPStopped(st, pool.First) {
				u.ranges = append(u.ranges, leaseRangeOf(pool.First+"-"+pool.Last))
			}
			for _, block := range pool.Blocks {
				if slices.ContainsFunc(nodes.unreachable, func(n unreachableNode) bool { return n.ID == block.Owner }) {
					u.unknown = append(u.unknown, leaseRangeOf(block.First+"-"+block.Last))
				}
			}
		}
	})
	return u
}

func (u *usedAddresses) addMachine(st *fleet.State, m *fleet.Machine, now time.Time) {
	var install *fleet.Task
	if m.Installed != nil {
		install = st.Task(m.Installed.TaskID)
	}
	u.current[m.ID] = view.CurrentAddress(m, install, fleet.DHCPStopped(st, m.IP()))
	u.add(m.ID, u.current[m.ID], m.Address, m.Address6, plain.JSON([]any{m.Labels, m.WaitingAddresses}))
	// An OS keeps the addresses of its plan, whatever the record says now.
	for _, t := range []*fleet.Task{install, st.OpenTask(m)} {
		if t != nil && t.Plan != nil {
			planned := planner.AddressingIn(t.Plan.FirstBoot.NetworkConfig)
			u.static[m.ID] = append(u.static[m.ID], planned.Addresses...)
			u.add(m.ID, planned.Addresses...)
			u.add("", slices.Concat(planned.Gateways, planned.DNS)...)
		}
	}
	for ip := range m.Left {
		if st.FormerUser(ip, now) != nil { // its lease may not have expired
			u.add(m.ID, ip)
		}
	}
	u.add("", m.Gateway, m.Gateway6, m.BMC, plain.JSON([]any{m.DNS, m.DHCP}))
	if m.Inventory != nil && m.Inventory.BMC != nil {
		u.add("", m.Inventory.BMC.IP)
	}
}

// addSettings adds the routers and servers in a network's settings.
func (u *usedAddresses) addSettings(values map[string]string) {
	for key, value := range values {
		if key != "range" {
			u.add("", value)
		}
	}
}

// add notes every IP address in the texts, which may be lists, routes, URLs or JSON.
func (u *usedAddresses) add(machineID string, texts ...string) {
	isSeparator := func(r rune) bool { return !strings.ContainsRune("0123456789abcdefABCDEF.:", r) }
	for word := range strings.FieldsFuncSeq(strings.Join(texts, " "), isSeparator) {
		addr := parsed(word)
		if withPort, err := netip.ParseAddrPort(word); err == nil {
			addr = withPort.Addr()
		}
		if user, isUsed := u.by[addr]; isUsed && user != machineID {
			u.by[addr] = ""
		} else {
			u.by[addr] = machineID
		}
	}
}

// isFree reports whether a machine can get an address. One in a label is not reserved, so it has to be outside the
// DHCP ranges, or a node would lease it to somebody else later.
func (u *usedAddresses) isFree(addr netip.Addr, forLabel bool) bool {
	_, isUsed := u.by[addr]
	if isUsed || !addr.Is4() {
		return !isUsed
	}
	contains := func(r leaseRange) bool { return r.contains(addr) }
	if slices.ContainsFunc(u.unknown, contains) || (forLabel && slices.ContainsFunc(u.ranges, contains)) {
		return false
	}
	return !slices.ContainsFunc(u.networks, func(network string) bool {
		return storedSubnet(network).Contains(addr) && plain.IsNetworkEnd(network, addr)
	})
}
