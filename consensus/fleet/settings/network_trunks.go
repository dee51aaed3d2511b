package settings

import (
	"cmp"
	"slices"
	"strings"
)

// Trunk is a NIC or a bond, with the networks that it carries. The first network determines its settings.
type Trunk struct {
	Cards                []string
	Bond, LACPRate, Hash string
	MTU                  int   // 0 leaves it to the system
	Places               []int // of its networks
}

// FindTrunks groups networks by their NICs and rejects contradictory settings. NICs are given as rules for a form and
// as MACs for a machine. A network that lists no NICs uses the previous network's NICs.
func FindTrunks(networks []FormNetwork, cards [][]string) ([]*Trunk, error) {
	var trunks []*Trunk
	var current *Trunk
	for place, n := range networks {
		if len(cards[place]) > 0 {
			var err error
			current, err = trunkWith(trunks, place, cards[place])
			if err != nil {
				return nil, err
			}
		}
		if current == nil {
			current = &Trunk{Cards: cards[place], Bond: n.Bond, LACPRate: n.LACPRate, Hash: n.Hash, MTU: cmp.Or(n.LinkMTU, n.MTU)}
			trunks = append(trunks, current)
		}
		if err := cmp.Or(current.checkBond(place, n), current.checkVLAN(place, networks), current.checkMTU(place, n)); err != nil {
			return nil, err
		}
		current.Places = append(current.Places, place)
	}
	return trunks, nil
}

// trunkWith returns the trunk that consists of exactly these NICs, or nil if none of them is in use.
func trunkWith(trunks []*Trunk, place int, cards []string) (*Trunk, error) {
	for _, t := range trunks {
		shared := slices.DeleteFunc(slices.Clone(cards), func(card string) bool { return !slices.Contains(t.Cards, card) })
		switch {
		case len(shared) == 0:
		case len(shared) == len(cards) && len(shared) == len(t.Cards):
			return t, nil
		case len(cards) > 1 && t.Bond != "":
			return nil, networkFault(place, "cards", "card %s is already in the bond of network %d, and cannot be in two", shared[0], t.Places[0]+1)
		default:
			return nil, networkFault(place, "cards", "card %s is also used by network %d, and a card in a bond cannot be used alone; give both the same cards, or different ones", shared[0], t.Places[0]+1)
		}
	}
	return nil, nil
}

// owner counts the trunk's first network from 1. The network at place is the one that is being added.
func (t *Trunk) owner(place int) int {
	if len(t.Places) == 0 {
		return place + 1
	}
	return t.Places[0] + 1
}

func (t *Trunk) checkBond(place int, n FormNetwork) error {
	differs := func(field, name string) error {
		return networkFault(place, field, "its cards are set up by network %d, so give the %s there", t.owner(place), name)
	}
	switch {
	case len(t.Cards) > 1 && t.Bond == "":
		return errBondMode(place)
	case n.Bond != "" && n.Bond != t.Bond:
		return differs("bond", "bond's mode")
	case n.LACPRate != "" && n.LACPRate != t.LACPRate:
		return differs("lacp_rate", "LACP rate")
	case n.Hash != "" && n.Hash != t.Hash:
		return differs("hash", "transmit hash")
	case n.LinkMTU != 0 && n.LinkMTU != t.MTU:
		return differs("link_mtu", "link MTU")
	case t.LACPRate != "" && t.Bond != "802.3ad":
		return networkFault(place, "lacp_rate", "an LACP rate needs a bond of mode 802.3ad")
	case t.Hash != "" && !slices.Contains(hashingModes, t.Bond):
		return networkFault(place, "hash", "a transmit hash needs a bond of one of these modes: %s", strings.Join(hashingModes, ", "))
	}
	return nil
}

func (t *Trunk) checkVLAN(place int, networks []FormNetwork) error {
	vlan := networks[place].VLAN
	for _, other := range t.Places {
		switch {
		case networks[other].VLAN != vlan:
		case vlan == 0:
			return networkFault(place, "vlan", "network %d is on the same cards, and neither has a VLAN; give this one a VLAN or other cards", other+1)
		default:
			return networkFault(place, "vlan", "network %d already has VLAN %d on the same cards", other+1, vlan)
		}
	}
	return nil
}

func (t *Trunk) checkMTU(place int, n FormNetwork) error {
	linkMTU := cmp.Or(t.MTU, ethernetMTU)
	switch {
	case n.VLAN != 0 && n.MTU > linkMTU:
		return networkFault(place, "mtu", "VLAN %d has MTU %d, which is above the %d of its link; give network %d a link MTU of %[2]d", n.VLAN, n.MTU, linkMTU, t.owner(place))
	case n.VLAN == 0 && n.MTU != 0 && n.MTU != linkMTU:
		return networkFault(place, "mtu", "without a VLAN, the MTU is that of the link, which is %d and not %d; change the link MTU of network %d", linkMTU, n.MTU, t.owner(place))
	}
	return nil
}
