package lab

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Site is a boot network and the BMC network behind it. In a lab with Options.Sites, they are numbered
// from 1 and each has one node. Any other lab has only site 0, which all its nodes share.
type Site int

// MachinesPerSite is how many numbers each site has for its simulated machines.
const MachinesPerSite = 10000

// renumber moves the addresses in a text from site 0 to this site: 10.77 becomes 10.10N, and 10.79
// becomes 10.20N. Apart from that, all sites are laid out alike.
func (s Site) renumber(text string) string {
	if s == 0 {
		return text
	}
	return strings.NewReplacer("10.77.", fmt.Sprintf("10.%d.", 100+s), "10.79.", fmt.Sprintf("10.%d.", 200+s)).Replace(text)
}

// device names the site's own network device of a kind.
func (s Site) device(kind string) string { return kind + strconv.Itoa(int(s)) }

// file returns a per-site file name: kind followed by the site number, which is omitted for site 0.
func (s Site) file(kind string) string {
	if s == 0 {
		return kind
	}
	return s.device(kind)
}

// bridge is the switch of the site's boot network.
func (s Site) bridge() string { return s.device("rack") }

// BMCNetwork is where the site's BMCs are.
func (s Site) BMCNetwork() string { return s.renumber(BMCNetwork) }

// FirstMachine is the number of the site's first simulated machine, so that sim20003 is at site 2.
func (s Site) FirstMachine() int { return int(s) * MachinesPerSite }

// SitesOf returns the sites that these nodes serve.
func SitesOf(nodes []Node) []Site {
	var sites []Site
	for _, n := range nodes {
		sites = append(sites, n.Site)
	}
	return slices.Compact(sites)
}

// siteOf returns the site of a node or a machine, counted from 0. They are assigned in turn.
func (o Options) siteOf(i int) Site {
	if o.Sites < 1 {
		return 0
	}
	return Site(i%o.Sites + 1)
}

// defaultRegions has one region for each site, or one for all nodes.
func (o Options) defaultRegions() []string {
	regions := []string{"dc1"}
	for n := 2; n <= min(o.Sites, maxNodes); n++ {
		regions = append(regions, fmt.Sprint("dc", n))
	}
	return regions
}

// validateSites refuses the options that contradict Sites.
func (o Options) validateSites() error {
	distinct := slices.Compact(slices.Sorted(slices.Values(o.Regions)))
	switch {
	case o.Sites == 0:
		return nil
	case o.Sites < 1 || o.Sites > maxNodes:
		return fmt.Errorf("sites %d: must be 1 to %d", o.Sites, maxNodes)
	case o.Nodes != o.Sites:
		return fmt.Errorf("--nodes %d conflicts with --sites %d: each site has exactly one node; omit --nodes", o.Nodes, o.Sites)
	case len(o.Regions) != o.Sites || len(distinct) != o.Sites:
		return fmt.Errorf("--regions %s does not match --sites %d: specify a different region for each site, or omit --regions",
			strings.Join(o.Regions, ","), o.Sites)
	case slices.ContainsFunc(o.Networks, func(name string) bool { return name != onRack }):
		return errors.New("custom networks cannot be combined with --sites; all machines at a site use its boot network")
	}
	return nil
}

// SiteState is a site and its WAN link.
type SiteState struct {
	Number      Site         `json:"number"`
	Name        string       `json:"name"` // the region of its node
	Node        string       `json:"node"`
	BootNetwork netip.Prefix `json:"boot_network"`
	BMCNetwork  string       `json:"bmc_network"`
	WAN         string       `json:"wan"` // the node's address on the WAN
	Cut         bool         `json:"cut,omitempty"`
	Limit       Rate         `json:"limit,omitempty"` // bits per second in each direction
}

// Site returns the site with this name, or the site of the node with this name.
func (s State) Site(name string) (SiteState, error) {
	if len(s.Sites) == 0 {
		return SiteState{}, errNoSites
	}
	i := slices.IndexFunc(s.Sites, func(site SiteState) bool { return site.Name == name })
	if i < 0 {
		i = slices.IndexFunc(s.Sites, func(site SiteState) bool { return site.Node == name })
	}
	if i >= 0 {
		return s.Sites[i], nil
	}
	var names []string
	for _, site := range s.Sites {
		names = append(names, site.Name)
	}
	return SiteState{}, fmt.Errorf("site %q not found; available sites: %s", name, strings.Join(names, ", "))
}

var errNoSites = errors.New("this lab has no sites or WAN links; start a multi-site lab with lpmos lab up --sites 3")

// bootNetwork is the network on which a node serves its machines.
func (r *rack) bootNetwork(n Node) netip.Prefix {
	return netip.MustParsePrefix(n.IP + r.mask()).Masked()
}

func (r *rack) siteState(n NodeState) SiteState {
	return SiteState{
		Number: n.Site, Name: n.Region, Node: n.Name, BootNetwork: r.bootNetwork(n.Node), BMCNetwork: n.Site.BMCNetwork(),
		WAN: n.WAN, Cut: n.Cut, Limit: n.Limit,
	}
}

// nodeNear returns a node that reaches the address, if any does, and otherwise the first node.
func (r *rack) nodeNear(address netip.Addr) *node {
	for _, n := range r.nodes {
		if r.bootNetwork(n.Node).Contains(address) || netip.MustParsePrefix(n.Site.BMCNetwork()).Contains(address) {
			return n
		}
	}
	return r.nodes[0]
}
