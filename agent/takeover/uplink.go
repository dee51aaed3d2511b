package takeover

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

const netDir = "sys/class/net/"

func (l linux) Uplink(from, node netip.Addr) (wire.Uplink, error) {
	k, err := readKernelNetwork()
	if err != nil {
		return wire.Uplink{}, err
	}
	return l.describe(k, from, node)
}

// describe refuses what it cannot carry over, since the agent would come up without a network.
func (l linux) describe(k kernelNetwork, from, node netip.Addr) (u wire.Uplink, err error) {
	if from == node {
		return u, errors.New("the node runs on the host being installed")
	}
	addresses := k.addresses
	routes := slices.DeleteFunc(slices.Clone(k.routes), func(r route) bool { return r.otherTable || r.rejects || r.to.Addr().Is6() })
	way := bestRoute(routes, node)
	isWayLeased := isLeased(way.protocol)
	place := slices.IndexFunc(addresses, func(a address) bool { return a.prefix.Addr() == from && a.link == way.link })
	if place < 0 {
		return u, fmt.Errorf("no simple route from %s; policy routing and multipath routes cannot be carried over", from)
	}
	if err := l.descend(way.link, &u); err != nil {
		return u, err
	}
	for i, other := range addresses {
		comesBack := other.leased && other.link == way.link
		if i != place && !comesBack && l.leadsToCard(other.link) && len(u.LeftBehind) < wire.MaxUplinkList {
			u.LeftBehind = append(u.LeftBehind, other.prefix.String()+" on "+other.link)
		}
	}
	// The agent needs no route but that to the node.
	if way.via.IsValid() && way.to.Bits() > 0 && !isWayLeased {
		u.Routes = []wire.LinkRoute{{To: way.to.String(), Via: way.via.String()}}
	}
	if addresses[place].leased || isWayLeased {
		return u, u.Check()
	}
	u.Address = addresses[place].prefix.String()
	u.MTU = l.mtu(way.link)
	for _, server := range l.resolvers().servers {
		if server.Is4() && whyUnusable(server, k) == "" && len(u.DNS) < maxResolvers {
			u.DNS = append(u.DNS, server.String())
		}
	}
	usual := slices.IndexFunc(routes, func(r route) bool { return r.link == way.link && r.to.Bits() == 0 && r.via.IsValid() })
	if usual >= 0 {
		u.Gateway = routes[usual].via.String()
	}
	return u, u.Check()
}

// mtu is 0 for the usual 1500.
func (l linux) mtu(link string) int {
	mtu, _ := strconv.Atoi(l.text(netDir + link + "/mtu"))
	if mtu == 1500 {
		return 0
	}
	return mtu
}

func bestRoute(routes []route, to netip.Addr) (best route) {
	for _, r := range routes {
		if r.to.Contains(to) && r.to.Bits() > best.to.Bits() {
			best = r
		}
	}
	return best
}

// descend records the interfaces underneath a link in u, down to the physical NICs. It omits bridges, because they serve
// guests that the new OS does not have.
func (l linux) descend(link string, u *wire.Uplink) error {
	dir, lower := netDir+link+"/", l.beneath(link)
	_, vlan, isVLAN := strings.Cut(l.text("proc/net/vlan/"+link), "VID:")
	switch {
	case l.isCard(link):
		u.Cards = append(u.Cards, l.text(dir+"address"))
		return nil
	case u.Bond != "": // only physical NICs are supported as bond members
	case isVLAN && u.VLAN == 0 && len(lower) == 1:
		_, err := fmt.Sscan(vlan, &u.VLAN)
		return cmp.Or(err, l.descend(lower[0], u))
	case l.probe.Exists(dir+"bridge") && len(lower) == 1:
		return l.descend(lower[0], u)
	case l.probe.Exists(dir + "bonding"):
		return l.descendBond(dir, lower, u)
	}
	return fmt.Errorf("the route uses unsupported interface %s; only a NIC, a bond, a single VLAN or a bridge with one such port can be carried over", link)
}

func (l linux) descendBond(dir string, members []string, u *wire.Uplink) error {
	u.Bond, _, _ = strings.Cut(l.text(dir+"bonding/mode"), " ")
	hash, _, _ := strings.Cut(l.text(dir+"bonding/xmit_hash_policy"), " ")
	if hash != "layer2" {
		u.Hash = hash
	}
	for _, member := range members {
		if err := l.descend(member, u); err != nil {
			return err
		}
	}
	// Switches and DHCP servers know the machine by the bond's MAC.
	lender := slices.Index(u.Cards, l.text(dir+"address"))
	if lender > 0 {
		u.Cards[0], u.Cards[lender] = u.Cards[lender], u.Cards[0]
	}
	return nil
}

// isCard is false of virtual functions and radios, which the agent cannot set up.
func (l linux) isCard(link string) bool {
	has := func(name string) bool { return l.probe.Exists(netDir + link + "/" + name) }
	return has("device") && !has("device/physfn") && !has("wireless")
}

func (l linux) leadsToCard(link string) bool { return l.isCard(link) || len(l.beneath(link)) > 0 }

// beneath returns the links directly below one, without those of guests and containers.
func (l linux) beneath(link string) (lower []string) {
	for _, entry := range l.probe.List(netDir + link) {
		name, isLower := strings.CutPrefix(entry, "lower_")
		if isLower && l.leadsToCard(name) {
			lower = append(lower, name)
		}
	}
	return lower
}
