package takeover

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/wire"
)

// The reasons why something is not carried over, as the review shows them.
const (
	reasonVirtual     = "on a tunnel, a VPN, or a virtual interface of containers or guests"
	reasonUnsupported = "on an interface that LPMOS cannot configure"
	reasonDown        = "on an interface that is down"
	reasonRouteDaemon = "managed by a routing daemon or another service"
	reasonPolicy      = "in a routing table other than main"
	reasonRouteKind   = "a multipath, blackhole or cross-family route"
	reasonNoAddress   = "depends on an address that is not carried over"
)

// ipv6DefaultMetric is what the kernel gives an IPv6 route without a metric.
const ipv6DefaultMetric = 1024

func (l linux) HostNetwork() (*wire.HostNetwork, error) {
	k, err := readKernelNetwork()
	if err != nil {
		return nil, err
	}
	n := l.describeHost(k, os.Getenv("SSH_CONNECTION"))
	if err := n.Check(); err != nil {
		return nil, fmt.Errorf("cannot carry over the host's network configuration: %w", err)
	}
	return n, nil
}

// networkSurvey sorts the kernel's addresses and routes into those that a new OS gets and those that are dropped.
type networkSurvey struct {
	linux
	kernel  kernelNetwork
	daemons daemonClaims
	result  *wire.HostNetwork
	// places are the indexes in result.Links, by interface. A bridge and its port share one.
	places map[string]int
	// skipped says why an interface is not carried over.
	skipped map[string]string
}

func (l linux) describeHost(k kernelNetwork, sshConnection string) *wire.HostNetwork {
	s := networkSurvey{linux: l, kernel: k, daemons: l.daemonClaims(), result: &wire.HostNetwork{},
		places: map[string]int{}, skipped: map[string]string{}}
	s.result.Session = parseSession(sshConnection)
	for _, a := range k.addresses {
		s.addAddress(a)
	}
	s.findLeasesWithoutLifetime()
	for _, r := range k.routes {
		s.addRoute(r)
	}
	s.addResolvers()
	s.addSSH()
	return s.result
}

// link returns the description of an interface, which is made at the first call. Otherwise it says why there is none.
func (s *networkSurvey) link(name string) (link *wire.HostLink, whyNot string) {
	if place, isKnown := s.places[name]; isKnown {
		return &s.result.Links[place], ""
	}
	if s.skipped[name] != "" {
		return nil, s.skipped[name]
	}
	described, whyNot := s.describeLink(name)
	if whyNot != "" {
		s.skipped[name] = whyNot
		return nil, whyNot
	}
	place := slices.IndexFunc(s.result.Links, func(other wire.HostLink) bool {
		return other.VLAN == described.VLAN && slices.Equal(other.Cards, described.Cards)
	})
	if place < 0 {
		place = len(s.result.Links)
		s.result.Links = append(s.result.Links, described)
	}
	s.places[name] = place
	return &s.result.Links[place], ""
}

func (s *networkSurvey) describeLink(name string) (link wire.HostLink, whyNot string) {
	i := slices.IndexFunc(s.kernel.links, func(other net.Interface) bool { return other.Name == name })
	if i < 0 || (!s.leadsToCard(name) && !s.probe.Exists(netDir+name+"/device")) {
		return link, reasonVirtual
	}
	state := s.kernel.links[i]
	if state.Flags&net.FlagUp == 0 {
		return link, reasonDown
	}
	var device wire.Uplink
	if s.descend(name, &device) != nil || s.probe.Exists(netDir+name+"/bonding_slave") {
		return link, reasonUnsupported
	}
	link = wire.HostLink{Name: name, Cards: device.Cards, Bond: device.Bond, Hash: device.Hash, VLAN: device.VLAN,
		MTU: s.mtu(name), NoCarrier: s.text(netDir+name+"/carrier") == "0"}
	if link.Bond == "802.3ad" && s.hasFastLACP(name) {
		link.LACPRate = "fast"
	}
	if link.Check() != nil {
		return link, reasonUnsupported
	}
	if mac := state.HardwareAddr.String(); mac != link.Cards[0] {
		link.MAC = mac
	}
	return link, ""
}

// hasFastLACP looks at the link and at the links beneath it.
func (l linux) hasFastLACP(link string) bool {
	return strings.HasPrefix(l.text(netDir+link+"/bonding/lacp_rate"), "fast") || slices.ContainsFunc(l.beneath(link), l.hasFastLACP)
}

