package agents

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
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
			s.respond(w, r, wire.ApprovalResponse{Verdict: wire.VerdictReport, Reason: "unknown agent session"})
			return
		}
		s.contacts.touch(m.ID, s.cfg.Now())
		woken := s.waiters.wait(m.ID) // before looking, so that nothing is missed
		if s.accountFor(session) != nil {
			if res, ok := s.orderAccount(r); ok {
				s.respond(w, r, res)
				return
			}
		}
		res, until := s.verdict(mac, session, r)
		res = s.withRecording(res, m, r)
		if res.Verdict == wire.VerdictWait && s.isCutOff(r.Context()) {
			res = s.orderWithoutQuorum(m)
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
	// This reboot may run a staged RAID job, which may have been cancelled on another node.
	if res.Verdict == wire.VerdictReboot && m.BMCJob.HoldsMachine() {
		if s.verify(r.Context()) != nil {
			return elsewhere(), true
		}
		if again, _ := s.verdict(mac, session, r); again.Verdict != wire.VerdictReboot {
			return again, false
		}
	}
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
			s.log.Warn("failed to record that an agent disconnected", "machine", m.Name, "reason", err)
		}
	}
	return res, true
}

// signAgain is the delay before retrying a grant that could not be signed.
const signAgain = 2 * time.Second

// grant is the permission that follows from a task's approval, given now.
func (s *Server) grant(r *http.Request, m *fleet.Machine, t *fleet.Task, c fleet.Cluster) wire.Grant {
	g := wire.Grant{TaskID: t.ID, Generation: t.Generation, Plan: *finding.WordedPlan(t.Plan), PlanHash: t.PlanHash,
		Cluster: c.ID, Epoch: c.Epoch, MachineID: m.ID, InventoryHash: t.Plan.InventoryHash,
		Issued: s.cfg.Now().Unix(), Lifetime: int64(wire.GrantLife / time.Second)}
	g.AgentTime, _ = strconv.ParseInt(r.URL.Query().Get(wire.ParamAgentTime), 10, 64) // 0 if the agent sends none
	if t.Status == wire.StatusInstalling {
		latest, _ := s.cfg.Cluster.Latest(t.ID)
		g.Erased = latest.Disks
	}
	if relayedFor(r) != nil {
		g.HostKey = s.wantsHostKey(t.Plan)
		return g // the new OS could not reach any address to report to
	}
	nodes, ipv4 := s.nodes(r), s.ipv4Nodes(baseURL(r))
	if len(nodes) == 0 {
		nodes = []string{baseURL(r)}
	}
	if m.DualStack { // the machine is then listed with its DHCP address, and not with a temporary one from SLAAC
		nodes = slices.Concat(ipv4, nodes)
	} else {
		nodes = slices.Concat(nodes, ipv4)
	}
	g.PhoneHome = wire.PlainURL(nodes[0]) + "/up/" + t.PhoneToken
	for _, node := range nodes[1:] {
		g.PhoneAlso = append(g.PhoneAlso, wire.PlainURL(node)+"/up/"+t.PhoneToken)
	}
	return g
}

// ipv4Nodes lists the nodes for an OS that has only IPv4, although its agent has reached this node over IPv6.
func (s *Server) ipv4Nodes(own string) []string {
	if s.cfg.IPv4URL == nil {
		return nil
	}
	url := s.cfg.IPv4URL(own)
	if url == "" {
		return nil
	}
	return wire.Nodes([]string{url}, s.cfg.Nodes(url))
}

// wantsHostKey reports whether the new OS is known to present a host key from the agent.
func (s *Server) wantsHostKey(plan *wire.Plan) bool {
	var facts *wire.ImageFacts
	s.cfg.Cluster.View(func(st *fleet.State) { facts = st.FactsOf(plan.Image.Digest) })
	if facts == nil || s.cfg.KeepsHostKey == nil {
		return false
	}
	readsSeed := facts.Config == wire.ConfigCloudInit && !plan.Layout.NoSeed
	return (readsSeed || facts.Config.Ignition()) && s.cfg.KeepsHostKey(plan.FirstBoot.UserData)
}
