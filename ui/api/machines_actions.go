package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// actionsAtOnce is how many commands are in flight, so that they share log entries.
const actionsAtOnce = 64

func (s *Server) actOnMachines(ctx context.Context, in *struct{ Body types.MachinesAction }) (*struct{ Body types.Outcomes }, error) {
	a := in.Body
	if err := s.checkAction(ctx, a); err != nil {
		return nil, err
	}
	if err := s.checkSelection(ctx, a.Action); err != nil {
		return nil, err
	}
	machines, err := s.selected(a.Selection)
	if err != nil {
		return nil, err
	}
	if a.Action == shared.ActionBootForCheck && len(machines) > fleet.MaxBatch {
		return nil, fieldProblem("select", fmt.Sprintf("at most %d machines can be checked at a time, but %d are selected; select fewer machines", fleet.MaxBatch, len(machines)))
	}
	if a.Action == "edit" {
		edited, err := s.editAll(ctx, a, machines)
		return &struct{ Body types.Outcomes }{edited}, err
	}
	out := make([]types.Outcome, len(machines))
	commands := make([]fleet.Body, len(machines))
	spares := make([]fleet.Spare, len(machines))
	var shutdowns shutdownCount
	var owners pinOwners
	if a.Action == trustCertificates {
		owners = s.pinOwners()
	}
	for i, m := range machines {
		planned := s.stepFor(ctx, a, m)
		if a.Action == trustCertificates {
			planned = trustStep(a, m, owners)
		}
		if a.Action == "confirm_bmc" && m.BMC == "" {
			planned.refusal = s.checkClaimedBMC(m, a.BMCs[m.ID])
		}
		out[i] = types.Outcome{MachineID: m.ID, Name: m.Name, Result: "unchanged", Effect: planned.effect, LeftOut: planned.leftOut, Certificate: planned.certificate}
		out[i].Cancellation = planned.cancellation
		switch {
		case planned.refusal != nil:
			refuseOutcome(&out[i], s.problem(planned.refusal))
		case planned.command != nil:
			commands[i], spares[i], out[i].Result = planned.command, planned.spare, "changed"
		}
		if planned.warning != "" {
			out[i].Warnings = []string{planned.warning}
		}
		if pending := view.PendingBIOSText(m); pending != "" && planned.effect.Boots() {
			out[i].Warnings = append(out[i].Warnings, pending)
		}
		if planned.effect.ShutsDown() {
			shutdowns.add(m)
			planned.effect.Unverified = view.UnverifiedText(m)
		}
	}
	answer := &struct{ Body types.Outcomes }{types.Outcomes{Machines: out, Shutdowns: shutdowns.machines}}
	if a.DryRun && a.Action == "retry" {
		s.warnOfRetries(ctx, machines, out)
	}
	if a.DryRun {
		return answer, nil
	}
	if err := s.checkShutdowns(shutdowns, a.Shutdowns); err != nil {
		return nil, err
	}
	var group errgroup.Group
	group.SetLimit(actionsAtOnce)
	for i, cmd := range commands {
		if cmd == nil {
			continue
		}
		group.Go(func() error {
			_, err := s.cfg.Cluster.Propose(withSpare(ctx, spares[i]), cmd)
			switch {
			case fleet.IsSpared(err):
				out[i].Result, out[i].Effect, out[i].LeftOut = "unchanged", nil, err.Error()
			case err != nil:
				refuseOutcome(&out[i], s.problem(err))
				if shown := out[i].Cancellation; shown != nil { // the task may have just begun to write
					out[i].Cancellation = view.Cancellation(s.findTask(shown.TaskID, false))
				}
			}
			return nil
		})
	}
	return answer, group.Wait()
}

