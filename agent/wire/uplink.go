package wire

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Uplink is the network configuration that an agent uses to reach its node when it was not netbooted. The zero value
// means DHCP on any NIC that can reach the node.
type Uplink struct {
	Cards   []string `json:"cards,omitempty"` // the MACs that they were made with; a bond takes the first
	Bond    string   `json:"bond,omitempty"`  // the mode
	Hash    string   `json:"hash,omitempty"`  // the bond's transmit hash policy
	VLAN    int      `json:"vlan,omitempty"`
	MTU     int      `json:"mtu,omitempty"`
	Address string   `json:"address,omitempty"` // IPv4, with its prefix length; empty means DHCP
	Gateway string   `json:"gateway,omitempty"` // on the link, even if it is outside the prefix
	// Routes are further ones, of which only To and Via count.
	Routes []LinkRoute `json:"routes,omitempty"`
	DNS    []string    `json:"dns,omitempty"` // for the installed system
	// LeftBehind are the other addresses of a running system. They are no part of Args.
	LeftBehind []string `json:"left_behind,omitempty"`
}

// MaxUplinkList is the most that each list of an Uplink holds, so that it fits on a kernel's command line.
const MaxUplinkList = 12

// Check refuses what no agent could set up. All that passes is safe on a command line.
func (u Uplink) Check() error {
	address, _ := netip.ParsePrefix(u.Address)
	modes := []string{"", "active-backup", "802.3ad", "balance-rr", "balance-xor", "balance-tlb", "balance-alb", "broadcast"}
	switch {
	case max(len(u.Cards), len(u.Routes), len(u.DNS), len(u.LeftBehind)) > MaxUplinkList:
		return fmt.Errorf("it has more than %d cards, routes or name servers", MaxUplinkList)
	case !slices.Contains(modes, u.Bond):
		return fmt.Errorf("%.40q is not a bond mode; use one of %s", u.Bond, strings.Join(modes[1:], ", "))
	case !slices.Contains([]string{"", "layer2", "layer2+3", "layer3+4", "encap2+3", "encap3+4"}, u.Hash):
		return fmt.Errorf("the hash policy %.40q is not supported", u.Hash)
	case u.Bond != "" && len(u.Cards) == 0:
		return errors.New("a bond needs the MACs of its cards")
	case u.Bond == "" && len(u.Cards) > 1:
		return errors.New("several cards need a bond mode, such as 802.3ad")
	case u.VLAN < 0 || u.VLAN > 4094:
		return errors.New("a VLAN is a number from 1 to 4094")
	case u.MTU != 0 && (u.MTU < 576 || u.MTU > 65535):
		return errors.New("an MTU is a number from 576 to 65535")
	case u.Address != "" && (!address.Addr().Is4() || !address.Addr().IsGlobalUnicast() || address.Bits() == 0):
		return fmt.Errorf("%.40q is not an IPv4 address with its prefix length, such as 10.0.0.5/24", u.Address)
	case u.Address == "" && u.Gateway != "":
		return errors.New("a gateway needs an address")
	}
	return u.checkLists()
}

func (u Uplink) checkLists() error {
	for i, card := range u.Cards {
		mac, _ := ParseFullMAC(card)
		if mac == "" || mac != card || slices.Contains(u.Cards[:i], card) {
			return fmt.Errorf("card %.40q is not a MAC such as 52:54:00:12:34:56, or is named twice", card)
		}
	}
	for _, r := range u.AllRoutes() {
		to, _ := netip.ParsePrefix(r.To)
		via, _ := netip.ParseAddr(r.Via)
		if !to.Addr().Is4() || !via.Is4() {
			return fmt.Errorf("the route to %.40q through gateway %.40q is not one of IPv4", r.To, r.Via)
		}
	}
	for _, server := range u.DNS {
		addr, err := netip.ParseAddr(server)
		if err != nil || addr.Zone() != "" {
			return fmt.Errorf("name server %.40q is not an address", server)
		}
	}
	return nil
}

// AllRoutes are the Routes and the one through the gateway.
func (u Uplink) AllRoutes() []LinkRoute {
	if u.Gateway == "" {
		return u.Routes
	}
	return append([]LinkRoute{{To: "0.0.0.0/0", Via: u.Gateway}}, u.Routes...)
}

// Args are the words for the agent's command line, each after a space.
func (u Uplink) Args() (line string) {
	add := func(key string, values ...string) {
		for _, value := range values {
			if value != "" && value != "0" {
				line += " lpmos." + key + "=" + value
			}
		}
	}
	add("card", u.Cards...)
	add("bond", u.Bond)
	add("hash", u.Hash)
	add("vlan", strconv.Itoa(u.VLAN))
	add("mtu", strconv.Itoa(u.MTU))
	add("address", u.Address)
	add("gateway", u.Gateway)
	for _, r := range u.Routes {
		add("route", r.To+","+r.Via)
	}
	add("dns", u.DNS...)
	return line
}

// TakeArg reads one word of Args, and ignores any other. Check finds the bad values.
func (u *Uplink) TakeArg(key, value string) {
	number, err := strconv.Atoi(value)
	if err != nil {
		number = -1
	}
	switch key {
	case "lpmos.card":
		u.Cards = append(u.Cards, value)
	case "lpmos.bond":
		u.Bond = value
	case "lpmos.hash":
		u.Hash = value
	case "lpmos.vlan":
		u.VLAN = number
	case "lpmos.mtu":
		u.MTU = number
	case "lpmos.address":
		u.Address = value
	case "lpmos.gateway":
		u.Gateway = value
	case "lpmos.route":
		to, via, _ := strings.Cut(value, ",")
		u.Routes = append(u.Routes, LinkRoute{To: to, Via: via})
	case "lpmos.dns":
		u.DNS = append(u.DNS, value)
	}
}

// String is for people: "10.0.0.5/24 via 10.0.0.1 in VLAN 30 on card 52:54:00:12:34:56".
func (u Uplink) String() string {
	text := u.Address
	if text == "" {
		text = "DHCP"
	}
	if u.Gateway != "" {
		text += " via " + u.Gateway
	}
	if u.VLAN != 0 {
		text += " in VLAN " + strconv.Itoa(u.VLAN)
	}
	switch {
	case u.Bond != "":
		return text + " on a bond (" + u.Bond + ") of " + strings.Join(u.Cards, " and ")
	case len(u.Cards) > 0:
		return text + " on card " + u.Cards[0]
	}
	return text + " on any card"
}
