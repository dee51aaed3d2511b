package api

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/agent/plain/prefixset"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Networks gives the API what is not in the log: each node's configuration file and leases.
type Networks interface {
	// Nodes returns the nodes that respond, this node first, with their leases inside a subnet.
	Nodes(ctx context.Context, leasesIn netip.Prefix) []NetworkNode
	// Normalize validates one setting as the configuration file's are validated, and returns its usual spelling.
	Normalize(network netip.Prefix, key, value string) (string, error)
}

// NetworkNode is one node's report of its networks.
type NetworkNode struct {
	ID, Name, Region string
	Subnets          []netip.Prefix // those of its configuration file
	Addresses        []netip.Addr   // its own
	Leases           []types.Lease
	Reservations     []FileReservation
	// RouteWarnings says, by interface, that the node has no route to the subnet that was asked about.
	RouteWarnings map[string]string
	// Serve returns how each of the node's interfaces would serve a network with these settings. It does no I/O.
	Serve func(fleet.NetworkSettings) []NetworkService
}

// FileReservation is a reservation in a configuration file that has its own DHCP options.
type FileReservation struct {
	Machine, Address string
	Options          map[string]string
}

// NetworkService is how one interface serves a network.
type NetworkService struct {
	Interface, Mode string
	Primary         bool // the network of the interface's first address
	Relayed         bool
	Keys            []string          // the settings that can be changed, and have an effect here
	File, Values    map[string]string // without and with the cluster's settings
	Running         bool              // the node serves these values now
	Problem         string            // why the cluster's settings do not fit
	ProblemKey      string            // the setting at fault, if there is one
}

// networkNodes is what one request has learned about the nodes. It is not safe for concurrent use.
type networkNodes struct {
	responding  []NetworkNode
	unreachable []unreachableNode
	inFiles     map[netip.Prefix]bool
	served      prefixset.Set // the networks in files, and the added ones

	// Both are sorted by address, and set by loadAddresses.
	leases    []located[types.Lease]
	overrides []located[types.SubnetOverride]
}

// unreachableNode is a node that did not respond, with the networks that it last registered.
type unreachableNode struct {
	*fleet.Node
	networks map[string]bool
}

// askNetworkNodes asks all nodes for their networks and leases.
func (s *Server) askNetworkNodes(ctx context.Context) *networkNodes {
	return s.askAbout(ctx, netip.PrefixFrom(netip.IPv4Unspecified(), 0))
}

// askAbout is askNetworkNodes with only the leases inside a subnet, which may be the zero Prefix.
func (s *Server) askAbout(ctx context.Context, leasesIn netip.Prefix) *networkNodes {
	nodes := &networkNodes{inFiles: map[netip.Prefix]bool{}}
	if s.cfg.Networks == nil {
		return nodes
	}
	nodes.responding = s.cfg.Networks.Nodes(ctx, leasesIn)
	for _, node := range nodes.responding {
		for _, subnet := range node.Subnets {
			nodes.inFiles[subnet] = true
			nodes.served.Add(subnet)
		}
	}
	var registered []*fleet.Node
	var stored []*fleet.NetworkSettings
	s.cfg.Cluster.View(func(st *fleet.State) {
		registered = st.Nodes()
		stored = st.AllNetworkSettings()
	})
	for _, entry := range stored {
		nodes.noteStored(*entry)
	}
	for _, node := range registered {
		if slices.ContainsFunc(nodes.responding, func(n NetworkNode) bool { return n.ID == node.ID }) {
			continue
		}
		networks := map[string]bool{}
		for _, network := range node.Networks {
			networks[network] = true
		}
		nodes.unreachable = append(nodes.unreachable, unreachableNode{node, networks})
	}
	if leasesIn.IsValid() {
		s.loadAddresses(nodes, leasesIn)
	}
	return nodes
}

func (n *networkNodes) noteStored(entry fleet.NetworkSettings) {
	subnet := storedSubnet(entry.Network)
	switch {
	case len(entry.Via) > 0:
		n.served.Add(subnet)
	case !n.inFiles[subnet]:
		n.served.Remove(subnet)
	}
}

// storedSubnet parses a subnet that has been validated.
func storedSubnet(text string) netip.Prefix {
	subnet, _ := netip.ParsePrefix(text)
	return subnet
}

// nodeService is a NetworkService with its node.
type nodeService struct {
	NetworkService
	node *NetworkNode
}

// services returns how the responding nodes serve a network. The first is the one whose values are shown.
func (n *networkNodes) services(entry fleet.NetworkSettings) (all []nodeService) {
	for i := range n.responding {
		node := &n.responding[i]
		for _, service := range node.Serve(entry) {
			all = append(all, nodeService{service, node})
		}
	}
	// Mode dhcp has the most settings.
	slices.SortStableFunc(all, func(a, b nodeService) int { return len(b.Keys) - len(a.Keys) })
	return all
}

func (u unreachableNode) serves(entry fleet.NetworkSettings) bool {
	return u.networks[entry.Network] || slices.ContainsFunc(entry.Via, func(via string) bool { return u.networks[via] })
}

// allNetworks returns an entry for each network that a node serves or the cluster stores, sorted by address.
func (s *Server) allNetworks(nodes *networkNodes) []fleet.NetworkSettings {
	entries := map[netip.Prefix]fleet.NetworkSettings{}
	for subnet := range nodes.inFiles {
		entries[subnet] = fleet.NetworkSettings{Network: subnet.String()}
	}
	for _, node := range nodes.unreachable {
		for _, network := range node.Networks {
			entries[storedSubnet(network)] = fleet.NetworkSettings{Network: network}
		}
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, entry := range st.AllNetworkSettings() {
			entries[storedSubnet(entry.Network)] = *entry
		}
	})
	var all []fleet.NetworkSettings
	for _, subnet := range slices.SortedFunc(maps.Keys(entries), netip.Prefix.Compare) {
		all = append(all, entries[subnet])
	}
	return all
}

// storedNetwork returns the cluster's settings of a subnet, with revision 0 if there are none.
func (s *Server) storedNetwork(subnet netip.Prefix) fleet.NetworkSettings {
	entry := fleet.NetworkSettings{Network: subnet.String()}
	s.cfg.Cluster.View(func(st *fleet.State) {
		if stored := st.NetworkSettings(entry.Network); stored != nil {
			entry = *stored
		}
	})
	return entry
}

// servedNetwork is a network with its effective DHCP options, by the keys of the configuration file.
type servedNetwork struct {
	Prefix netip.Prefix
	Mode   string
	Values map[string]string
}

// networkLookup finds the network of an address.
type networkLookup struct {
	subnets  prefixset.Set
	networks map[netip.Prefix]servedNetwork
}

// servedNetworks asks all nodes for their networks. It must not be called inside View.
func (s *Server) servedNetworks(ctx context.Context) *networkLookup {
	nodes := s.askAbout(ctx, netip.Prefix{})
	lookup := &networkLookup{networks: map[netip.Prefix]servedNetwork{}}
	for _, entry := range s.allNetworks(nodes) {
		services := nodes.services(entry)
		if len(services) == 0 {
			continue
		}
		subnet := storedSubnet(entry.Network)
		lookup.subnets.Add(subnet)
		lookup.networks[subnet] = servedNetwork{Prefix: subnet, Mode: services[0].Mode, Values: services[0].Values}
	}
	return lookup
}

func (l *networkLookup) containing(addr netip.Addr) (servedNetwork, bool) {
	subnet, found := l.subnets.Containing(addr)
	return l.networks[subnet], found
}
