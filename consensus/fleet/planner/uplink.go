package planner

import (
	"cmp"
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

// withUplink returns the machine as the variables of user data see it: with the address of the link that it keeps.
func withUplink(m *planning.Machine, set settings.Settings) *planning.Machine {
	if carriedFor(m, set) == nil || (set.Network != nil && set.Network.Static && m.Address != "") {
		return m
	}
	u, own := uplinkOf(m), *m
	own.Address = cmp.Or(u.Address, m.Address)
	own.Gateway = u.Gateway
	if set.Network != nil && set.Network.Static {
		own.Gateway = cmp.Or(m.Gateway, set.Network.Gateway, u.Gateway)
	}
	if own.Gateway == settings.None {
		own.Gateway = ""
	}
	own.AddressCard = cmp.Or(u.Cards...)
	return &own
}

// UplinkFor returns the network settings for a machine's boot ISO: the settings that worked before, or else the first
// network of f, which may be nil. An address in the machine's record overrides both if its prefix is known.
func UplinkFor(m *planning.Machine, f *settings.NetworkForm) (u wire.Uplink) {
	address, gateway := m.Address, m.Gateway
	switch {
	case uplinkOf(m) != nil:
		u = *uplinkOf(m)
		u.LeftBehind = nil
	case f != nil:
		u = wire.Uplink{Cards: cardsOf(m, f), Bond: f.Bond, Hash: f.Hash, VLAN: f.VLAN, MTU: f.MTU, DNS: settings.WithoutNone(f.DNS)}
	}
	if f != nil && f.Static && address != "" {
		address, gateway = withPrefix(f.Networks()[0], address), cmp.Or(gateway, f.Networks()[0].Gateway)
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
		return []string{m.AddressCard} // a bond with a single NIC still speaks LACP
	}
	return macs
}
