package agents

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A node without quorum cannot record a report, and the agent repeats it for as long as the outage lasts. So the node
// keeps such agents in memory, and sends a server with an OS back to its disk after a while, as it does with quorum.
// Every released agent reboots when its report is answered with 401.

const (
	maxWaiting      = 4096
	maxWaitingBytes = 16 << 20 // of the reports whose inventories are kept
	// waitingSilence is how long an agent stays listed after its last attempt. It tries all of its nodes within a minute.
	waitingSilence = 90 * time.Second
	// rebootTime is how long a large server may take to netboot again after its release.
	rebootTime = 30 * time.Minute
)

// WaitingAgent is a netbooted agent whose report this node cannot record.
type WaitingAgent struct {
	MAC, IP     string
	BootMAC     string // the MAC that its firmware netboots with
	MachineID   string // empty for an unknown machine
	PairingCode string
	Inventory   *wire.Inventory // nil if too many agents wait
	Since       time.Time
	HeardAt     time.Time
	ReleaseAt   time.Time // when it goes back to its own disk; zero if it stays in the agent
}

// waitingAgent is a WaitingAgent with what only the server needs.
type waitingAgent struct {
	WaitingAgent
	session    string
	claim      string // the id of its claim code, if that was still valid at the first attempt
	bytes      int    // that its inventory counts for
	restartWhy string // set by Restart
	rebooted   bool   // it has been told to
}

func (a *waitingAgent) isListed(now time.Time) bool {
	return !a.rebooted && now.Sub(a.HeardAt) < waitingSilence
}

func (a *waitingAgent) isDue(now time.Time) bool {
	return !a.ReleaseAt.IsZero() && !now.Before(a.ReleaseAt)
}

// waitingAgents holds the agents by BootMAC. They stay after their release, so that they do not netboot the agent again.
type waitingAgents struct {
	mu      sync.Mutex
	byMAC   map[string]*waitingAgent
	bytes   int
	sweptAt time.Time
}

// sweep frees the inventories of agents that have gone, and their places if those are needed. w.mu is held.
func (w *waitingAgents) sweep(now time.Time) {
	if now.Sub(w.sweptAt).Abs() < time.Second {
		return
	}
	w.sweptAt = now
	isFull := len(w.byMAC) >= maxWaiting
	maps.DeleteFunc(w.byMAC, func(_ string, a *waitingAgent) bool {
		if a.isListed(now) {
			return false
		}
		w.dropInventory(a)
		mayReturn := !a.ReleaseAt.IsZero() && now.Sub(a.HeardAt) <= rebootTime
		return isFull && !mayReturn
	})
}

func (w *waitingAgents) dropInventory(a *waitingAgent) {
	w.bytes -= a.bytes
	a.Inventory, a.bytes = nil, 0
}

// forget drops an agent whose report has been recorded.
func (w *waitingAgents) forget(mac string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if a := w.byMAC[mac]; a != nil {
		w.dropInventory(a)
		delete(w.byMAC, mac)
	}
}

// presentedInTime reports whether the session has waited here since its claim code was valid.
func (w *waitingAgents) presentedInTime(session string, c Claim) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := w.byMAC[c.MAC]
	return a != nil && !a.rebooted && a.session == session && a.claim != "" && a.claim == c.ID
}

// unrecorded is a report that could not be recorded.
type unrecorded struct {
	session, mac, ip string
	claim            Claim // zero if the session is on record
	inventory        wire.Inventory
}

// keepWaiting keeps in memory a report that the cluster could not record. It returns a refusal if the agent must reboot now.
func (s *Server) keepWaiting(r unrecorded) error {
	bootMAC := s.bootMACOf(r)
	if bootMAC == "" {
		return nil
	}
	encoded, err := json.Marshal(r.inventory) // for its size
	if err != nil {
		return err
	}
	now, connected := s.cfg.Now(), s.cfg.Cluster.Status().Quorum
	m, mayLeave := s.mayLeave(bootMAC, r.ip, connected)
	wait := s.waitWithoutQuorum(m, bootMAC)

	w := &s.waiting
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sweep(now)
	a := w.byMAC[bootMAC]
	if a == nil && len(w.byMAC) >= maxWaiting {
		return nil
	}
	if a != nil {
		w.dropInventory(a)
	}
	if a == nil || a.session != r.session {
		a = &waitingAgent{session: r.session}
		a.BootMAC, a.PairingCode, a.Since = bootMAC, wire.PairingCode(r.session), now
		if !now.After(r.claim.Expires) {
			a.claim = r.claim.ID
		}
		w.byMAC[bootMAC] = a
		s.log.Info("cannot save a machine's inventory yet; its agent is waiting", "mac", bootMAC, "ip", r.ip)
	}
	a.MAC, a.IP, a.MachineID, a.HeardAt = r.mac, r.ip, cmp.Or(m, &fleet.Machine{}).ID, now
	a.ReleaseAt = time.Time{}
	if mayLeave && !planner.IsKnownBlank(&planning.Machine{Inventory: &r.inventory}) {
		a.ReleaseAt = a.Since.Add(wait)
	}
	if a.restartWhy != "" || a.isDue(now) {
		a.rebooted = true
		return rebootError(cmp.Or(a.restartWhy, releasedWhy))
	}
	if w.bytes+len(encoded) <= maxWaitingBytes {
		a.Inventory, a.bytes = &r.inventory, len(encoded)
		w.bytes += a.bytes
	}
	return nil
}