// checkAction refuses what would be refused for every machine.
func (s *Server) checkAction(ctx context.Context, a types.MachinesAction) error {
	var profile *fleet.Profile
	s.cfg.Cluster.View(func(st *fleet.State) { profile = st.Profile(a.Profile) })
	switch {
	case !isHoldersAction(a) && !auth.Operator.Met(auth.CallerOf(ctx)):
		return types.NewProblem(http.StatusForbidden, "only an operator or admin can do this")
	case a.Action == "unprotect" && !auth.Admin.Met(auth.CallerOf(ctx)):
		return types.NewProblem(http.StatusForbidden, "only an admin can unprotect machines")
	case a.Action == "confirm_bmc" && !auth.Admin.Met(auth.CallerOf(ctx)):
		return types.NewProblem(http.StatusForbidden, "only an admin can confirm BMC addresses")
	case a.Action == trustCertificates && !auth.Admin.Met(auth.CallerOf(ctx)):
		return types.NewProblem(http.StatusForbidden, "only an admin can trust BMC certificates")
	case a.Action == actionCreateAccount && !auth.Admin.Met(auth.CallerOf(ctx)):
		return types.NewProblem(http.StatusForbidden, "only an admin can create BMC accounts")
	case a.Action == actionCreateAccount && s.cfg.BMCs == nil:
		return types.NewProblem(http.StatusNotFound, "BMC control is not available on this node")
	case a.Action == shared.ActionAddToPool && !a.DryRun:
		return fieldProblem("dry_run", "add_to_pool is only a preview; send the machines in the selected field of PUT /pools/{name}")
	case a.Action == "edit" && a.Record == nil:
		return fieldProblem("record", "record is required for the edit action")
	case (a.Action == "boot" || a.Action == shared.ActionBootEveryTime) && profile == nil:
		return fieldProblem("profile", fmt.Sprintf("boot profile %.64q not found; see lpmos profile list", a.Profile))
	case a.Action == "boot" && profile.Erases:
		return fieldProblem("profile", "profile "+profile.Name+" erases a disk and must be approved separately for each machine; run lpmos machine boot for one machine at a time")
	}
	return nil
}

// isHoldersAction reports whether the rules keep the action to the caller's own machines.
func isHoldersAction(a types.MachinesAction) bool {
	if a.Action == "boot" {
		return a.Profile == string(fleet.ProfileRescue)
	}
	return strings.HasPrefix(a.Action, "power_") || slices.Contains([]string{"cancel", "retry", "scan"}, a.Action)
}

// commandFor returns the command for an action that switches nothing, or nil if there is nothing to do.
func commandFor(a types.MachinesAction, m *fleet.Machine, by string) fleet.Body {
	switch {
	case a.Action == "protect" && !m.Protected, a.Action == "unprotect" && m.Protected:
		return fleet.ProtectMachine{MachineID: m.ID, Protected: !m.Protected, By: by}
	case a.Action == "confirm_bmc" && m.BMC == "":
		return fleet.PutBMC{MachineID: m.ID, Address: new(a.BMCs[m.ID])}
	case a.Action == shared.ActionEndEveryBoot && m.EveryBoot != nil:
		return fleet.EndEveryBoot{MachineID: m.ID}
	}
	return nil
}

// editAll applies one record to each machine.
func (s *Server) editAll(ctx context.Context, a types.MachinesAction, machines []*fleet.Machine) (types.Outcomes, error) {
	r := *a.Record
	isOneAddress := func(a *string) bool { return a != nil && *a != "" && !shared.HasPattern(a) }
	if len(machines) > 1 && (r.Name != "" || r.Serial != "" || len(r.MACs) > 0 || isOneAddress(r.Address) || isOneAddress(r.Address6)) {
		return types.Outcomes{}, fieldProblem("record", "names, MACs, serials and IP addresses must be unique; "+
			"use an address pattern such as 10.0.7.{11..50}/24, or import a host list to set them on multiple machines")
	}
	e, err := s.editOf(ctx, r)
	if err != nil {
		return types.Outcomes{}, err
	}
	patterns, err := addressPatterns(e)
	if err != nil {
		return types.Outcomes{}, err
	}
	if len(patterns) > 0 {
		return s.assignAddresses(ctx, a, machines, e, patterns)
	}
	out := make([]types.Outcome, len(machines))
	var edits []fleet.MachineEdit
	for i, m := range machines {
		e.MachineID, out[i] = m.ID, types.Outcome{MachineID: m.ID, Name: m.Name}
		edits = append(edits, e)
	}
	results, err := s.edit(ctx, edits, a.DryRun)
	for i, r := range results {
		describeOutcome(&out[i], r)
	}
	return types.Outcomes{Machines: out}, err
}
