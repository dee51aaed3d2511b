package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// WithFullMACs restores missing leading zeros in the MACs of a form's NICs, because the rules reject such MACs. Other
// notations stay as typed, so that resubmitted settings equal the stored settings.
func WithFullMACs(form *fleet.NetworkForm) *fleet.NetworkForm {
	if form == nil {
		return nil
	}
	full := *form
	full.Cards, full.More = fullMACs(form.Cards), slices.Clone(form.More)
	for i, n := range form.More {
		full.More[i].Cards = fullMACs(n.Cards)
	}
	return &full
}

func fullMACs(cards []string) []string {
	full := slices.Clone(cards)
	for i, card := range cards {
		if _, err := wire.ParseFullMAC(card); err == nil {
			continue
		}
		if mac, err := wire.ParseMAC(card); err == nil {
			full[i] = mac
		}
	}
	return full
}

// NetworkText describes the network settings in one line.
func NetworkText(s fleet.Settings) string {
	if s.NetworkConfig != "" {
		return "from a file"
	}
	return strings.Join(NetworkLines(s.Network), "; ")
}

// NetworkLines describes each network of a form, which may be nil.
func NetworkLines(form *fleet.NetworkForm) []string { return networkLines(form, true, false) }

// networkLines has prefix lengths, gateways and DNS servers only if withValues is set. With ipv6Only, the plan has
// put the agent's IPv6 address in the place of DHCP.
func networkLines(form *fleet.NetworkForm, withValues, ipv6Only bool) (lines []string) {
	form = cmp.Or(form, &fleet.NetworkForm{})
	for place, n := range form.Networks() {
		var text string
		switch {
		case n.DHCP && ipv6Only:
			text = "no IPv4"
		case n.DHCP:
			text = "DHCP"
		case n.IPv6 != nil && !n.IsStatic(place):
			text = "no IPv4"
		case place == 0:
			text = "static"
		case n.Label != "":
			text = "label " + n.Label
		default:
			text = "no address"
		}
		add := func(given bool, part ...any) {
			if given {
				text += fmt.Sprint(part...)
			}
		}
		add(withValues && n.Prefix != 0, " /", n.Prefix)
		add(len(n.Cards) > 0, ", NIC ", strings.Join(n.Cards, "+"))
		add(n.Bond != "", ", bond ", n.Bond)
		add(n.LACPRate != "", ", LACP ", n.LACPRate)
		add(n.Hash != "", ", hash ", n.Hash)
		add(n.LinkMTU != 0, ", link MTU ", n.LinkMTU)
		add(n.VLAN != 0, ", VLAN ", n.VLAN)
		add(n.MTU != 0, ", MTU ", n.MTU)
		add(place == 0 && form.NoMTU, ", no served MTU")
		add(place == 0 && form.NoRoutes, ", no served routes")
		if place == 0 {
			n.Gateway = form.Gateway // which may be none
		}
		add(withValues && (n.Gateway != "" || n.OnLink), ", gateway ", cmp.Or(n.Gateway, "from the machine record"))
		add(!withValues && n.OnLink, ", gateway")
		add(n.OnLink, " on-link")
		add(n.Metric != 0, ", metric ", n.Metric)
		if n.IPv6 != nil {
			add(n.IPv6.Label == "", ", static IPv6")
			add(n.IPv6.Label != "", ", IPv6 from label ", n.IPv6.Label)
			add(withValues && n.IPv6.Prefix != 0, " /", n.IPv6.Prefix)
			add(withValues && n.IPv6.Gateway != "", ", gateway ", n.IPv6.Gateway)
		}
		for _, r := range n.Routes {
			add(true, ", route ", r.To, " via ", r.Via)
			add(r.Metric != 0, " metric ", r.Metric)
			add(r.OnLink, " on-link")
		}
		add(withValues && place == 0 && len(form.DNS) > 0, ", DNS ", strings.Join(form.DNS, " "))
		add(withValues && place == 0 && len(form.Search) > 0, ", search ", strings.Join(form.Search, " "))
		lines = append(lines, text)
	}
	return lines
}

// networkLoss warns of what a machine's network has and would not get again, or returns "".
func networkLoss(machine string, was, now fleet.Settings) string {
	had, gets := networkParts(was), networkParts(now)
	lost := slices.DeleteFunc(slices.Clone(had), func(part string) bool { return slices.Contains(gets, part) })
	const readable = 4 // parts in a list that people compare with another
	switch {
	case len(lost) == 0:
		return ""
	case len(had) > readable || len(gets) > readable:
		return machine + " has " + wordList(lost) + ", which this install does not configure"
	}
	return machine + " has " + wordList(had) + "; this install configures " + cmp.Or(wordList(gets), "DHCP")
}

// networkParts lists what sets a network apart from plain DHCP.
func networkParts(set fleet.Settings) (parts []string) {
	if set.NetworkConfig != "" {
		return []string{"a network configuration from a file"}
	}
	form := cmp.Or(set.Network, &fleet.NetworkForm{})
	var bonds []string // each bond is identified by its NICs
	for place, n := range form.Networks() {
		where := "" // the network that an option belongs to
		cards := strings.Join(slices.Sorted(slices.Values(n.Cards)), "+")
		switch {
		case place > 0 && n.VLAN != 0:
			where = fmt.Sprint(" on VLAN ", n.VLAN)
		case place > 0 && cards != "":
			where = " on NIC " + cards
		case place > 0:
			where = " without a VLAN"
		}
		add := func(given bool, part ...any) {
			if given {
				parts = append(parts, fmt.Sprint(part...))
			}
		}
		if n.Bond != "" && !slices.Contains(bonds, cards) {
			bonds = append(bonds, cards)
			add(len(bonds) == 1, "a bond")
			add(len(bonds) > 1, "a bond of NICs ", cards)
		}
		add(n.VLAN != 0, "VLAN ", n.VLAN)
		add(place == 0 && form.Static, "a static IP")
		add(n.Label != "", "the IP address from label ", n.Label, where)
		add(n.IPv6 != nil, "an IPv6 address", where)
		add(place > 0 && n.DHCP, "DHCP", where)
		add(place > 0 && n.Gateway != "", "gateway ", n.Gateway)
		add(n.LACPRate != "", "LACP rate ", n.LACPRate, where)
		add(n.Hash != "", "hash ", n.Hash, where)
		add(n.LinkMTU != 0, "link MTU ", n.LinkMTU, where)
		add(n.MTU != 0, "MTU ", n.MTU, where)
		add(n.Metric != 0, "metric ", n.Metric, where)
		for _, r := range n.Routes {
			add(true, "a route to ", r.To)
		}
	}
	return parts
}
