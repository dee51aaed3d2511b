package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// maxKeptBMCs is for how many earlier addresses a machine keeps its BMC settings.
const maxKeptBMCs = 8

// KeptBMC holds the settings of an earlier BMC address, so that a mistyped address can be undone. They are not used
// until that address is set again.
type KeptBMC struct {
	Address  string        `json:"address"`
	User     string        `json:"user,omitempty"`
	Password people.Secret `json:"password,omitempty"` // sealed

	// These are copied from Power.
	Protocol string       `json:"protocol,omitempty"`
	Pin      string       `json:"pin,omitempty"`
	Identity *BMCIdentity `json:"identity,omitempty"`
	Accepted string       `json:"accepted,omitempty"`
	Trusted  bool         `json:"trusted,omitempty"`
	Verified bool         `json:"verified,omitempty"`
	Route    *BMCRoute    `json:"route,omitempty"`
}

// worth ranks settings by how hard they are to replace. It is 0 if there is nothing to keep.
func (k KeptBMC) worth() int {
	worth := 0
	if k.Password != "" {
		worth += 2
	}
	if k.Pin != "" || k.Identity != nil {
		worth++
	}
	return worth
}

// keepBMC keeps the settings of the address that m, a copy of old, is leaving.
func (m *Machine) keepBMC(old *Machine) {
	p := old.Power
	left := KeptBMC{Address: old.BMC, User: old.BMCUser, Password: p.Password, Protocol: p.Protocol, Pin: p.Pin,
		Identity: p.Identity, Accepted: p.Accepted, Trusted: p.Trusted, Verified: p.Verified, Route: p.Route}
	if left.worth() == 0 {
		return
	}
	m.dropKeptBMC(left.Address)
	m.KeptBMCs = append(m.KeptBMCs, left)
}

// restoreBMC gives a copy of a machine the settings that were kept for its new address.
func (m *Machine) restoreBMC(restoreUser bool) {
	i := slices.IndexFunc(m.KeptBMCs, func(k KeptBMC) bool { return k.Address == m.BMC })
	if i < 0 {
		return
	}
	k, p := m.KeptBMCs[i], &m.Power
	if restoreUser {
		m.BMCUser = k.User
	}
	p.Password, p.Protocol, p.Pin, p.Route = k.Password, k.Protocol, k.Pin, k.Route
	p.Identity, p.Accepted, p.Trusted, p.Verified = k.Identity, k.Accepted, k.Trusted, k.Verified
	m.dropKeptBMC(k.Address)
}

// trimKeptBMCs drops the oldest of the least valuable settings, so that further slips never displace a password
// that has worked.
func (m *Machine) trimKeptBMCs() {
	if len(m.KeptBMCs) > maxKeptBMCs {
		least := slices.MinFunc(m.KeptBMCs, func(a, b KeptBMC) int { return cmp.Compare(a.worth(), b.worth()) })
		m.dropKeptBMC(least.Address)
	}
}

// dropKeptBMC always builds a new slice, because other copies of the machine share the old one.
func (m *Machine) dropKeptBMC(address string) {
	var others []KeptBMC
	for _, k := range m.KeptBMCs {
		if k.Address != address {
			others = append(others, k)
		}
	}
	m.KeptBMCs = others
}

// holdsBMCPassword reports whether the sealed password is the current one, or is kept for an earlier address.
func (m *Machine) holdsBMCPassword(password people.Secret) bool {
	isKept := slices.ContainsFunc(m.KeptBMCs, func(k KeptBMC) bool { return k.Password == password })
	return isKept || m.Power.Password == password
}

// WithBMCAddress returns a copy of the machine with the user and password that it would have at this address.
func WithBMCAddress(m *Machine, address string) *Machine {
	moved := *m
	if address != m.BMC {
		moved.BMC, moved.Power = address, Power{}
		moved.restoreBMC(true)
	}
	return &moved
}
