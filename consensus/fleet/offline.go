package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// OfflineKind is the kind of an OfflineAction. The values are stored.
type OfflineKind string

// The kinds.
const (
	OfflineSignIn  OfflineKind = "sign_in"
	OfflinePower   OfflineKind = "power"
	OfflineConsole OfflineKind = "console"
	OfflineRescue  OfflineKind = "rescue"
	// OfflineRecoveryKey is a read of recovery keys, which exist only from LevelVerified on.
	OfflineRecoveryKey OfflineKind = "recovery_key"
)

// OfflineOutcome is how an OfflineAction has ended. The values are stored.
type OfflineOutcome string

// The outcomes.
const (
	OfflineDone      OfflineOutcome = "done"
	OfflineFailed    OfflineOutcome = "failed"
	OfflineCancelled OfflineOutcome = "cancelled"
	OfflineUnknown   OfflineOutcome = "unknown" // the node stopped while the action was running
)

// OfflineAction is an action that a user took on a node that had no quorum.
type OfflineAction struct {
	ID string `json:"id"`
	// Seq orders the actions of one node by their end. It is 0 while the action is running.
	Seq  uint64      `json:"seq,omitempty"`
	Kind OfflineKind `json:"kind"`
	At   time.Time   `json:"at"`
	By   string      `json:"by"`
	From string      `json:"from,omitempty"`

	MachineID string `json:"machine_id,omitempty"`
	// MachineName is for the audit log, in case the machine has been forgotten meanwhile.
	MachineName string `json:"machine_name,omitempty"`
	// Action is the power action. For a rescue boot, it is empty if the power was left alone.
	Action  string `json:"action,omitempty"`
	Hard    bool   `json:"hard,omitempty"`
	Netboot bool   `json:"netboot,omitempty"`
	ByLink  bool   `json:"by_link,omitempty"` // a sign-in used a login link

	Outcome OfflineOutcome `json:"outcome,omitempty"`
	Problem string         `json:"problem,omitempty"`
	State   string         `json:"state,omitempty"` // of the power at EndedAt, if it is known
	EndedAt time.Time      `json:"ended_at,omitzero"`
}

// TakesOver reports whether the action may have changed what the machine runs.
func (a OfflineAction) TakesOver() bool {
	return a.Kind == OfflineRescue || a.Action == PowerOn || a.Action == PowerOff || a.Action == PowerCycle
}

// RecordOfflineActions puts a node's actions into the audit log, in the order of their Seq. It skips those that
// are recorded already, so it may be repeated at any later time. It switches no machine.
type RecordOfflineActions struct {
	NodeID  string
	Actions []OfflineAction
}

// OfflineMark is the Seq of a node's last recorded action. Command IDs are forgotten too soon to serve for that.
type OfflineMark struct {
	NodeID string `json:"node_id"`
	Seq    uint64 `json:"seq"`
}

// LastOfflineSeq returns the Seq of the node's last recorded action, or 0.
func (s *State) LastOfflineSeq(nodeID string) uint64 {
	if mark := s.offlineMarks[nodeID]; mark != nil {
		return mark.Seq
	}
	return 0
}

func (b RecordOfflineActions) apply(s *State, c Command) (any, error) {
	if b.NodeID == "" {
		return nil, invalid("node_id", "offline actions require a node ID")
	}
	for _, a := range b.Actions {
		if a.Seq <= s.LastOfflineSeq(b.NodeID) {
			continue
		}
		s.offlineMarks[b.NodeID] = &OfflineMark{NodeID: b.NodeID, Seq: a.Seq}
		// The node's clock may have been ahead, with no other node to notice.
		a.At = notAfter(a.At, c.At)
		a.EndedAt = notAfter(a.EndedAt, c.At)
		s.auditOfflineAction(b.NodeID, a)
		if m := s.machines[a.MachineID]; m != nil && (a.Kind == OfflinePower || a.Kind == OfflineRescue) {
			s.catchUpWith(b.NodeID, a, m, c)
		}
	}
	return nil, nil
}

func notAfter(t, limit time.Time) time.Time {
	if t.After(limit) {
		return limit
	}
	return t
}

