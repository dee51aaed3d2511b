package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// An arrival is a discovered or erased machine that is waiting in the agent. A client that approves machines
// unattended takes only arrivals. The node checks this in the review and again in the approval, because the plan hash
// covers the disks but not the machine's record.

func isArrival(present view.Presenter, m *fleet.Machine) bool {
	if m.Installed != nil || !present.AgentResponds(m) {
		return false
	}
	phase, _ := present.Phase(m, present.FindTask(m.TaskID))
	return phase == types.PhaseDiscovered || phase == types.PhaseErased
}

func (s *Server) arrivalsAmong(machines []*fleet.Machine) []*fleet.Machine {
	present := s.Presenter()
	return slices.DeleteFunc(slices.Clone(machines), func(m *fleet.Machine) bool { return !isArrival(present, m) })
}

// refuseAllButArrivals also refuses the arrivals whose record says that they are in use.
func (s *Server) refuseAllButArrivals(d *batchDraft) {
	present := s.Presenter()
	for _, row := range d.rows {
		m := row.machine
		switch {
		case m.Membership != nil:
			row.err = fmt.Errorf("machine %s is in pool %s; to use it, specify it by name", m.Name, m.Membership.Pool)
		case m.BootsBy == "disk":
			row.err = fmt.Errorf("machine %s is adopted; to use it, specify it by name", m.Name)
		case m.EveryBoot != nil:
			row.err = fmt.Errorf("machine %s boots profile %s every time; to use it, specify it by name", m.Name, m.EveryBoot.Profile)
		case !isArrival(present, m):
			row.err = cmp.Or(row.err, fmt.Errorf("machine %s is no longer idle in the agent", m.Name))
		}
	}
}

// keepEvery is how often the minute for which an unasked machine waits is restarted. Each time costs a log entry.
const keepEvery = 20 * time.Second

// keepArrivals holds the machines that would leave the agent while the client is still asking its user about them.
func (s *Server) keepArrivals(ctx context.Context, d *batchDraft) {
	var keep fleet.KeepInAgent
	now := s.cfg.Now()
	for _, row := range d.rows {
		m := row.machine
		isDue := !m.UnaskedSince.IsZero() && now.Sub(m.UnaskedSince) >= keepEvery
		if isDue && d.state.BootAt(m.TargetMAC(), now).Action == fleet.BootLocal {
			keep.MachineIDs = append(keep.MachineIDs, m.ID)
		}
	}
	if len(keep.MachineIDs) == 0 || !auth.Operator.Met(auth.CallerOf(ctx)) {
		return
	}
	if _, err := s.cfg.Cluster.Propose(ctx, keep); err != nil { // the next review tries again
		s.log.Warn("failed to keep machines in the agent", "machines", len(keep.MachineIDs), "err", err)
	}
}

// reviewArrivals is the review for n machines, most of which may not have booted yet.
func (s *Server) reviewArrivals(ctx context.Context, d *batchDraft, n int) (*reviewOut, error) {
	if d.reinstall || d.roll != nil {
		return nil, fieldProblem("arrivals", "arrivals cannot be combined with a reinstall or a rollout")
	}
	s.refuseAllButArrivals(d)
	s.keepArrivals(ctx, d)
	v := s.review(ctx, d)
	v.Second = s.second(ctx, d.state, n)
	v.Second.MayLift = d.state.MayLiftCap(actorOf(ctx))
	if d.settings.OnlyErases() {
		return &reviewOut{v}, nil
	}
	spec := fleet.SpecOf(d.settings)
	image, err := s.imageNamed(spec.Image)
	if err != nil {
		return nil, s.inSettings("body.settings.", err)
	}
	spec.Image, spec.Preset = image, d.preset
	v.Image = image
	settings := view.SettingsView(spec, d.state.Image(image))
	// Other reviews show these two through each machine's plan.
	settings.Notes = []string{"hostnames: " + cmp.Or(d.settings.Names, "same as the machine names"), "OS disk: " + cmp.Or(spec.Disk, "smallest that fits")}
	v.Settings = []types.SettingsView{settings}
	return &reviewOut{v}, nil
}
