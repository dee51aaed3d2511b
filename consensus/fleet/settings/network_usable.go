package settings

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// Earlier releases stored values that cannot work. These checks therefore apply only to values that are new.

// CheckNewDNS refuses an added DNS server that no host can be. An OS may run a resolver on its own loopback address.
func CheckNewDNS(field string, servers, stored []string) *refusal.Error {
	for _, server := range servers {
		addr, err := netip.ParseAddr(server)
		isHost := addr.IsGlobalUnicast() || addr.IsLinkLocalUnicast() || addr.IsLoopback()
		if err == nil && !isHost && !slices.Contains(stored, server) {
			return refusal.Field(field, "%s cannot be a DNS server; use the IP address of a host", server)
		}
	}
	return nil
}

// CheckChanges refuses unusable values that pass Check, unless the stored form has them too. Either form may be nil.
func (f *NetworkForm) CheckChanges(stored *NetworkForm) error {
	if f == nil {
		return nil
	}
	if stored == nil {
		stored = &NetworkForm{}
	}
	if err := CheckNewDNS("network.dns", f.DNS, stored.DNS); err != nil {
		return err
	}
	if gateway, err := netip.ParseAddr(f.Gateway); err == nil && !IsRouter(gateway) && f.Gateway != stored.Gateway {
		return networkFault(0, "gateway", "%s is not a valid gateway address", f.Gateway)
	}
	if slices.Equal(f.Cards, stored.Cards) {
		return nil
	}
	_, err := distinctCards(0, f.Cards)
	return err
}

// distinctCards normalizes the NICs of the network at that place, and refuses one that is listed twice.
func distinctCards(place int, rules []string) (cards []string, err error) {
	for _, rule := range rules {
		card := plainCard(rule)
		if slices.Contains(cards, card) {
			return nil, networkFault(place, "cards", "the bond lists NIC %s twice", card)
		}
		cards = append(cards, card)
	}
	return cards, nil
}
