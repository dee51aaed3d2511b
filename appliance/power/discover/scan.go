package discover

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxProbes keeps a scan of many ports within seven minutes.
const maxProbes = 4 * power.MaxAddresses

// host has answered a probe.
type host struct {
	types.DiscoveredHost
	place bmc.Place

	claims    bmc.Claims
	macInUUID string
	leasedTo  string // a MAC
	listed    *entry // its row of the delivery list
}

func newHost(place bmc.Place, g bmc.Greeting) host {
	return host{DiscoveredHost: types.DiscoveredHost{Address: place.String(), Says: g.Says, Pin: g.Pin},
		place: place, claims: g.Claims, macInUUID: macInUUID(g.Claims.UUID), leasedTo: g.LeasedTo}
}

func byAddress(a, b host) int {
	return cmp.Or(a.place.At.Compare(b.place.At), cmp.Compare(a.place.Protocol, b.place.Protocol))
}

// Start begins the scan.
func (s *Service) Start(network netip.Prefix, region string, redfishPorts, ipmiPorts []uint16) (types.BMCDiscovery, error) {
	var known *fleet.BMCNetwork
	s.Power.Cluster.View(func(st *fleet.State) { known = networkAround(st, network) })
	probes, err := s.probesOf(network, known, redfishPorts, ipmiPorts)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	topology := s.Power.Relay.Topology()
	scanners, err := chooseScanners(topology, network, region)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.add(network)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	d.chosen = region != ""
	d.scanFrom(topology, scanners[0])
	d.Total = len(probes)
	if known != nil && known.Password != "" {
		d.User = known.User
	}
	// Several ports of a protocol lead to several BMCs, as behind port forwarding.
	oneEach := len(redfishPorts) == 1 && len(ipmiPorts) == 1
	s.working.Go(func() { s.scan(d, topology, scanners, probes, oneEach) })
	return d.view(), nil
}

// networkAround returns the smallest BMC network that contains all of a network, or nil.
func networkAround(st *fleet.State, network netip.Prefix) (found *fleet.BMCNetwork) {
	for _, n := range st.BMCNetworks() {
		contains := n.Network.Contains(network.Addr()) && n.Network.Bits() <= network.Bits()
		if contains && (found == nil || n.Network.Bits() > found.Network.Bits()) {
			found = n
		}
	}
	return found
}

func (s *Service) probesOf(network netip.Prefix, known *fleet.BMCNetwork, redfishPorts, ipmiPorts []uint16) (probes []bmc.Place, err error) {
	if !power.CanSweep(network) {
		return nil, invalid("network", "%s exceeds the discovery limit of %d addresses (a /20 in IPv4); scan smaller subnets separately", network, power.MaxAddresses)
	}
	subnet := network
	if known != nil {
		subnet = known.Network
	}
	addrs := s.Power.AddressesOf(network, subnet)
	ports := len(redfishPorts) + len(ipmiPorts)
	switch {
	case len(addrs) == 0 || network.Addr().Is4In6():
		return nil, invalid("network", "%s contains no valid BMC addresses; specify the BMC network, such as 10.0.9.0/24", network)
	case ports == 0:
		return nil, invalid("redfish_ports", "at least one Redfish or IPMI port is required")
	case len(addrs)*ports > maxProbes:
		return nil, invalid("network", "scanning %d ports on %d addresses exceeds the limit of %d probes; specify a smaller network or fewer ports", ports, len(addrs), maxProbes)
	}
	for _, addr := range addrs {
		for _, port := range redfishPorts {
			probes = append(probes, bmc.Place{Protocol: bmc.Redfish, At: netip.AddrPortFrom(addr, port)})
		}
		for _, port := range ipmiPorts {
			probes = append(probes, bmc.Place{Protocol: bmc.IPMI, At: netip.AddrPortFrom(addr, port)})
		}
	}
	return probes, nil
}

// scan tries one site after the other, until BMCs answer at one.
func (s *Service) scan(d *discovery, topology *relay.Topology, scanners []*relay.Node, probes []bmc.Place, oneEach bool) {
	for _, n := range scanners {
		path := s.Power.Relay.Path(relay.ForDiscovery, n)
		if len(scanners) > 1 && lacksRoute(d.ctx, path, probes[0].At.Addr()) {
			continue
		}
		s.mu.Lock()
		d.scanFrom(topology, n)
		s.mu.Unlock()
		if s.sweep(d, path, probes, oneEach) {
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(d.hosts) == 0 {
		d.scanFrom(topology, scanners[0])
	}
	s.Power.Cluster.View(func(st *fleet.State) { recognise(st, d.hosts, site{topology, d.from, d.chosen}) })
	d.Done = d.Total
	d.State = shared.DiscoveryScanned
}

// sweep reports whether any host has answered. It stops if the node that scans can no longer be asked.
func (s *Service) sweep(d *discovery, path *relay.Path, probes []bmc.Place, oneEach bool) (found bool) {
	ctx, stop := context.WithCancel(d.ctx)
	defer stop()
	s.Power.Sweep(ctx, len(probes), func(i int) {
		place := probes[i]
		greeting, answers, err := path.Greet(ctx, place)
		s.mu.Lock()
		defer s.mu.Unlock()
		d.Done++
		if err != nil && ctx.Err() == nil {
			d.Problem = err.Error()
			stop()
		}
		if answers {
			found = true
			d.addHost(newHost(place, greeting), oneEach)
		}
	})
	return found
}

// addHost records a scanned host. If a BMC supports both protocols, it prefers Redfish, which has a certificate that can
// be pinned and lists the NICs.
func (d *discovery) addHost(h host, oneEach bool) {
	twin := slices.IndexFunc(d.hosts, func(other host) bool { return other.place.At.Addr() == h.place.At.Addr() })
	switch {
	case !oneEach || twin < 0:
		d.hosts = append(d.hosts, h)
	case h.place.Protocol == bmc.Redfish:
		d.hosts[twin] = h
	}
}

// recognise marks the hosts that need no login, and those that must not get one.
func recognise(st *fleet.State, hosts []host, at site) {
	working := map[netip.Addr][]*fleet.Machine{}
	for _, m := range st.Machines() {
		if place, ok := bmc.PlaceOf(m); ok && hasWorkingBMC(m) && at.mayHave(m, place) {
			working[place.At.Addr()] = append(working[place.At.Addr()], m)
		}
	}
	for i := range hosts {
		h := &hosts[i]
		addr := h.place.At.Addr()
		if m := st.MachineByAddress(addr.String()); m != nil && !at.topology.IsOtherDevice(m, addr, at.node) {
			h.Problem = "this is the host address of machine " + m.Name + ", whose OS could capture the BMC password"
		}
		for _, m := range working[addr] {
			if h.isBMCOf(m) {
				h.Machine = m.Name
			}
		}
	}
}

// isBMCOf is for a machine whose BMC has the host's IP address.
func (h host) isBMCOf(m *fleet.Machine) bool {
	place, _ := bmc.PlaceOf(m)
	if place.Protocol == h.place.Protocol {
		return place.At == h.place.At && m.Power.Pin == h.Pin
	}
	return place.Target().Port == 0 && h.place.Target().Port == 0 // one BMC, by its other protocol
}

func hasWorkingBMC(m *fleet.Machine) bool { return m.HasBMC() && m.Power.State != "" }
