package api

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// maxPreviewRows limits the leases and the overrides that a preview lists.
const maxPreviewRows = 200

// previewSubnet works out what replacing a network's stored settings does.
func (s *Server) previewSubnet(nodes *networkNodes, old, next fleet.NetworkSettings) types.SubnetResult {
	before, after := nodes.view(old), nodes.view(next)
	r := types.SubnetResult{Network: after, Changed: !sameNetworkSettings(old, next), Changes: subnetChanges(before, after),
		Nodes: []types.SubnetNode{}, Leases: []types.AffectedLease{}, Overrides: []types.SubnetOverride{}}
	if !r.Changed {
		return r
	}
	if len(next.Via) == 0 && len(next.Values) == 0 && after.Mode == "" {
		r.Removed = len(old.Via) > 0 || len(after.Nodes) == 0
	}
	if r.Removed {
		r.Network.Warnings = nil
	}
	for i := range r.Network.Nodes {
		r.Network.Nodes[i].Pending = false // the nodes were asked before the change
	}
	for _, node := range slices.Concat(r.Network.Nodes, before.Nodes) {
		isListed := func(n types.SubnetNode) bool { return n.Name == node.Name && n.Interface == node.Interface }
		if !slices.ContainsFunc(r.Nodes, isListed) {
			r.Nodes = append(r.Nodes, node)
		}
	}
	nodes.previewLeases(&r, old, next, s.hasStaticIP)
	r.Warnings = slices.Concat(r.Network.Warnings, changeWarnings(before, r), s.shareWarnings(nodes, before, after), nodes.routeWarnings(next))
	return r
}

// routeWarnings names the nodes whose responses would not reach a relayed network.
func (n *networkNodes) routeWarnings(entry fleet.NetworkSettings) (warnings []string) {
	for _, s := range n.services(entry) {
		if warning := s.node.RouteWarnings[s.Interface]; s.Relayed && warning != "" {
			warnings = append(warnings, "node "+s.node.Name+": "+warning)
		}
	}
	return warnings
}

func subnetChanges(before, after types.Subnet) []types.SubnetSettingChange {
	changes := []types.SubnetSettingChange{}
	if !slices.Equal(before.Via, after.Via) {
		changes = append(changes, types.SubnetSettingChange{Key: "via", Source: types.SourceCluster,
			From: strings.Join(before.Via, ","), To: strings.Join(after.Via, ",")})
	}
	seen := map[string]bool{}
	for _, setting := range slices.Concat(after.Settings, before.Settings) {
		from, to := subnetSetting(before, setting.Key), subnetSetting(after, setting.Key)
		if !seen[setting.Key] && (from.Value != to.Value || from.Source != to.Source) {
			changes = append(changes, types.SubnetSettingChange{Key: setting.Key, From: from.Value, To: to.Value, Source: to.Source})
		}
		seen[setting.Key] = true
	}
	return changes
}

// leasingValues returns the settings of each node that leases addresses on a network, by the node's name. They
// differ if the nodes' files do. The empty name stands for addresses that every node serves.
func (n *networkNodes) leasingValues(entry fleet.NetworkSettings) map[string]map[string]string {
	values := map[string]map[string]string{}
	for _, s := range slices.Backward(n.services(entry)) {
		if s.Mode == "dhcp" {
			values[s.node.Name] = s.Values
			values[""] = s.Values
		}
	}
	return values
}

// previewLeases adds the affected leases to r, and the machines that override a changed setting.
func (n *networkNodes) previewLeases(r *types.SubnetResult, old, next fleet.NetworkSettings, isStatic func(string, netip.Prefix) bool) {
	subnet := storedSubnet(next.Network)
	overridden := map[netip.Addr][]string{}
	for _, o := range locatedIn(n.overrides, subnet) {
		isChanged := slices.ContainsFunc(r.Changes, func(c types.SubnetSettingChange) bool { return overridesSetting(o.value.Key, c.Key) })
		if isChanged && !r.Removed {
			overridden[o.addr] = append(overridden[o.addr], o.value.Key)
			r.Overrides = append(r.Overrides, o.value)
		}
	}
	before, after := n.leasingValues(old), n.leasingValues(next)
	for _, l := range locatedIn(n.leases, subnet) {
		lease := l.value
		if before[lease.Node] == nil || lease.State == shared.LeaseResting {
			continue
		}
		effect, detail := leaseEffect(lease, before[lease.Node], after[lease.Node], overridden[l.addr], isStatic(lease.MachineID, subnet))
		if effect != "" {
			r.Leases = append(r.Leases, types.AffectedLease{Lease: lease, Effect: effect, Detail: detail})
		}
	}
	order := []string{types.LeaseEnds, types.LeaseMoves, types.LeaseStatic, types.LeaseStays, types.LeaseUpdated}
	slices.SortStableFunc(r.Leases, func(a, b types.AffectedLease) int {
		return slices.Index(order, a.Effect) - slices.Index(order, b.Effect)
	})
	r.LeaseCount = len(r.Leases)
	r.OverrideCount = len(r.Overrides)
	r.Leases = r.Leases[:min(r.LeaseCount, maxPreviewRows)]
	r.Overrides = r.Overrides[:min(r.OverrideCount, maxPreviewRows)]
}

