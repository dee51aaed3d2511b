package agents

import (
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// untilWoken is the wait for something that only a change of the state brings.
const untilWoken = time.Hour

// order is what an agent should do now and, if that is to wait, for how long at most.
type order struct {
	wire.ApprovalResponse
	within time.Duration
}

func orderTo(verdict wire.Verdict, reason string) order {
	return order{wire.ApprovalResponse{Verdict: verdict, Reason: reason}, untilWoken}
}

func waitFor(within time.Duration, format string, args ...any) order {
	return order{wire.ApprovalResponse{Verdict: wire.VerdictWait, Reason: fmt.Sprintf(format, args...)}, within}
}

// verdict answers an agent: a RAID job or an open task decides, then a one-time boot, and otherwise it is idle.
func (s *Server) verdict(mac, session string, r *http.Request) (wire.ApprovalResponse, time.Duration) {
	var m *fleet.Machine
	var t *fleet.Task
	var boot fleet.BootDecision
	var cluster fleet.Cluster
	var isRequested bool
	s.cfg.Cluster.View(func(st *fleet.State) {
		m = st.MachineBySession(session)
		if m != nil {
			t, boot = st.Task(m.TaskID), st.BootAt(mac, s.cfg.Now())
			isRequested = st.IsAgentRequested(m, s.cfg.Now())
		}
		if c := st.Cluster(); c != nil {
			cluster = *c
		}
	})
	var o order
	switch {
	case m == nil:
		o = orderTo(wire.VerdictReport, "unknown agent session")
	case m.LeavesForRAID():
		o = orderTo(wire.VerdictReboot, "the RAID change needs a reboot")
	case m.BMCJob.HoldsMachine():
		o = waitFor(untilWoken, "a RAID volume is being changed; follow it at %s", s.dashboardURL())
	case boot.Expired && t != nil && t.Undecided() && !t.InAdvance:
		o = s.orderAfterExpiry(m, t, boot)
	case boot.Action == fleet.BootOnce:
		o = s.orderForProfile(r, m, boot)
	case t != nil && t.Open():
		o = s.orderForTask(r, m, t, cluster)
	case boot.Action == fleet.BootEveryTime:
		o = orderTo(wire.VerdictReboot, "the machine uses boot profile "+boot.Every.Profile+" on every boot, "+boot.Reason)
	case boot.Action == fleet.BootAgent && s.needsNewReport(m.NextBoot):
		o = orderTo(wire.VerdictReport, boot.Reason)
	case boot.Action == fleet.BootLocal:
		o = s.orderToLeave(m, t, boot, isRequested)
	default:
		o = s.orderToStay(t)
	}
	if m != nil {
		o = s.withCheck(o, m, t)
	}
	return o.ApprovalResponse, o.within
}

func (s *Server) orderForTask(r *http.Request, m *fleet.Machine, t *fleet.Task, cluster fleet.Cluster) order {
	installing := t.Status == wire.StatusInstalling
	if installing {
		if end, kept := s.cfg.Cluster.DeferredFor(t.ID); kept && end.Generation == t.Generation {
			return orderForDeferredEnd(t, end.Error)
		}
	}
	continues := installing && t.InstallBootID == m.BootID
	switch {
	case t.InstallerRuns():
		return waitFor(untilWoken, "task %s has already started its installer; cancel and retry it at %s", t.ID, s.dashboardURL())
	case t.InAdvance || t.Restored: // no grant is signed from an old report
		return orderTo(wire.VerdictReport, "task "+t.ID+" requires a fresh inventory")
	case t.Status == wire.StatusApproved && t.WaitsForTurn:
		return waitFor(untilWoken, "task %s is approved and queued in batch %s", t.ID, t.BatchID)
	case t.Status == wire.StatusApproved || continues:
		return s.orderToInstall(r, m, t, cluster)
	case t.Status == wire.StatusNeedsReview:
		return waitFor(untilWoken, "task %s needs review before anything is written: %s; review it at %s", t.ID, t.Review, s.dashboardURL())
	case t.Problem != "":
		return waitFor(untilWoken, "task %s cannot continue: %s", t.ID, t.Problem)
	}
	return waitFor(untilWoken, "task %s is waiting for approval; approve it at %s", t.ID, s.dashboardURL())
}

// orderAfterExpiry gives people time to approve the task again, and then lets the machine boot its OS.
func (s *Server) orderAfterExpiry(m *fleet.Machine, t *fleet.Task, boot fleet.BootDecision) order {
	left := s.cfg.ReleaseAfter - min(s.cfg.Now().Sub(t.ExpiredAt), s.cfg.Now().Sub(m.ReportedAt))
	if left <= 0 {
		return orderTo(wire.VerdictReboot, boot.Reason)
	}
	return waitFor(left, "%s; booting from the local disk in %s unless you approve it again at %s",
		boot.Reason, left.Round(time.Second), s.dashboardURL())
}

// orderForDeferredEnd is for an install whose end this node could not record yet.
func orderForDeferredEnd(t *fleet.Task, failure *wire.TaskError) order {
	if failure != nil {
		return waitFor(untilWoken, "task %s failed (%s); the other nodes will be updated when they are reachable", t.ID, failure.Message)
	}
	if t.Spec.OnlyErases() {
		return waitFor(untilWoken, "the disks were erased; the other nodes will be updated when they are reachable")
	}
	return orderTo(wire.VerdictReboot, "the image was written; the other nodes will be updated when they are reachable")
}

func (s *Server) orderToInstall(r *http.Request, m *fleet.Machine, t *fleet.Task, cluster fleet.Cluster) order {
	if t.Lapsed(s.cfg.Now()) {
		return waitFor(untilWoken, "the approval of task %s expired at %s; approve it again at %s", t.ID, t.Approval.ExpiresAt.UTC().Format("15:04 UTC"), s.dashboardURL())
	}
	if err := s.imageReady(r.Context(), t); err != nil {
		return waitFor(imageAgain, "task %s is approved but cannot start yet (nothing was erased): %v", t.ID, err)
	}
	if t.Spec.Profile != "" {
		return orderTo(wire.VerdictReport, "verifying the disks before profile "+t.Spec.Profile+" is allowed to erase them")
	}
	signed, err := s.cfg.Sign(s.grant(r, m, t, cluster))
	if err != nil {
		s.log.Error("failed to sign an install grant", "task", t.ID, "machine", m.Name, "err", err)
		return waitFor(signAgain, "task %s is approved, but this node cannot sign the install grant; check the node's log", t.ID)
	}
	o := orderTo(wire.VerdictInstall, "approved by "+t.Approval.By)
	o.SignedGrant = &signed
	return o
}

func (s *Server) orderForProfile(r *http.Request, m *fleet.Machine, boot fleet.BootDecision) order {
	if err := s.profileReady(r.Context(), m, boot.Once); err != nil {
		return waitFor(imageAgain, "boot profile %s is approved but cannot start yet (nothing was erased): %v", boot.Once.Profile, err)
	}
	return orderTo(wire.VerdictReboot, "the next boot uses boot profile "+boot.Once.Profile+", "+boot.Reason)
}

// needsNewReport reports whether a one-time boot, which may be nil, was requested or approved after the
// agent's last report.
func (s *Server) needsNewReport(n *fleet.NextBoot) bool {
	if n == nil {
		return false
	}
	return n.Agent() || (n.Approval != nil && !n.Ready(s.cfg.Now()))
}

// orderToLeave sends a machine to its own disk. After a failure that wrote nothing, people get as long to
// retry as they get to create a task for a machine that they have asked for. isRequested is State.IsAgentRequested.
func (s *Server) orderToLeave(m *fleet.Machine, t *fleet.Task, boot fleet.BootDecision, isRequested bool) order {
	if t != nil && t.Error != nil {
		left := t.FinishedAt.Add(s.cfg.ReleaseAfter).Sub(s.cfg.Now())
		if left > 0 {
			return waitFor(left, "task %s failed (%s); booting from the local disk in %s unless you retry the task at %s",
				t.ID, t.Error.Message, left.Round(time.Second), s.dashboardURL())
		}
	}
	hasJustCome := (m.CameByHand() || isRequested) && (t == nil || t.FinishedAt.Before(m.ReportedAt))
	if (t != nil || m.Installed != nil) && !hasJustCome {
		return orderTo(wire.VerdictReboot, boot.Reason)
	}
	left := m.ReportedAt.Add(s.cfg.ReleaseAfter).Sub(s.cfg.Now())
	if !m.UnaskedSince.IsZero() {
		left = min(left, m.UnaskedSince.Add(s.cfg.ReleaseUnasked).Sub(s.cfg.Now()))
	}
	if left <= 0 {
		return orderTo(wire.VerdictReboot, "no task was created for this machine")
	}
	return waitFor(left, "this machine has no task; booting from the local disk in %s unless you choose an image at %s", left.Round(time.Second), s.dashboardURL())
}

// orderToStay is for a machine that has nothing to boot. t is its last task, or nil.
func (s *Server) orderToStay(t *fleet.Task) order {
	switch {
	case t == nil:
		return waitFor(untilWoken, "this machine has no task; choose an image to install at %s", s.dashboardURL())
	case t.Spec.OnlyErases() && t.Status == wire.StatusCompleted:
		return waitFor(untilWoken, "task %s erased the disks; power off the machine, or choose an image to install at %s", t.ID, s.dashboardURL())
	case t.Error != nil:
		return waitFor(untilWoken, "task %s failed (%s); retry it at %s", t.ID, t.Error.Message, s.dashboardURL())
	}
	return waitFor(untilWoken, "task %s was %s; retry it at %s", t.ID, t.Status, s.dashboardURL())
}