// auditOfflineAction records the action with its own time and actor.
func (s *State) auditOfflineAction(nodeID string, a OfflineAction) {
	then := Command{At: a.At, Actor: a.By, From: a.From}
	r := audit.Record{Node: nodeID, Machine: a.MachineID, Result: string(a.Outcome)}
	fact := a.fact(s.nodeName(nodeID))
	switch m := s.machines[a.MachineID]; {
	case a.Kind == OfflineSignIn:
		r.User = a.By
	case m != nil:
		r.Serial = m.IDs.Serial
		fact = fact.With("machine", m.Name)
	default:
		fact = fact.With("machine", a.MachineName)
	}
	s.record(then, r, fact.With("id", a.ID))
}

func (a OfflineAction) fact(node string) audit.Fact {
	outcome := string(a.Outcome)
	switch a.Kind {
	case OfflineSignIn:
		return audit.Fact{Kind: "session.offline_signed_in", Args: audit.Args{"node": node, "user": a.By, "link": a.ByLink}}
	case OfflineConsole:
		return audit.Fact{Kind: "emergency.console", Args: audit.Args{"node": node}}
	case OfflineRecoveryKey:
		return audit.Fact{Kind: "emergency.recovery_key", Args: audit.Args{"node": node}}
	case OfflineRescue:
		return audit.Fact{Kind: "emergency.rescue", Args: audit.Args{"node": node, "restart": a.Action == PowerCycle,
			"outcome": outcome, "problem": a.Problem}}
	}
	return audit.Fact{Kind: "emergency.power", Args: audit.Args{"node": node, "action": a.Action, "hard": a.Hard,
		"netboot": a.Netboot, "outcome": outcome, "problem": a.Problem}}
}

// catchUpWith brings a machine's record up to date with what was done to it.
func (s *State) catchUpWith(nodeID string, a OfflineAction, old *Machine, c Command) {
	done := a.Outcome == OfflineDone
	if a.Kind == OfflineRescue && done {
		s.noteUse(old, nil, Caveat{Kind: CaveatBooted, At: a.EndedAt, Profile: string(ProfileRescue)})
		if n := old.NextBoot; n != nil && n.Profile == string(ProfileRescue) { // it would boot a second time
			old = s.dropBoot(old, c, a.By, audit.Fact{Kind: "boot.cancelled", Args: audit.Args{"profile": n.Profile}})
		}
	}
	m := *old
	p := &m.Power
	if a.TakesOver() {
		p.log(a.At, s.word(a.fact(s.nodeName(nodeID)).With("by", a.By)))
		s.dropOutdatedRequest(&m, a, c)
	}
	if done && (a.Action == PowerIdentify || a.Action == PowerIdentifyOff) {
		p.Light = a.Action == PowerIdentify
	}
	// The leader may have reached the BMC in the meantime. If it has tried and failed, the state is empty.
	if a.State != "" && m.HasBMC() && (p.State == "" || p.CheckedAt.Before(a.EndedAt)) {
		p.State = a.State
		p.CheckedAt = a.EndedAt
		m.noteReading(c.At)
	}
	if s.level >= LevelOutages && done && a.Action == PowerOff {
		m.Monitoring.setDown(DownOrdered, c.At)
	}
	if done && a.TakesOver() && a.Action != PowerOn && m.RunsAgent() && m.ReportedAt.Before(a.At) {
		m.AgentDone = true
	}
	// That reading may be a week old, so the leader takes another. A request would hide a failure or repeat a bad login.
	if m.HasBMC() && p.Request == nil && p.Failed() == nil && !p.Problem.Is(ProblemPassword) {
		p.setRequest(&PowerRequest{Action: PowerStatus, Step: PowerCheck, Expires: c.At.Add(powerRequestLife)})
	}
	s.putMachine(&m, EventMachine)
}

// dropOutdatedRequest ends whatever the cluster was about to do with the machine's power. Whoever asked for that
// did not know of the action, and the person at the site does not expect it.
func (s *State) dropOutdatedRequest(m *Machine, a OfflineAction, c Command) {
	p := &m.Power
	if p.Request.isSwitching() {
		s.failPower(m, PowerProblem{Kind: ProblemRefused,
			Text: "the request was cancelled because emergency access was used on this machine",
			Hint: "Check lpmos audit --kind emergency, and repeat the request if you still need it."}, true, c)
	}
	if n := s.needOf(m); n.exists() {
		p.serve(n)
	}
	if a.Outcome == OfflineFailed {
		return
	}
	p.Shutdown = NoShutdown // or it would be powered on again, to finish an earlier restart
	if m.FastBoot().AwaitsFirmware() {
		m.noteLeft(a.EndedAt)
	}
}
