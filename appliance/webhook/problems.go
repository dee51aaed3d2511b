package webhook

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// ProblemReporter turns changes in the list of problems into events while its node leads.
type ProblemReporter struct {
	Cluster interface {
		Leads() bool
		View(func(*fleet.State))
		Propose(context.Context, fleet.Body) (any, error)
	}
	// List returns every problem, and the IDs of the nodes and machines whose problems cannot be observed now. If that
	// holds for only one kind, the entry is KIND/ID.
	List func() (groups []types.ProblemGroup, unobserved map[string]bool)
	Now  func() time.Time
	Log  *slog.Logger
}

// Run reports until ctx ends.
func (r *ProblemReporter) Run(ctx context.Context) error {
	started := time.Now()
	trackers := map[string]*tracker{} // by kind
	for plain.Sleep(ctx, checkEvery) == nil {
		if !r.Cluster.Leads() {
			clear(trackers)
			continue
		}
		records, isWanted := r.records()
		if !isWanted {
			clear(trackers)
			r.forget(ctx, records)
			continue
		}
		list, unobserved := r.List()
		groups := map[string]types.ProblemGroup{}
		for kind := range trackers {
			groups[kind] = types.ProblemGroup{}
		}
		for kind := range records {
			groups[kind] = types.ProblemGroup{}
		}
		for _, group := range list {
			groups[string(group.Kind)] = group
		}
		for kind, group := range groups {
			if trackers[kind] == nil {
				trackers[kind] = newTracker(records[kind], time.Since(started))
			}
			trackers[kind].observe(records[kind], group, unobserved)
			if report := trackers[kind].next(records[kind], group, r.Now()); report != nil {
				report.Text = plain.Cut(report.Text + r.replacedText(records[kind], *report))
				r.propose(ctx, *report)
			}
		}
	}
	return nil
}

// replacedText names the machines that an event drops because a spare took their place. The spare has the same name,
// so the event would read as a recovery.
func (r *ProblemReporter) replacedText(last fleet.ReportedProblem, report fleet.ReportProblem) (text string) {
	if report.Text == "" {
		return ""
	}
	dropped := map[string]bool{}
	for _, key := range openKeys(last) {
		id, _, _ := strings.Cut(key, "/")
		dropped[id] = true
	}
	for _, key := range openKeys(report.Problem) {
		id, _, _ := strings.Cut(key, "/")
		delete(dropped, id)
	}
	r.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			if m.Replaced != nil && dropped[m.Replaced.MachineID] {
				text += " (" + m.Name + " did not recover, but was replaced with a spare)"
			}
		}
	})
	return text
}

// records returns what has been reported, by kind, and whether any webhook wants reports.
func (r *ProblemReporter) records() (records map[string]fleet.ReportedProblem, isWanted bool) {
	subscribes := func(w *fleet.Webhook) bool {
		return slices.ContainsFunc([]*fleet.Change{{Type: fleet.ProblemRaisedEvent}, {Type: fleet.ProblemClearedEvent}}, w.Choice().Wants)
	}
	records = map[string]fleet.ReportedProblem{}
	r.Cluster.View(func(st *fleet.State) {
		isWanted = slices.ContainsFunc(st.Webhooks(), subscribes)
		for _, p := range fleet.ReportedProblems(st) {
			records[p.Summary.Kind] = *p
		}
	})
	return records, isWanted
}

// forget lets the next subscriber start afresh.
func (r *ProblemReporter) forget(ctx context.Context, records map[string]fleet.ReportedProblem) {
	for _, p := range records {
		if len(p.Keys) > 0 {
			r.propose(ctx, fleet.ReportProblem{Problem: fleet.ReportedProblem{Revision: p.Revision, Summary: p.Summary}})
		}
	}
}

func (r *ProblemReporter) propose(ctx context.Context, report fleet.ReportProblem) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if _, err := r.Cluster.Propose(ctx, report); err != nil { // the next check finds the same difference
		r.Log.Debug("could not queue a problem for the webhooks", "what", report.Problem.Summary.Kind, "err", err)
	}
}
