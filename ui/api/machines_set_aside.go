package api

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// This file decides which bulk actions leave out protected and out-of-service machines. Clients show its answer, which
// they get from a dry run. The routes for one machine do not ask it, so a broken server can be rescued by name.

// spareFor says when a bulk action leaves the machine out.
func spareFor(a types.MachinesAction, m *fleet.Machine) fleet.Spare {
	if a.Action == "forget" && a.Select == "" && !a.Selected {
		return fleet.Spare{} // the user has named it
	}
	// Powering on interrupts nothing, and the effect marks a protected machine.
	return fleet.Spare{MachineID: m.ID, IfProtected: a.Action != "power_on"}
}

func withSpare(ctx context.Context, spare fleet.Spare) context.Context {
	origin := fleet.OriginOf(ctx)
	origin.Spare = spare
	return fleet.WithOrigin(ctx, origin)
}

func whySetAside(m *fleet.Machine) string {
	return fleet.Spare{MachineID: m.ID, IfProtected: true}.Why(m)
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
