package regions

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	apiview "github.com/lpmos/lpmos/ui/api/view"
)

// calmAfter is how long nodes get to notice that others have come or gone.
const calmAfter = 6 * time.Second

func (w *world) awaitCalm() { w.wait(time.Until(w.disturbedAt.Add(calmAfter))) }

func memberIDs(view types.ClusterView) (ids []string) {
	for _, m := range view.Members {
		ids = append(ids, m.ID)
	}
	return slices.Sorted(slices.Values(ids))
}

// shouldHaveQuorum reports whether the node reaches most voters, by the true state of the WAN.
func (w *world) shouldHaveQuorum(n *node) bool {
	if !isRunningMember(n) {
		return false
	}
	view, err := n.api.Cluster(w.ctx)
	w.must("ask "+n.name+" for the voters", err)
	voters, reached := 0, 0
	for _, m := range view.Members {
		if m.Voter {
			voters++
			reached += len(w.nodesWhere(func(o *node) bool { return o.id == m.ID && isRunningMember(o) && !wanLink(n, o).down }))
		}
	}
	return 2*reached > voters
}

// converge waits until the members, which all run and are connected, agree and have three voters.
func (w *world) converge() {
	w.await("the nodes to converge", 3*time.Minute, func() error {
		members := w.nodesWhere(isMember)
		var want []string
		for _, n := range members {
			want = append(want, n.id)
		}
		slices.Sort(want)
		for _, n := range members {
			if err := w.checkInSync(n, want); err != nil {
				return fmt.Errorf("%s: %w", n, err)
			}
		}
		return nil
	})
	w.count(converged)
}

func (w *world) checkInSync(n *node, members []string) error {
	view, err := n.api.Cluster(w.ctx)
	switch {
	case err != nil:
		return err
	case !view.Quorum:
		return fmt.Errorf("no quorum: %s", view.Problem)
	case !slices.Equal(memberIDs(view), members):
		return fmt.Errorf("it has the members %v, want %v", memberIDs(view), members)
	}
	voters := 0
	for _, m := range view.Members {
		if !m.InSync() || m.Lag > 0 {
			return fmt.Errorf("it shows %s as %+v", m.Name, m.Member)
		}
		if m.Voter {
			voters++
		}
	}
	if voters != 3 {
		return fmt.Errorf("it has %d voters, want 3", voters)
	}
	return nil
}

// endFaults repairs the world, and nothing in the cluster.
func (w *world) endFaults() {
	w.say("the faults end")
	for _, s := range w.sites {
		s.rate.Store(0)
	}
	w.correctClocks()
	w.clearFaults()
	w.checkAudit()
	w.checkAllocations()
	w.checkOverlapAlert()
}

// checkEverythingWorks uses every site through any node.
func (w *world) checkEverythingWorks() {
	for _, s := range w.sites {
		w.plugInDevice(s)
		w.switchPower(s)
		if s.declared.isLocatable() {
			w.switchDeclared(s)
			w.await(s.declared.name+" to start", time.Minute, func() error { return w.checkIsOn(s.declared) })
		}
	}
	s := pick(w, w.sites)
	w.awaitAgentOrOS(s.server)
	batch := w.awaitReinstall(s.server)
	w.giveBack(s.pooled, w.someRunningMember())
	mayAskAgain := w.hasUnrecordedInstall(s.server)
	w.await("the rollout to finish", 3*time.Minute, func() error {
		shown, err := w.nodes[0].api.Batch(w.ctx, batch.ID)
		if err == nil && mayAskAgain && shown.Roll.Cause == string(fleet.StopUnapproved) {
			mayAskAgain = false
			batch = w.awaitReinstall(s.server)
		}
		if err != nil || shown.Up != 1 || shown.State != "done" {
			return errors.Join(err, fmt.Errorf("it is %s: %s", shown.State, shown.Text))
		}
		return nil
	})
	w.await(s.pooled.name+" to be erased and free", 3*time.Minute, func() error {
		shown, err := w.nodes[0].api.Machine(w.ctx, s.pooled.id)
		if err != nil || shown.Pool.State != types.MemberFree {
			return errors.Join(err, fmt.Errorf("it is %s: %+v", shown.PhaseText, shown.Pool))
		}
		return nil
	})
}

func (w *world) awaitReinstall(m *machine) (batch types.Batch) {
	w.await("a reinstall to be accepted", 2*time.Minute, func() (err error) {
		w.cancelBatches()
		batch, err = w.tryReinstall(m, w.someRunningMember())
		return err
	})
	return batch
}

// hasUnrecordedInstall reports whether the disk holds an install whose end never reached the cluster. Then the disk
// differs from the plan that was approved in advance, and LPMOS rightly asks again.
func (w *world) hasUnrecordedInstall(m *machine) bool {
	var marker *wire.Marker
	w.locked(func() { marker = m.disk.Marker })
	if marker == nil {
		return false
	}
	task, err := w.nodes[0].api.Task(w.ctx, marker.TaskID)
	w.must("show the last install of "+m.name, err)
	return task.Status != wire.StatusCompleted
}

