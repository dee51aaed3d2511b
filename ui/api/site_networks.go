package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// siteNetworks is nil if there are none, so that the export omits the section.
func siteNetworks(st *fleet.State) (networks []site.Network) {
	for _, n := range st.AllNetworkSettings() {
		networks = append(networks, *site.NewNetwork(n.Network, n.Via, n.Values))
	}
	slices.SortFunc(networks, func(a, b site.Network) int { return shared.CompareNames(a.Network, b.Network) })
	return networks
}

// trySubnet replaces a subnet's stored settings in the trial. It queries the nodes once per plan, and only if a
// network changes, so that a disconnected node does not slow down other sites.
func (p *sitePlan) trySubnet(network string, via []string, values map[string]string) (types.SubnetResult, error) {
	if p.networkNodes == nil {
		p.networkNodes = p.server.askNetworkNodes(p.ctx)
	}
	return p.server.putSubnet(p.ctx, p.networkNodes, network, via, values)
}

func (p *sitePlan) putNetworks() {
	for i, want := range p.want.Networks {
		p.putNetwork(site.Item(networkKind.key, i), want)
	}
}

func (p *sitePlan) putNetwork(path string, want site.Network) {
	name, values := strings.TrimSpace(want.Network), want.Values()
	old := p.before.NetworkSettings(name)
	if old != nil && slices.Equal(old.Via, want.Via) && maps.Equal(old.Values, values) {
		return
	}
	wasAdded := old != nil && len(old.Via) > 0
	if wasAdded && len(want.Via) == 0 { // a forgotten line must not stop DHCP
		p.refuse(path, "network %s requires via: [%s]; to remove the network, omit it and use --prune",
			name, strings.Join(old.Via, ", "))
		return
	}
	result, err := p.trySubnet(name, want.Via, values)
	if err != nil {
		p.refuseNetwork(path, err)
		return
	}
	if !result.Changed {
		return
	}
	p.warn(path, result.Warnings...)
	change := types.SiteChange{Kind: networkKind.name, Name: name, Action: shared.SiteAdd}
	if wasAdded || len(want.Via) == 0 {
		change.Action = shared.SiteEdit
		change.Fields = networkDifferences(old, result)
		change.Cautions = networkCautions(result)
	}
	p.add(change, path, networkKind.putRoute)
	p.noteOverrides(name, result)
}

// refuseNetwork reports each bad value at its key, which a request has inside the object "set".
func (p *sitePlan) refuseNetwork(path string, err error) {
	fields := p.server.problem(err).Errors
	if len(fields) == 0 {
		p.failed(path, err)
	}
	for _, e := range fields {
		key := e.Location[strings.LastIndex(e.Location, ".")+1:]
		p.refuse(path+"."+key, "%s", e.Message)
	}
}

// networkDifferences shows effective values, and marks those that the cluster does not store.
func networkDifferences(old *fleet.NetworkSettings, result types.SubnetResult) (all []site.Difference) {
	fromFile := func(value string) string { return cmp.Or(value, "none") + " (configuration file)" }
	stored := cmp.Or(old, &fleet.NetworkSettings{})
	inFile := len(stored.Via) == 0
	for _, c := range result.Changes {
		d := site.Difference{Field: c.Key, From: c.From, To: c.To}
		_, wasStored := stored.Values[c.Key]
		if inFile && !wasStored {
			d.From = fromFile(c.From)
		}
		if inFile && c.Source != types.SourceCluster {
			d.To = fromFile(c.To)
		}
		all = append(all, d)
	}
	return all
}

// networkCautions compares effective values, since deleting an override can weaken a safeguard too.
func networkCautions(result types.SubnetResult) []string {
	from, to := map[string]string{}, map[string]string{}
	for _, c := range result.Changes {
		from[c.Key] = c.From
		to[c.Key] = c.To
	}
	cautions := site.Weakenings(site.NewNetwork("", nil, from), site.NewNetwork("", nil, to))
	lost := lostLeases(result)
	if lost != "" {
		cautions = append(cautions, "clients lose these addresses when they renew: "+lost)
	}
	return cautions
}

// lostLeases names some of the addresses that their clients cannot renew after a change, or is empty.
func lostLeases(result types.SubnetResult) string {
	var addresses []string
	for _, l := range result.Leases {
		if l.Effect == types.LeaseMoves || l.Effect == types.LeaseEnds {
			addresses = append(addresses, l.Address)
		}
	}
	if len(addresses) == len(result.Leases) && result.LeaseCount > len(addresses) { // the list is truncated
		return "at least " + someOf(addresses)
	}
	return someOf(addresses)
}

func (p *sitePlan) noteOverrides(network string, result types.SubnetResult) {
	var overrides []string
	for _, o := range result.Overrides {
		overrides = append(overrides, fmt.Sprintf("%s (%s)", o.Machine, o.Key))
	}
	if len(overrides) > 0 {
		p.note("in network %s, these machine overrides still apply: %s", network, someOf(overrides))
	}
}

func (p *sitePlan) pruneNetworks() {
	listed := map[string]*site.Network{}
	for _, n := range p.want.Networks {
		listed[strings.TrimSpace(n.Network)] = &n
	}
	var others []string
	for _, n := range p.before.AllNetworkSettings() {
		if listed[n.Network] == nil {
			others = append(others, n.Network)
		}
	}
	p.pruneKind(networkKind, p.want.Networks != nil, others, func(i int) removal {
		return p.networkRemoval(others[i], listed)
	})
}

// networkRemoval tries the removal at once, because only its preview tells whether the network is in use.
func (p *sitePlan) networkRemoval(name string, listed map[string]*site.Network) removal {
	result, err := p.trySubnet(name, nil, nil)
	r := removal{remove: func() error { return err }}
	if err != nil {
		return r
	}
	p.warn(networkKind.key, result.Warnings...)
	if !result.Removed {
		for _, c := range result.Changes {
			r.cautions = append(r.cautions, fmt.Sprintf("%s reverts to the value in the configuration file: %s → %s",
				c.Key, cmp.Or(c.From, "none"), cmp.Or(c.To, "none")))
		}
		r.cautions = append(r.cautions, networkCautions(result)...)
		r.inUse = useOfNetwork(result, "lpmos network reset "+name+" --all")
		return r
	}
	wider := widerNetwork(name, listed)
	if wider != "" {
		r.cautions = []string{"clients will use the settings of " + wider + " and may get different IP addresses"}
		return r
	}
	r.cautions = []string{"no node will respond to DHCP requests from this network"}
	r.inUse = useOfNetwork(result, "lpmos network remove "+name)
	return r
}

// useOfNetwork says why pruning must not make a change, and names the command that does. It is empty if it may.
func useOfNetwork(result types.SubnetResult, command string) string {
	lost := lostLeases(result)
	if lost != "" {
		return fmt.Sprintf("clients would lose %s; if that is intended, run %s", lost, command)
	}
	for _, node := range result.Nodes {
		if node.Unreachable {
			return fmt.Sprintf("node %s is unreachable, so its leases are unknown; wait for it to reconnect, or run %s", node.Name, command)
		}
	}
	return ""
}

// widerNetwork returns the added network of the site that contains a stored one, or "".
func widerNetwork(stored string, listed map[string]*site.Network) string {
	subnet := netip.MustParsePrefix(stored) // the state machine has checked it
	for bits := subnet.Bits() - 1; bits > 0; bits-- {
		wider := netip.PrefixFrom(subnet.Addr(), bits).Masked().String()
		if listed[wider] != nil && len(listed[wider].Via) > 0 {
			return wider
		}
	}
	return ""
}
