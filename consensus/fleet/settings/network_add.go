package settings

import (
	"reflect"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
)

// An install adds its routes and further networks to its preset's before it is proposed. No rule uses this file.

// The parts of a preset's network that an install can do without.
const (
	PrimaryNetwork     = "primary_network"
	Routes             = "routes"
	AdditionalNetworks = "additional_networks"
)

// NetworkParts returns the names of those parts.
func NetworkParts() []string { return []string{PrimaryNetwork, Routes, AdditionalNetworks} }

// WithoutParts returns a copy of the form, which may be nil, without the parts that are named.
func (f *NetworkForm) WithoutParts(names []string) *NetworkForm {
	if f == nil {
		return nil
	}
	rest := *f
	if slices.Contains(names, PrimaryNetwork) {
		rest = NetworkForm{More: f.More}
		rest.Routes = f.Routes
	}
	if slices.Contains(names, Routes) {
		rest.Routes = nil
	}
	if slices.Contains(names, AdditionalNetworks) {
		rest.More = nil
	}
	return &rest
}

// OnlyAdds reports whether the form, which may be nil, has routes or further networks, and nothing else.
func (f *NetworkForm) OnlyAdds() bool {
	if f == nil || len(f.Routes)+len(f.More) == 0 {
		return false
	}
	return plain.JSON(f.WithoutParts([]string{Routes, AdditionalNetworks})) == plain.JSON(NetworkForm{})
}

// AddedTo returns a form with the routes and further networks of both. Its primary network is that of f, unless f
// only adds. The result is yet to be checked.
func (f *NetworkForm) AddedTo(base *NetworkForm) *NetworkForm {
	sum := *f
	if f.OnlyAdds() {
		sum = *base
	}
	sum.Routes = slices.Concat(base.Routes, f.lacking(base.Routes))
	sum.More = addNetworks(sum.Cards, base.More, f.More)
	return &sum
}

// lacking returns the form's routes that are not among the others.
func (f *NetworkForm) lacking(others []FormRoute) []FormRoute {
	return slices.DeleteFunc(slices.Clone(f.Routes), func(r FormRoute) bool {
		return slices.ContainsFunc(others, func(other FormRoute) bool { return r.normal() == other.normal() })
	})
}

// Includes reports whether the form has all routes and further networks of base. Either may be nil.
func (f *NetworkForm) Includes(base *NetworkForm) bool {
	switch {
	case base == nil:
		return true
	case f == nil:
		return len(base.Routes)+len(base.More) == 0
	}
	return len(base.lacking(f.Routes)) == 0 && len(addNetworks(f.Cards, f.More, base.More)) == len(f.More)
}

func (r FormRoute) normal() FormRoute {
	r.To = r.Destination().String()
	return r
}

// addNetworks keeps each network on the NICs that it has in its own list. A network without NICs uses those of the
// one before it, and the primary network may have none to name. So networks that follow the primary one are inserted
// before the first that has its own NICs.
func addNetworks(primary []string, base, added []FormNetwork) []FormNetwork {
	known := withCards(primary, base)
	var onPrimary, others []FormNetwork
	var previous []string // the NICs of the last of the others
	for i, n := range withCards(primary, added) {
		switch {
		case slices.ContainsFunc(known, n.isSame):
		case i < countOnPrimary(added):
			onPrimary = append(onPrimary, added[i])
		case slices.Equal(n.Cards, previous):
			others = append(others, added[i])
		default:
			others = append(others, n)
			previous = n.Cards
		}
	}
	at := countOnPrimary(base)
	return slices.Concat(base[:at], onPrimary, base[at:], others)
}

// countOnPrimary counts the networks before the first that names its NICs.
func countOnPrimary(networks []FormNetwork) int {
	at := slices.IndexFunc(networks, func(n FormNetwork) bool { return len(n.Cards) > 0 })
	if at < 0 {
		return len(networks)
	}
	return at
}

// withCards returns the networks, each with the NICs that it inherits.
func withCards(cards []string, networks []FormNetwork) []FormNetwork {
	networks = slices.Clone(networks)
	for i, n := range networks {
		if len(n.Cards) > 0 {
			cards = n.Cards
		}
		networks[i].Cards = cards
	}
	return networks
}

func (n FormNetwork) isSame(other FormNetwork) bool {
	return reflect.DeepEqual(n.normal(), other.normal())
}

// normal makes different spellings of a network compare equal.
func (n FormNetwork) normal() FormNetwork {
	cards, routes := n.Cards, n.Routes
	n.Cards, n.Routes = nil, nil
	for _, card := range cards {
		n.Cards = append(n.Cards, plainCard(card))
	}
	for _, route := range routes {
		n.Routes = append(n.Routes, route.normal())
	}
	return n
}