// hasStaticIP reports whether a machine's OS ignores DHCP in a subnet. The ID may be empty.
func (s *Server) hasStaticIP(machineID string, subnet netip.Prefix) bool {
	var a planner.Addressing
	s.cfg.Cluster.View(func(st *fleet.State) {
		if m := st.Machine(machineID); m != nil && m.Installed != nil {
			sp, _ := st.InstalledWith(m)
			a = view.Addressing(st, m, sp, view.InstallPlan(st, m))
		}
	})
	return slices.ContainsFunc(a.Addresses, func(address string) bool {
		return !a.DHCP || subnet.Contains(storedSubnet(address).Addr())
	})
}

// overridesSetting reports whether a machine's own option replaces a network's setting. A machine with its own
// lease_time gets no long lease.
func overridesSetting(option, setting string) bool {
	return option == setting || (option == "lease_time" && setting == "permanent_lease_time")
}

// leaseEffect says what new settings do to a lease, or returns no effect. after is nil if the network is no longer served.
func leaseEffect(lease types.Lease, before, after map[string]string, overridden []string, isStatic bool) (effect, detail string) {
	addr := parsed(lease.Address)
	isDynamic := lease.State == shared.LeaseLent
	leavesRange := leaseRangeOf(before["range"]).contains(addr) && !leaseRangeOf(after["range"]).contains(addr)
	becomes := func(key string) bool {
		words := func(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
		return slices.Contains(words(after[key]), lease.Address) && !slices.Contains(words(before[key]), lease.Address)
	}
	switch {
	case after == nil:
		return types.LeaseEnds, "will not be renewed because the network is no longer served"
	case isDynamic && leavesRange && after["range"] == "":
		return types.LeaseEnds, "will not be renewed because the network has no DHCP range"
	case isDynamic && leavesRange:
		return types.LeaseMoves, "gets an address in the new range when it renews"
	case becomes("router"), isDynamic && becomes("routes"):
		return types.LeaseMoves, "loses its IP address, which will be used by the router"
	case isDynamic && (becomes("dns") || becomes("relays")):
		return types.LeaseMoves, "loses its IP address, which will be used by a DNS server or relay"
	}

	keys := []string{"router", "dns", "ntp", "domain", "search", "routes", "mtu"}
	if !isStatic && (isDynamic || after["permanent_lease_time"] == "") {
		keys = append(keys, "lease_time")
	}
	if !isStatic && !isDynamic {
		keys = append(keys, "permanent_lease_time")
	}
	keys = slices.DeleteFunc(keys, func(key string) bool {
		isSame := cmp.Or(before[key], settingDefaults[key]) == cmp.Or(after[key], settingDefaults[key])
		return isSame || slices.ContainsFunc(overridden, func(own string) bool { return overridesSetting(own, key) })
	})
	const stays = "keeps its address outside the range"
	update := "gets the new " + strings.Join(keys, ", ") + " when it renews"
	switch {
	case isStatic && len(keys) > 0:
		return types.LeaseStatic, "not updated: has a static IP, so change " + strings.Join(keys, ", ") + " in its OS"
	case leavesRange && len(keys) > 0:
		return types.LeaseStays, stays + ", and " + update
	case leavesRange:
		return types.LeaseStays, stays
	case len(keys) > 0:
		return types.LeaseUpdated, update
	}
	return "", ""
}

func changeWarnings(before types.Subnet, r types.SubnetResult) (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	var regions []string
	for _, node := range r.Nodes {
		if node.Unreachable {
			warn("node %s is unreachable: it keeps the old settings until it reconnects, and its leases are not listed", node.Name)
		}
		if !slices.Contains(regions, node.Region) {
			regions = append(regions, node.Region)
		}
	}
	if len(regions) > 1 {
		warn("nodes in several regions serve this subnet (%s), and the change applies to all of them", strings.Join(regions, ", "))
	}
	if r.Removed {
		return warnings
	}
	after := r.Network
	switch {
	case after.Mode != "dhcp":
	case after.Usage == nil && (before.Usage != nil || before.Mode == ""):
		warn("without a DHCP range, only reservations and the addresses in machine records are served; other clients get no response")
	case after.Usage != nil && before.Usage == nil && before.Mode == "dhcp":
		warn("with a DHCP range, unknown clients also get addresses; make sure that no other DHCP server serves this network")
	}
	if subnetSetting(before, "only_listed").Value == "true" && subnetSetting(after, "only_listed").Value == "false" {
		warn("without only_listed, every unknown machine that netboots on this network boots the LPMOS agent")
	}
	return warnings
}

// shareWarnings warns if most of a new range belongs to nodes that cannot hand it over now.
func (s *Server) shareWarnings(nodes *networkNodes, before, after types.Subnet) []string {
	text := subnetSetting(after, "range").Value
	var pool *fleet.Pool
	s.cfg.Cluster.View(func(st *fleet.State) { pool = st.Pool(after.Network) })
	if pool == nil || after.Mode != "dhcp" || text == subnetSetting(before, "range").Value {
		return nil
	}
	wanted := leaseRangeOf(text)
	held := 0
	for _, block := range pool.Blocks {
		if slices.ContainsFunc(nodes.unreachable, func(u unreachableNode) bool { return block.Lends(u.ID) }) {
			held += wanted.intersect(leaseRangeOf(block.First + "-" + block.Last)).size()
		}
	}
	if held*2 <= wanted.size() {
		return nil
	}
	return []string{fmt.Sprintf("%d of the %d addresses in the new range belong to unreachable nodes, and no other node can "+
		"lease them until those nodes reconnect; choose a larger or different range", held, wanted.size())}
}
