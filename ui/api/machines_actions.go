package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

// MachinesAction is the body of POST /machines/actions.
type MachinesAction struct {
	Selection
	Action  string         `json:"action" enum:"cancel,retry,edit,protect,unprotect,boot,forget,power_on,power_off,power_cycle,confirm_bmc"`
	Record  *MachineRecord `json:"record,omitempty" doc:"For edit"`
	Profile string         `json:"profile,omitempty" doc:"For boot; one that erases nothing"`
	Restart bool           `json:"restart,omitempty" doc:"For retry and boot: restart machines that are running a system"`
	Hard    bool           `json:"hard,omitempty" doc:"For power_off and power_cycle"`
	Netboot bool           `json:"netboot,omitempty" doc:"For power_on and power_cycle"`

	BMCs map[string]string `json:"bmcs,omitempty" doc:"For confirm_bmc: the reported address that you have checked, by machine id"`
}

// Outcomes has one outcome per selected machine.
type Outcomes struct {
	Machines []Outcome `json:"machines"`
}

// actionsAtOnce is how many commands are in flight, so that they share log entries.
const actionsAtOnce = 64

func (s *Server) actOnMachines(ctx context.Context, in *struct{ Body MachinesAction }) (*struct{ Body Outcomes }, error) {
	a := in.Body
	if err := s.checkAction(ctx, a); err != nil {
		return nil, err
	}
	machines, err := s.selected(a.Selection)
	if err != nil {
		return nil, err
	}
	out := make([]Outcome, len(machines))
	if a.Action == "edit" {
		return &struct{ Body Outcomes }{Outcomes{out}}, s.editAll(ctx, machines, *a.Record, out)
	}
	var group errgroup.Group
	group.SetLimit(actionsAtOnce)
	for i, m := range machines {
		out[i] = Outcome{MachineID: m.ID, Name: m.Name, Result: "unchanged"}
		if a.Action == "confirm_bmc" && m.BMC == "" {
			if err := s.checkClaimedBMC(m, a.BMCs[m.ID]); err != nil {
				out[i].refuse(s.problem(err))
				continue
			}
		}
		if cmd := s.commandFor(a, m, who(ctx)); cmd != nil {
			group.Go(func() error {
				out[i].Result = "changed"
				if _, err := s.cfg.Cluster.Propose(ctx, cmd); err != nil {
					out[i].refuse(s.problem(err))
				}
				return nil
			})
		}
	}
	return &struct{ Body Outcomes }{Outcomes{out}}, group.Wait()
}

// checkAction refuses what would be refused for every machine.
func (s *Server) checkAction(ctx context.Context, a MachinesAction) error {
	var profile *fleet.Profile
	s.cfg.Cluster.View(func(st *fleet.State) { profile = st.Profile(a.Profile) })
	switch {
	case a.Action == "unprotect" && !auth.Admin.Met(auth.CallerOf(ctx)):
		return NewProblem(http.StatusForbidden, "only an admin can unprotect machines")
	case a.Action == "confirm_bmc" && !auth.Admin.Met(auth.CallerOf(ctx)):
		return NewProblem(http.StatusForbidden, "only an admin can confirm BMC addresses")
	case a.Action == "edit" && a.Record == nil:
		return fieldProblem("record", "say in record what to change")
	case a.Action == "boot" && profile == nil:
		return fieldProblem("profile", fmt.Sprintf("there is no profile %.64q; lpmos profile list shows them all", a.Profile))
	case a.Action == "boot" && profile.Erases:
		return fieldProblem("profile", "profile "+profile.Name+" erases a disk, so it has to be approved for each machine: lpmos machine boot")
	}
	return nil
}

// commandFor returns the command that an action means for a machine, or nil if there is nothing to do.
func (s *Server) commandFor(a MachinesAction, m *fleet.Machine, by string) fleet.Body {
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.Task(m.TaskID) })
	switch {
	case a.Action == "cancel" && t != nil && t.Open():
		return fleet.CancelTask{TaskID: t.ID, By: by}
	case a.Action == "cancel" && m.NextBoot != nil:
		return fleet.CancelBoot{MachineID: m.ID, By: by}
	case a.Action == "retry" && t != nil && slices.Contains(t.Actions(), "retry"):
		return fleet.RetryTask{TaskID: t.ID, By: by, PhoneToken: s.cfg.NewToken(), Restart: a.Restart}
	case a.Action == "protect" && !m.Protected, a.Action == "unprotect" && m.Protected:
		return fleet.ProtectMachine{MachineID: m.ID, Protected: !m.Protected, By: by}
	case a.Action == "boot" && (m.NextBoot == nil || m.NextBoot.Profile != a.Profile):
		return fleet.AskBoot{ID: s.cfg.NewID(), MachineID: m.ID, Profile: a.Profile, Token: s.cfg.NewToken(), By: by, Restart: a.Restart}
	case strings.HasPrefix(a.Action, "power_"):
		return fleet.AskPower{MachineID: m.ID, Action: strings.TrimPrefix(a.Action, "power_"), Hard: a.Hard, Netboot: a.Netboot}
	case a.Action == "confirm_bmc" && m.BMC == "":
		return fleet.PutBMC{MachineID: m.ID, Address: new(a.BMCs[m.ID])}
	case a.Action == "forget":
		return fleet.DeleteMachine{MachineID: m.ID}
	}
	return nil
}

// editAll applies one record to each machine and fills in the outcomes.
func (s *Server) editAll(ctx context.Context, machines []*fleet.Machine, r MachineRecord, out []Outcome) error {
	if len(machines) > 1 && (r.Name != "" || r.Serial != "" || len(r.MACs) > 0 || r.Address != nil && *r.Address != "") {
		return fieldProblem("record", "a name, MAC, serial or address belongs to one machine; import a list to set them for many")
	}
	e, err := s.editOf(ctx, r)
	if err != nil {
		return err
	}
	var edits []fleet.MachineEdit
	for i, m := range machines {
		e.MachineID, out[i] = m.ID, Outcome{MachineID: m.ID, Name: m.Name}
		edits = append(edits, e)
	}
	results, err := s.edit(ctx, edits, false)
	for i, r := range results {
		out[i].describe(r)
	}
	return err
}