func (s *networkSurvey) addAddress(a address) {
	addr, text := a.prefix.Addr(), a.prefix.String()
	if whyNot := s.daemons.onAddress(a); whyNot != "" {
		s.result.Drop(text+" on "+a.link, whyNot)
		return
	}
	link, whyNot := s.link(a.link)
	if link == nil {
		s.result.Drop(text+" on "+a.link, whyNot)
		return
	}
	isOfSession := s.result.Session != nil && s.result.Session.Address == addr.String()
	switch {
	case !a.leased:
		link.Addresses = append(link.Addresses, text)
	case addr.Is4():
		link.DHCP = true
		link.Leases = append(link.Leases, text)
	case a.prefix.IsSingleIP():
		link.DHCP6 = true
		link.Leases = append(link.Leases, text)
	case isOfSession: // the new OS would derive another SLAAC address, from its own secret
		link.RA = true
		link.Addresses = append(link.Addresses, text)
	case !a.temporary:
		link.RA = true
		link.Leases = append(link.Leases, text)
	}
	if a.peer.IsValid() && !a.leased {
		link.Routes = append(link.Routes, wire.LinkRoute{To: a.peer.String()})
	}
}

// findLeasesWithoutLifetime handles infinite leases, and DHCP clients that mark only their routes.
func (s *networkSurvey) findLeasesWithoutLifetime() {
	for _, r := range s.kernel.routes {
		place, isCarried := s.places[r.link]
		if r.protocol != syscall.RTPROT_DHCP || r.to.Addr().Is6() || !isCarried || s.result.Links[place].DHCP {
			continue
		}
		link := &s.result.Links[place]
		link.DHCP = true
		i := slices.IndexFunc(link.Addresses, func(text string) bool {
			addr := netip.MustParsePrefix(text).Addr()
			return addr == r.source || (addr.Is4() && !r.source.IsValid())
		})
		if i >= 0 {
			link.Leases = append(link.Leases, link.Addresses[i])
			link.Addresses = slices.Delete(link.Addresses, i, i+1)
		}
	}
}

func (s *networkSurvey) addRoute(r route) {
	isImplied := r.protocol == syscall.RTPROT_KERNEL && !r.via.IsValid() // by an address
	isLinkLocal := !r.via.IsValid() && (r.to.Addr().IsLinkLocalUnicast() || r.to.Addr().IsMulticast()) && !r.to.IsSingleIP()
	if isImplied || isLinkLocal || r.protocol == syscall.RTPROT_REDIRECT {
		return
	}
	carried := wire.LinkRoute{To: r.to.String(), Metric: r.metric}
	if r.via.IsValid() {
		carried.Via = r.via.String()
	}
	if r.to.Addr().Is6() && r.metric == ipv6DefaultMetric {
		carried.Metric = 0
	}
	link, whyNot := s.linkOfRoute(r)
	if link == nil {
		item := "route " + carried.String()
		if r.link != "" {
			item += " dev " + r.link
		}
		s.result.Drop(item, whyNot)
		return
	}
	// dhclient does not mark its routes.
	isFromDHClient := link.DHCP && r.protocol == syscall.RTPROT_BOOT && r.to.Addr().Is4() && r.to.Bits() == 0
	if isLeased(r.protocol) || isFromDHClient {
		link.RA = link.RA || r.protocol == syscall.RTPROT_RA
		link.LeasedRoutes = append(link.LeasedRoutes, carried)
		return
	}
	if slices.ContainsFunc(link.Addresses, isAddress(r.source)) {
		carried.Source = r.source.String()
	}
	if !slices.Contains(link.Routes, carried) {
		link.Routes = append(link.Routes, carried)
	}
}

// linkOfRoute returns the link that gets the route, or the reason to drop it.
func (s *networkSurvey) linkOfRoute(r route) (link *wire.HostLink, whyNot string) {
	byDaemon := s.daemons.onRoute(r)
	switch {
	case byDaemon != "":
		return nil, byDaemon
	case r.link == "" || r.rejects:
		return nil, reasonRouteKind
	}
	place, hasAddress := s.places[r.link]
	if !hasAddress {
		_, whyNot = s.describeLink(r.link)
		if whyNot == "" {
			whyNot = reasonNoAddress
		}
		return nil, whyNot
	}
	link = &s.result.Links[place]
	switch {
	case r.otherTable:
		return nil, reasonPolicy
	case !isLeased(r.protocol) && s.needsDroppedAddress(r, link):
		return nil, reasonNoAddress
	}
	return link, ""
}

// needsDroppedAddress reports whether the route's gateway is only in the subnet of a dropped address, such as a VIP.
func (s *networkSurvey) needsDroppedAddress(r route, link *wire.HostLink) bool {
	isKept := func(text string) bool { return netip.MustParsePrefix(text).Contains(r.via) }
	isConfigured := func(a address) bool { return a.link == r.link && a.prefix.Contains(r.via) }
	return slices.ContainsFunc(s.kernel.addresses, isConfigured) && !slices.ContainsFunc(slices.Concat(link.Addresses, link.Leases), isKept)
}

func isAddress(addr netip.Addr) func(prefix string) bool {
	return func(prefix string) bool { return netip.MustParsePrefix(prefix).Addr() == addr }
}
