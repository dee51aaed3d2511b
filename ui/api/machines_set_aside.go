package api

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// This file decides which bulk actions leave out protected and out-of-service machines. Clients show its answer, which
// they get from a dry run. The routes for one machine do not ask it, so a broken server can be rescued by name.

// whyLeftOut says why a bulk action leaves the machine out, or is empty.
func whyLeftOut(a types.MachinesAction, m *fleet.Machine) string {
	switch a.Action {
	case "forget":
		if a.Select == "" && !a.Selected {
			return "" // the user has named it
		}
	case "power_on":
		if m.OutOfService == "" {
			return "" // it interrupts nothing, and the effect marks a protected machine
		}
	}
	return whySetAside(m)
}

func whySetAside(m *fleet.Machine) string {
	switch {
	case m.OutOfService != "":
		return "the machine is out of service: " + m.OutOfService
	case m.Protected:
		return "the machine is protected"
	}
	return ""
}

// poolAdditions returns the IDs of the selected machines that are not set aside.
func poolAdditions(st *fleet.State, selected []string) (ids []string, _ error) {
	for _, key := range selected {
		m, err := findMachine(st, key)
		if err != nil {
			return nil, fieldProblem("selected", err.Error())
		}
		if whySetAside(m) == "" {
			ids = append(ids, m.ID)
		}
	}
	return ids, nil
}
