package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// assignmentRow is one machine's part of an edit with address patterns.
type assignmentRow struct {
	machine *fleet.Machine
	edit    fleet.MachineEdit
	outcome *types.Outcome
}

// assignAddresses carries out an edit with patterns for all machines that are not set aside, or for none.
func (s *Server) assignAddresses(ctx context.Context, a types.MachinesAction, machines []*fleet.Machine, e fleet.MachineEdit,
	patterns []*addressPattern) (types.Outcomes, error) {
	out := types.Outcomes{Machines: make([]types.Outcome, len(machines))}
	var rows []*assignmentRow
	for i, m := range machines {
		out.Machines[i] = types.Outcome{MachineID: m.ID, Name: m.Name, Result: "unchanged"}
		out.Machines[i].LeftOut = whySetAside(m)
		if out.Machines[i].LeftOut != "" {
			continue
		}
		e.MachineID = m.ID
		e.Assignment = &fleet.Assignment{RecordVersion: fleet.VersionOf(&m.Record)}
		rows = append(rows, &assignmentRow{m, e, &out.Machines[i]})
	}
	edits, err := s.planAssignment(ctx, rows, e, patterns)
	if err != nil {
		return out, err
	}
	out.Assignment = fleet.VersionOf(&out.Machines)
	replacing := slices.IndexFunc(out.Machines, func(o types.Outcome) bool { return len(o.Replaces) > 0 })
	switch {
	case a.DryRun || len(edits) == 0:
		return out, nil
	case a.Assignment != "" && a.Assignment != out.Assignment:
		p := assignmentConflict("the assignment is no longer the one that was shown; review it again")
		p.Kind = types.ErrorAssignmentChanged
		return out, p
	case a.Assignment == "" && replacing >= 0:
		o := out.Machines[replacing]
		p := assignmentConflict("machine %s would lose %s; review a dry run, and send its assignment field to confirm", o.Name, o.Replaces[0])
		p.Kind = types.ErrorReplacesAddresses
		return out, p
	}
	_, err = s.cfg.Cluster.Propose(ctx, fleet.PutMachines{Edits: edits})
	return out, err
}

func assignmentConflict(format string, args ...any) *types.Problem {
	return types.NewProblem(http.StatusConflict, "nothing was changed: "+fmt.Sprintf(format, args...))
}

// planAssignment fills in the rows, and returns their edits if all of them pass a trial.
func (s *Server) planAssignment(ctx context.Context, rows []*assignmentRow, e fleet.MachineEdit,
	patterns []*addressPattern) (edits []fleet.MachineEdit, err error) {
	if len(rows) > fleet.MaxEdits { // several commands could leave half of it
		return nil, fieldProblem("select", fmt.Sprintf("at most %d machines can get addresses from a pattern at a time, "+
			"but %d are selected; select fewer machines", fleet.MaxEdits, len(rows)))
	}
	used := s.usedAddresses(ctx, e)
	for _, p := range patterns {
		if err := p.assign(rows, used); err != nil {
			return nil, err
		}
	}
	for _, row := range rows {
		edits = append(edits, row.edit)
	}
	results, err := s.edit(ctx, edits, true)
	for i, r := range results {
		if r.Refusal != nil {
			return nil, assignmentConflict("machine %s: %s", rows[i].machine.Name, r.Refusal.Message)
		}
		describeOutcome(rows[i].outcome, r)
	}
	return edits, err
}

// assign lets machines keep the addresses that fit, and gives the others the free ones in order.
func (p *addressPattern) assign(rows []*assignmentRow, used *usedAddresses) error {
	var waiting []*assignmentRow
	kept := map[netip.Addr]bool{}
	for _, row := range rows {
		addr := p.addressToKeep(row.machine, used)
		if !addr.IsValid() || kept[addr] {
			waiting = append(waiting, row)
			continue
		}
		kept[addr] = true
		p.give(row, addr, used)
	}
	free := slices.DeleteFunc(slices.Clone(p.order), func(addr netip.Addr) bool { return !used.isFree(addr, p.field == "labels") })
	if len(free) < len(waiting) {
		return assignmentConflict("%s has too few free addresses (%d) for %s; widen the range or choose another",
			p.text, len(free), plain.Count(len(waiting), "machine"))
	}
	for i, row := range waiting {
		p.give(row, free[i], used)
	}
	return nil
}

// addressToKeep returns the machine's value if it fits. Otherwise, an address that fits and that only this machine uses
// will do, such as its DHCP lease or a static address of its OS. It returns the zero Addr if there is none.
func (p *addressPattern) addressToKeep(m *fleet.Machine, used *usedAddresses) netip.Addr {
	if addr := fleet.HostAddress(p.valueOf(m)); p.values[addr] != "" {
		return addr
	}
	recorded := m.RecordedAddresses()
	isInOtherField := func(text string) bool { return slices.Contains(recorded, fleet.HostAddress(text)) }
	own := slices.DeleteFunc(slices.Clone(used.static[m.ID]), isInOtherField)
	if p.field == "address" {
		own = slices.Concat([]string{used.current[m.ID]}, own, slices.Sorted(maps.Keys(m.Left)))
	}
	for _, text := range own {
		if addr := fleet.HostAddress(text); p.values[addr] != "" && used.by[addr] == m.ID {
			return addr
		}
	}
	return netip.Addr{}
}

// give puts an address into the row's edit, and notes what the machine loses.
func (p *addressPattern) give(row *assignmentRow, addr netip.Addr, used *usedAddresses) {
	m := row.machine
	old, value := p.valueOf(m), p.values[addr]
	if fleet.HostAddress(old) != addr {
		row.edit.Assignment.Addresses = append(row.edit.Assignment.Addresses, addr)
	} else if !strings.Contains(value, "/") {
		value = old // with its prefix length
	}
	p.set(&row.edit, value)
	used.by[addr] = ""

	// DHCP moves a running OS to the new address, even if the old one was never in its record.
	if old == "" && p.field == "address" && (m.Installed != nil || m.IsAdopted()) {
		old = used.current[m.ID]
	}
	if old != "" && old != value && parsed(old) != addr {
		row.outcome.Replaces = append(row.outcome.Replaces, old)
	}
}
