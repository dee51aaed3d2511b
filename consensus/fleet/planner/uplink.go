package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// uplinkOf is nil unless the machine's last report came without a netboot.
func uplinkOf(m *planning.Machine) *wire.Uplink {
	if m.Inventory == nil {
		return nil
	}
	return m.Inventory.Uplink
}

// withUplink gives the new system the agent's network, unless the settings have one. Plain DHCP would leave it
// without an address.
func withUplink(m *planning.Machine, s spec) (*planning.Machine, spec) {
	u := uplinkOf(m)
	if u == nil || s.Network != nil || s.NetworkConfig != "" || u.Address == "" && u.Bond == "" && u.VLAN == 0 && len(u.Routes) == 0 {
		return m, s
	}
	s.Network = &settings.NetworkForm{Cards: u.Cards, Bond: u.Bond, VLAN: u.VLAN, Static: u.Address != "", DNS: u.DNS,
		NetworkOptions: settings.NetworkOptions{MTU: u.MTU, Hash: u.Hash, OnLink: true}}
	for _, r := range u.Routes {
		s.Network.Routes = append(s.Network.Routes, settings.FormRoute{To: r.To, Via: r.Via, OnLink: true})
	}
	own := *m
	own.Address, own.Gateway, own.AddressCard = cmp.Or(u.Address, m.Address), u.Gateway, cmp.Or(u.Cards...)
	return &own, s
}

// explainUplink says how a system that was not netbooted will start, and be reached.
func explainUplink(p *wire.Plan, in planning.Input) {
	u, form := uplinkOf(in.Machine), in.Settings.Network
	if u == nil {
		return
	}
	address, _, _ := strings.Cut(u.Address, "/")
	recorded, _, _ := strings.Cut(in.Machine.Address, "/")
	if form == nil && in.Settings.NetworkConfig == "" {
		note(p, found("no_netboot", "because", found("uplink_kept", "uplink", u.String())))
		if address != "" && recorded != "" && address != recorded {
			warn(p, found("recorded_address_unused", "address", address, "recorded", recorded))
		}
		if len(u.LeftBehind) > 0 {
			warn(p, found("addresses_left_behind", "addresses", strings.Join(u.LeftBehind, ", ")))
		}
		return
	}
	note(p, found("no_netboot", "because", found("uplink_replaced", "uplink", u.String())))
	if form != nil && address != "" && !slices.Contains(StaticAddresses(form, in.Machine), address) {
		warn(p, found("uplink_address_lost", "address", address))
	}
}

// UplinkFor returns the network for a machine's medium: the one that has worked before, or else the first of the
// form, which may be nil. An address in its record goes before both, if its prefix is known.
func UplinkFor(m *planning.Machine, f *settings.NetworkForm) (u wire.Uplink) {
	address, gateway := m.Address, m.Gateway
	switch {
	case uplinkOf(m) != nil:
		u = *uplinkOf(m)
		u.LeftBehind = nil
	case f != nil:
		u = wire.Uplink{Cards: cardsOf(m, f), Bond: f.Bond, Hash: f.Hash, VLAN: f.VLAN, MTU: f.MTU, DNS: f.DNS}
	}
	if f != nil && f.Static && address != "" {
		address, gateway = withPrefix(f.Networks()[0], address), cmp.Or(gateway, f.Gateway)
	}
	if strings.Contains(address, "/") {
		if address != u.Address {
			u.Gateway, u.Routes = "", nil
		}
		u.Address, u.Gateway = address, cmp.Or(gateway, u.Gateway)
	}
	if len(m.DNS) > 0 {
		u.DNS = m.DNS
	}
	return u
}

// cardsOf returns the MACs of a form's first network, as far as they are known.
func cardsOf(m *planning.Machine, f *settings.NetworkForm) (macs []string) {
	if m.Inventory != nil {
		cards, _ := findCards(m, f.Cards) // the plan says what is wrong with them
		for _, card := range cards {
			macs = append(macs, card.MAC)
		}
		return macs
	}
	for _, card := range f.Cards {
		mac, _ := wire.ParseFullMAC(card)
		if mac != "" {
			macs = append(macs, mac)
		}
	}
	if len(macs) == 0 && f.Bond != "" && m.AddressCard != "" {
		return []string{m.AddressCard} // a bond of one card speaks LACP too
	}
	return macs
}