// waitWithoutQuorum is how long a machine that may leave stays in the agent. m is nil if it is unknown.
func (s *Server) waitWithoutQuorum(m *fleet.Machine, mac string) time.Duration {
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.TaskForMAC(mac) })
	if t != nil || (m != nil && (m.Expected() || m.NextBoot != nil)) {
		return s.cfg.ReleaseAfter
	}
	return s.cfg.ReleaseUnasked
}

const releasedWhy = "this node cannot save the inventory and no install can start, so the machine will boot from its local disk"

// bootMACOf returns the MAC that an agent has proved to be its own, or "" if it has not, or was not netbooted.
func (s *Server) bootMACOf(r unrecorded) string {
	if r.claim.MAC != "" {
		return r.claim.MAC
	}
	var m *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { m = st.MachineBySession(r.session) })
	if m == nil || m.CameByHand() || !hasMAC(m, r.mac) {
		return ""
	}
	return r.mac
}

// mayLeave reports whether nothing in the state needs the machine with this MAC in the agent. m is nil if it is unknown.
func (s *Server) mayLeave(mac, ip string, connected bool) (m *fleet.Machine, may bool) {
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { m, t = st.MachineByMAC(mac), st.TaskForMAC(mac) })
	// A request for a new hardware report is not worth keeping a server down through an outage.
	bootRequested := m != nil && m.NextBoot != nil && (connected || m.NextBoot.Erases)
	if bootRequested || (m != nil && m.Unfinished) {
		return m, false
	}
	return m, t == nil || t.WaitsForTurn || (s.cfg.CanWait != nil && s.cfg.CanWait(m, t, ip))
}

// orderWithoutQuorum has an agent whose task can wait report again, which puts it among the waiting agents.
func (s *Server) orderWithoutQuorum(m *fleet.Machine) wire.ApprovalResponse {
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.OpenTask(m) })
	if t != nil && s.cfg.CanWait != nil && s.cfg.CanWait(m, t, m.AgentIP) {
		return wire.ApprovalResponse{Verdict: wire.VerdictReport, Reason: cutOff}
	}
	return elsewhere()
}

// Unrecorded returns the last agent with this boot MAC whose report could not be recorded, and what became of it.
func (s *Server) Unrecorded(mac string) (_ WaitingAgent, waits, rebooted bool) {
	s.waiting.mu.Lock()
	defer s.waiting.mu.Unlock()
	a := cmp.Or(s.waiting.byMAC[mac], &waitingAgent{})
	return a.WaitingAgent, a.isListed(s.cfg.Now()), a.rebooted
}

// Waiting lists the agents whose reports this node cannot record, oldest first.
func (s *Server) Waiting() []WaitingAgent {
	now := s.cfg.Now()
	s.waiting.mu.Lock()
	defer s.waiting.mu.Unlock()
	s.waiting.sweep(now)
	var all []WaitingAgent
	for _, a := range s.waiting.byMAC {
		if a.isListed(now) {
			all = append(all, a.WaitingAgent)
		}
	}
	slices.SortFunc(all, func(a, b WaitingAgent) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.BootMAC, b.BootMAC))
	})
	return all
}

// Restart makes a waiting agent reboot at its next attempt, and print the reason. It reports whether one has that MAC.
func (s *Server) Restart(mac, reason string) bool {
	now := s.cfg.Now()
	s.waiting.mu.Lock()
	defer s.waiting.mu.Unlock()
	for _, a := range s.waiting.byMAC {
		if a.isListed(now) && (a.BootMAC == mac || a.MAC == mac) {
			a.restartWhy = cmp.Or(reason, "a reboot was requested")
			return true
		}
	}
	return false
}

// Released reports whether a machine that would netboot the agent has to boot its own disk instead. That lasts until
// the end of the outage, or until it has had time to reboot if that is later.
//
// It depends on the time and not on who sent the agent away, since another node on the network may have done that.
func (s *Server) Released(mac string) bool {
	now := s.cfg.Now()
	var a waitingAgent
	s.waiting.mu.Lock()
	if found := s.waiting.byMAC[mac]; found != nil {
		a = *found
	}
	s.waiting.mu.Unlock()
	if !a.isDue(now) {
		return false
	}
	connected := s.cfg.Cluster.Status().Quorum
	m, may := s.mayLeave(mac, a.IP, connected)
	recordedElsewhere := m != nil && m.ReportedAt.After(a.HeardAt)
	if recordedElsewhere || (connected && now.Sub(a.HeardAt) > rebootTime) {
		s.waiting.forget(mac)
		return false
	}
	return may
}

// rebootError is a refusal that makes an agent reboot.
type rebootError string

func (e rebootError) Error() string { return string(e) }
func (e rebootError) Unwrap() error { return errNotAccepted }
