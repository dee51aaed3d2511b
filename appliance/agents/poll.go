package agents

import (
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// approval is the long poll of a waiting agent.
func (s *Server) approval(w http.ResponseWriter, r *http.Request) {
	mac, session := r.PathValue("mac"), sessionOf(r)
	deadline := time.NewTimer(s.cfg.PollHold)
	defer deadline.Stop()
	for {
		var m *fleet.Machine
		err := s.lookUp(r.Context(), func(st *fleet.State) bool {
			m = st.MachineBySession(session)
			return m != nil
		})
		if err != nil {
			s.respond(w, r, elsewhere())
			return
		}
		if m == nil || !hasMAC(m, mac) {
			s.respond(w, r, wire.ApprovalResponse{Verdict: wire.VerdictReport, Reason: "the node does not know this boot"})
			return
		}
		s.contacts.touch(m.ID, s.cfg.Now())
		woken := s.waiters.wait(m.ID) // before looking, so that nothing is missed
		res, until := s.verdict(mac, session, r)
		if res.Verdict == wire.VerdictWait && s.isCutOff(r.Context()) {
			res = elsewhere()
		}
		if res.Verdict != wire.VerdictWait || res.Elsewhere {
			res, ok := s.settle(r, m, mac, session, res)
			if !ok {
				continue
			}
			s.respond(w, r, res)
			return
		}
		select {
		case <-woken:
			continue
		case <-time.After(until):
			continue
		case <-deadline.C:
		case <-r.Context().Done():
		}
		s.respond(w, r, res)
		return
	}
}

// respond answers a poll. Unless the answer is an order, it lists the nodes to use.
func (s *Server) respond(w http.ResponseWriter, r *http.Request, res wire.ApprovalResponse) {
	res.Nodes = s.nodes(r)
	answer(w, res)
}

// elsewhere sends an agent on to a node that may know more.
func elsewhere() wire.ApprovalResponse {
	return wire.ApprovalResponse{Verdict: wire.VerdictWait, Reason: cutOff, Elsewhere: true}
}

// settle does what must happen before a verdict is sent. It returns false if the verdict is outdated
// and has to be worked out again.
func (s *Server) settle(r *http.Request, m *fleet.Machine, mac, session string, res wire.ApprovalResponse) (wire.ApprovalResponse, bool) {
	switch {
	case res.Verdict == wire.VerdictInstall:
		// Catch up before granting permission to erase: the task may have been cancelled on another node.
		if s.verify(r.Context()) != nil {
			return elsewhere(), true
		}
		again, _ := s.verdict(mac, session, r)
		return again, again.Verdict == wire.VerdictInstall
	case res.Verdict == wire.VerdictReboot && !m.AgentDone:
		leave := fleet.LeaveAgent{SessionHash: session}
		_, err := s.cfg.Cluster.Propose(r.Context(), leave)
		if notReady(err) {
			err = s.cfg.Cluster.Defer(leave)
		}
		// The machine boots from disk even if this cannot be recorded. The only cost is that a task for it
		// looks ready to start.
		if err != nil {
			s.log.Warn("could not record that an agent has left", "machine", m.Name, "reason", err)
		}
	}
	return res, true
}

// verdict returns what the agent should do now and, if that is to wait, for how long at most.
func (s *Server) verdict(mac, session string, r *http.Request) (wire.ApprovalResponse, time.Duration) {
	var m *fleet.Machine
	var t *fleet.Task
	var boot fleet.BootDecision
	var cluster fleet.Cluster
	s.cfg.Cluster.View(func(st *fleet.State) {
		if m = st.MachineBySession(session); m != nil {
			t, boot = st.Task(m.TaskID), st.BootAt(mac, s.cfg.Now())
		}
		if c := st.Cluster(); c != nil {
			cluster = *c
		}
	})
	const long = time.Hour
	wait := func(format string, args ...any) (wire.ApprovalResponse, time.Duration) {
		return wire.ApprovalResponse{Verdict: wire.VerdictWait, Reason: fmt.Sprintf(format, args...)}, long
	}
	if t != nil && t.Status == wire.StatusInstalling {
		if end, kept := s.cfg.Cluster.DeferredFor(t.ID); kept && end.Generation == t.Generation {
			if end.Error != nil {
				return wait("task %s failed (%s); the other nodes will be updated when they are reachable", t.ID, end.Error.Message)
			}
			return wire.ApprovalResponse{Verdict: wire.VerdictReboot, Reason: "the disk is written; the other nodes will be updated when they are reachable"}, long
		}
	}
	switch {
	case m == nil:
		return wire.ApprovalResponse{Verdict: wire.VerdictReport, Reason: "the node does not know this boot"}, long
	case t != nil && t.Open() && t.InAdvance: // no grant is signed from an old report
		return wire.ApprovalResponse{Verdict: wire.VerdictReport, Reason: "task " + t.ID + " needs a new report"}, long
	case t != nil && (t.Status == wire.StatusApproved || t.Status == wire.StatusInstalling && t.InstallBootID == m.BootID):
		if now := s.cfg.Now(); t.Lapsed(now) {
			return wait("the approval of task %s expired at %s; approve it again at %s", t.ID, t.Approval.ExpiresAt.UTC().Format("15:04 UTC"), s.cfg.Dashboard)
		}
		if err := s.imageReady(r.Context(), t); err != nil {
			res, _ := wait("task %s is approved, but nothing is erased yet: %v", t.ID, err)
			return res, imageAgain
		}
		signed, err := s.cfg.Sign(s.grant(r, m, t, cluster))
		if err != nil {
			s.log.Error("cannot sign a grant", "task", t.ID, "machine", m.Name, "err", err)
			res, _ := wait("task %s is approved, but this node cannot sign the grant for it; see its log", t.ID)
			return res, signAgain
		}
		return wire.ApprovalResponse{Verdict: wire.VerdictInstall, Reason: "approved by " + t.Approval.By, SignedGrant: &signed}, long
	case t != nil && t.Status == wire.StatusNeedsReview:
		return wait("task %s needs review, nothing is written: %s; review it at %s", t.ID, t.Review, s.cfg.Dashboard)
	case t != nil && t.Open() && t.Problem != "":
		return wait("task %s cannot continue: %s", t.ID, t.Problem)
	case t != nil && t.Open():
		return wait("nobody has approved task %s yet; approve it at %s", t.ID, s.cfg.Dashboard)
	case boot.Action == fleet.BootOnce:
		if err := s.profileReady(r.Context(), m.NextBoot); err != nil {
			res, _ := wait("profile %s is approved, but nothing is erased yet: %v", boot.Once.Profile, err)
			return res, imageAgain
		}
		return wire.ApprovalResponse{Verdict: wire.VerdictReboot, Reason: "it will boot profile " + boot.Once.Profile + ", " + boot.Reason}, long
	case m.NextBoot != nil && m.NextBoot.Agent() && boot.Action == fleet.BootAgent,
		m.NextBoot != nil && m.NextBoot.Approval != nil && !m.NextBoot.Ready(s.cfg.Now()) && boot.Action == fleet.BootAgent:
		// The boot was requested, or the erase approved, after the agent's last report.
		return wire.ApprovalResponse{Verdict: wire.VerdictReport, Reason: boot.Reason}, long
	case boot.Action == fleet.BootLocal && t != nil && t.Error != nil:
		// Nothing was written, or it would not boot from disk. Users get as long to retry as they get to
		// create a task.
		left := t.FinishedAt.Add(s.cfg.ReleaseAfter).Sub(s.cfg.Now())
		if left <= 0 {
			return wire.ApprovalResponse{Verdict: wire.VerdictReboot, Reason: boot.Reason}, long
		}
		res, _ := wait("task %s failed (%s); the machine boots its own disk in %s unless it is retried at %s",
			t.ID, t.Error.Message, left.Round(time.Second), s.cfg.Dashboard)
		return res, left
	case boot.Action == fleet.BootLocal && (m.Installed != nil || t != nil):
		return wire.ApprovalResponse{Verdict: wire.VerdictReboot, Reason: boot.Reason}, long
	case boot.Action == fleet.BootLocal:
		left := m.ReportedAt.Add(s.cfg.ReleaseAfter).Sub(s.cfg.Now())
		if left <= 0 {
			return wire.ApprovalResponse{Verdict: wire.VerdictReboot, Reason: "no task was created for this machine"}, long
		}
		res, _ := wait("there is no task for this machine; it boots its own disk in %s unless an image is chosen at %s",
			left.Round(time.Second), s.cfg.Dashboard)
		return res, left
	case t != nil && t.Error != nil:
		return wait("task %s failed (%s); retry it at %s", t.ID, t.Error.Message, s.cfg.Dashboard)
	case t != nil:
		return wait("task %s was %s; retry it at %s", t.ID, t.Status, s.cfg.Dashboard)
	}
	return wait("there is no task for this machine; choose an image for it at %s", s.cfg.Dashboard)
}

// signAgain is the delay before retrying a grant that could not be signed.
const signAgain = 2 * time.Second

// grant is the permission that follows from a task's approval, given now.
func (s *Server) grant(r *http.Request, m *fleet.Machine, t *fleet.Task, c fleet.Cluster) wire.Grant {
	g := wire.Grant{TaskID: t.ID, Generation: t.Generation, Plan: *t.Plan, PlanHash: t.PlanHash,
		Cluster: c.ID, Epoch: c.Epoch, MachineID: m.ID, InventoryHash: t.Plan.InventoryHash,
		Issued: s.cfg.Now().Unix(), Lifetime: int64(wire.GrantLife / time.Second),
		PhoneHome: wire.PlainURL(baseURL(r)) + "/up/" + t.PhoneToken}
	for i, node := range s.nodes(r) {
		if i > 0 {
			g.PhoneAlso = append(g.PhoneAlso, wire.PlainURL(node)+"/up/"+t.PhoneToken)
		}
	}
	return g
}