// awaitAgentOrOS cancels the machine's task, and waits until the cluster knows what it runs. An agent does not find a
// successor at a new address, and a review offers the restart only once that agent counts as lost.
func (w *world) awaitAgentOrOS(m *machine) {
	w.cancelBatches()
	w.tidy(m, w.nodes[0])
	w.await(m.name+" to leave the agent or to count as lost", 5*time.Minute, func() (err error) {
		w.locked(func() {
			if m.inAgent && m.disk.OS != "" {
				err = errNotYet
			}
		})
		if err == nil {
			return nil
		}
		for _, n := range w.nodes {
			shown, err := n.api.Machine(w.ctx, m.id)
			if err != nil || w.now().Sub(shown.ContactAt) < apiview.Silence || time.Since(n.site.changedAt) < apiview.Silence {
				return errors.Join(err, errNotYet)
			}
		}
		return nil
	})
}

func (w *world) checkIsOn(m *machine) error {
	if m.isOn() {
		return nil
	}
	shown, err := w.nodes[0].api.Machine(w.ctx, m.id)
	return errors.Join(err, fmt.Errorf("it shows %+v", shown.Power))
}

func (w *world) cancelBatches() {
	api := w.nodes[0].api
	batches, _ := api.Batches(w.ctx) // the caller's next request reports what is wrong
	for _, b := range batches {
		if b.FinishedAt.IsZero() {
			_, _ = api.CancelBatch(w.ctx, b.ID)
		}
	}
}

func (w *world) checkAllocations() {
	for _, s := range w.sites {
		m := s.pooled
		shown, err := w.nodes[0].api.Machine(w.ctx, m.id)
		w.must("show "+m.name, err)
		if w.now().Add(5*time.Minute).Before(m.heldUntil) && shown.Pool.State != types.MemberHeld {
			w.abort("%s is %s, want it allocated until %s", m.name, shown.Pool.State, w.clock(m.heldUntil))
		}
	}
}

func (w *world) checkOverlapAlert() {
	a, b := w.membersAt(w.sites[0])[0], w.membersAt(w.sites[1])[0]
	w.await("the alert on overlapping subnets to be right", time.Minute, func() error {
		view, err := w.someRunningMember().api.Cluster(w.ctx)
		isRaised := slices.ContainsFunc(view.Alarms, func(alert string) bool {
			return strings.Contains(alert, a.site.boot.String()) && strings.Contains(alert, a.name) && strings.Contains(alert, b.name)
		})
		if err != nil || isRaised != w.layout.sameBootSubnet {
			return errors.Join(err, fmt.Errorf("the alerts are %q", view.Alarms))
		}
		return nil
	})
	w.twinRemoved.Store(false)
}

// checkAudit waits until every node has the same audit log, with all that was done without quorum exactly once.
func (w *world) checkAudit() {
	w.await("the audit log to be complete", time.Minute, func() error {
		var newest string
		for _, n := range w.nodes {
			records, err := n.api.SearchAudit(w.ctx, client.AuditFilter{Kinds: []string{"emergency", "task"}, Limit: 1000})
			if err != nil {
				return err
			}
			if err := errors.Join(w.checkEmergencies(records), w.checkInstalls(records)); err != nil {
				return fmt.Errorf("%s: %w", n, err)
			}
			var hashes []string
			for _, r := range records {
				hashes = append(hashes, r.Hash)
			}
			if n != w.nodes[0] && strings.Join(hashes, "") != newest {
				return fmt.Errorf("%s and %s have different audit logs", n, w.nodes[0])
			}
			newest = strings.Join(hashes, "")
		}
		return nil
	})
}

func (w *world) checkEmergencies(records []audit.Record) error {
	got := map[emergency]int{}
	ids := map[string]bool{}
	for _, r := range records {
		if r.Kind != "emergency.power" {
			continue
		}
		var args struct{ ID string }
		if err := json.Unmarshal(r.Args, &args); err != nil || ids[args.ID] {
			return errors.Join(err, fmt.Errorf("the action %q is recorded twice", args.ID))
		}
		ids[args.ID] = true
		got[emergency{r.Node, r.Machine}]++
	}
	if !maps.Equal(got, w.emergencies) {
		return fmt.Errorf("it has the emergency actions %v, want %v", got, w.emergencies)
	}
	return nil
}

func (w *world) checkInstalls(records []audit.Record) error {
	ends := map[string]int{}
	for _, r := range records {
		if r.Kind == "task.installed" || r.Kind == "task.erased" {
			ends[r.Task]++
		}
		if ends[r.Task] > 1 {
			return fmt.Errorf("the end of task %s is recorded twice", r.Task)
		}
	}
	return nil
}
