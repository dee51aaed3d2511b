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
	"github.com/lpmos/lpmos/ui/filter"
)

// An arrival is a discovered or erased machine that is waiting in the agent. A client that approves machines
// unattended takes only arrivals. The node checks this in the review and again in the approval, because the plan hash
// covers the disks but not the machine's record.

func isArrival(present view.Presenter, m *fleet.Machine) bool {
	return present.AgentResponds(m) && isUnused(present, m)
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
		switch err := m.CheckUnclaimed(); {
		case err != nil:
			row.err = err
		case m.IsUninstalledSpare(): // it may match the filter only because of the labels that it took over
			row.err = fmt.Errorf("machine %s has replaced another machine; to install it, run lpmos reinstall %[1]s", m.Name)
		case m.Inherited != nil:
			row.err = fmt.Errorf("machine %s has saved settings from before its RAID change; to install it, run lpmos reinstall %[1]s", m.Name)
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
		if isDue && bootsItsDisk(d.state, m, now) {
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

// unknownInFilter names a likely typo. It is no error, since a machine with that label may still be added.
func unknownInFilter(query string, all []*fleet.Machine) string {
	f, err := filter.Parse(query, labelsOf(all))
	if err != nil {
		return "" // the selection has reported it
	}
	labeled := make([]filter.Machine, len(all))
	for i, m := range all {
		labeled[i].Labels = m.Labels
	}
	return f.ExplainUnknownKey(labeled)
}

// reviewArrivals is the review for req.Arrivals machines, most of which may not have booted yet. d has those of the
// selected machines that have arrived.
func (s *Server) reviewArrivals(ctx context.Context, d *batchDraft, req types.BatchRequest, selected []*fleet.Machine) (*reviewOut, error) {
	if d.reinstall || d.roll != nil {
		return nil, fieldProblem("arrivals", "arrivals cannot be combined with a reinstall or a rollout")
	}
	s.refuseAllButArrivals(d)
	s.keepArrivals(ctx, d)
	v := s.review(ctx, d)
	v.Absent = s.absentAmong(d.state, selected)
	v.FilterHint = unknownInFilter(req.Select, d.state.Machines())
	v.Second = s.second(ctx, d.state, req.Arrivals)
	v.Second.MayLift = d.state.MayLiftCap(actorOf(ctx))
	if d.settings.OnlyErases() {
		return &reviewOut{v}, nil
	}
	spec := fleet.SpecOf(d.settings)
	if err := s.resolveSource(&spec.Settings); err != nil {
		return nil, s.inSettings("body.settings.", err)
	}
	spec.Preset = d.preset
	v.Image = spec.Source()
	settings := view.SettingsView(spec, d.state.Image(spec.Image))
	// Other reviews show these two through each machine's plan.
	settings.Notes = []string{"hostnames: " + cmp.Or(d.settings.Names, "same as the machine names"), "OS disk: " + cmp.Or(spec.Disk, "smallest that fits")}
	v.Settings = []types.SettingsView{settings}
	return &reviewOut{v}, nil
}
