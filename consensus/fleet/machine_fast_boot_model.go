package fleet

import (
	"cmp"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Whether kexec hangs depends on the hardware and its firmware. The first machine of a model on which it
// has hung keeps that fact, so there are never more such facts than machines, and people know where to look.

// Model is what machines have in common that take a fast boot alike.
type Model struct {
	Vendor   string `json:"vendor,omitempty"`
	Product  string `json:"product,omitempty"`
	Firmware string `json:"firmware,omitempty"` // its version, so that an update earns a new try
}

// String is such as "Dell Inc. PowerEdge R640 with firmware 2.19.1".
func (o Model) String() string {
	name := cmp.Or(strings.TrimSpace(o.Vendor+" "+o.Product), "unnamed hardware")
	if o.Firmware == "" {
		return name
	}
	return name + " with firmware " + o.Firmware
}

func (o Model) key() string { return o.Vendor + "\n" + o.Product + "\n" + o.Firmware }

// model takes the board's name where whoever built the machine has given it none. Hangs are stored
// by this name, so it stays as it was released.
func (m *Machine) model() Model {
	system, version := m.Inventory.System, m.Inventory.Firmware.Version
	if placeholderOfLevel4(system.Product) || strings.EqualFold(system.Product, "System Product Name") {
		return Model{Vendor: system.BoardVendor, Product: system.BoardProduct, Firmware: version}
	}
	return Model{Vendor: system.Vendor, Product: system.Product, Firmware: version}
}

// rememberHang updates m.
func (s *State) rememberHang(m *Machine, c Command) {
	if m.Inventory == nil || s.only(keyHung, m.model().key()) != nil {
		return
	}
	m.Hung = new(m.model())
	s.recordMachine(c, m, audit.Fact{Kind: "machine.fast_boot_hung", Args: audit.Args{"machine": m.Name, "model": m.Hung.String()}})
}

// forgetHang returns the machine as it is afterwards.
func (s *State) forgetHang(old *Machine, by string, c Command) *Machine {
	if old.Hung == nil {
		return old
	}
	m := *old
	m.Hung = nil
	s.putMachine(&m, EventMachine)
	s.record(c, audit.Record{By: by, Machine: m.ID}, audit.Fact{Kind: "machine.fast_boot_allowed", Args: audit.Args{"machine": m.Name, "model": old.Hung.String()}})
	return &m
}

// hasUsableBMC reports whether nothing is known that would keep its BMC from restarting the machine unasked.
// One that does not answer for a moment counts, or plans would change while they are reviewed.
func (m *Machine) hasUsableBMC() bool {
	problem := m.Power.Problem
	needsAdmin := problem.Is(ProblemPassword) || problem.Is(ProblemSetup) || problem.Is(ProblemIdentity)
	return m.HasBMC() && !m.BMCUnverified() && !needsAdmin
}
