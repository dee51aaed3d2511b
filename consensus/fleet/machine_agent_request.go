package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// A known machine with an OS boots its own disk. A client that approves machines as they arrive can have it boot the
// agent instead. The request approves nothing and reboots nothing. It lapses unless the client keeps renewing it, so
// it cannot outlive a client that was killed.

// AgentRequestLife is how long a request lasts after its last renewal.
const AgentRequestLife = 40 * time.Second

// AgentRequest sends a machine to the agent when it next netboots.
type AgentRequest struct {
	By        string    `json:"by"`
	RenewedAt time.Time `json:"renewed_at"`
	// Spent is set when the agent sends the machine back to its disk. Renewals keep it, or the machine would loop.
	Spent bool `json:"spent,omitempty"`
}

// IsLive reports whether the request, which may be nil, has not lapsed.
func (r *AgentRequest) IsLive(at time.Time) bool {
	return r != nil && at.Sub(r.RenewedAt).Abs() < AgentRequestLife
}

// RequestAgent makes or renews the AgentRequest of each machine that may have one, or withdraws the requests.
type RequestAgent struct {
	MachineIDs []string
	Withdraw   bool `json:",omitempty"`
}

func (b RequestAgent) apply(s *State, c Command) (any, error) {
	for _, id := range b.MachineIDs {
		old := s.machines[id]
		if old == nil {
			continue
		}
		m := *old
		switch {
		case b.Withdraw && old.AgentRequest != nil:
			m.AgentRequest = nil
		case !b.Withdraw && s.CheckAgentRequest(old) == nil:
			isSpent := old.AgentRequest.IsLive(c.At) && old.AgentRequest.Spent
			m.AgentRequest = &AgentRequest{By: c.Actor, RenewedAt: c.At, Spent: isSpent}
		default:
			continue
		}
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}

// spendAgentRequest is for the copy of a machine that is leaving the agent.
func (m *Machine) spendAgentRequest() {
	if m.AgentRequest == nil {
		return
	}
	spent := *m.AgentRequest
	spent.Spent = true
	m.AgentRequest = &spent
}

// CheckUnclaimed refuses a machine whose record says that it is in use, so that only its name may select it.
func (m *Machine) CheckUnclaimed() error {
	switch {
	case m.Membership != nil:
		return refuse(Conflict, "machine %s is in pool %s; to use it, specify it by name", m.Name, m.Membership.Pool)
	case m.BootsBy == bootsByDisk:
		return refuse(Conflict, "machine %s is adopted; to use it, specify it by name", m.Name)
	case m.EveryBoot != nil:
		return refuse(Conflict, "machine %s boots profile %s every time; to use it, specify it by name", m.Name, m.EveryBoot.Profile)
	}
	return nil
}

// hasOSFromLPMOS reports whether a task or a profile has installed the machine. WrittenBy outlasts a later boot of
// another profile, and LastBoot outlasts a rescan.
func (m *Machine) hasOSFromLPMOS() bool {
	return m.Installed != nil || m.WrittenBy != "" || (m.LastBoot != nil && m.LastBoot.Erases)
}

// CheckAgentRequest says why a machine must not be kept from its disk by an AgentRequest.
func (s *State) CheckAgentRequest(m *Machine) error {
	if err := m.CheckUnclaimed(); err != nil {
		return err
	}
	switch {
	case m.hasOSFromLPMOS():
		return refuse(Conflict, "machine %s is installed; to use it, specify it by name", m.Name)
	case s.OpenTask(m) != nil:
		return refuse(Conflict, "machine %s has an open task", m.Name)
	case m.IDConflict != "":
		return m.CheckIdentity()
	case m.Netboots >= maxNetboots:
		return refuse(Conflict, "machine %s network booted %d times, but the agent never reported; to try again, run lpmos machine resolve %[1]s",
			m.Name, maxNetboots)
	}
	return s.erasable(m, "approved for")
}

// IsAgentRequested reports whether an AgentRequest applies to the machine now.
func (s *State) IsAgentRequested(m *Machine, now time.Time) bool {
	return m.AgentRequest.IsLive(now) && !m.AgentRequest.Spent && s.CheckAgentRequest(m) == nil
}

// NetbootAt is the answer to a machine's firmware. It is BootAt, except that an AgentRequest comes before the local
// disk. BootAt still decides when an idle agent leaves, so a request keeps no machine from its OS for long.
func (s *State) NetbootAt(mac string, now time.Time) BootDecision {
	d := s.BootAt(mac, now)
	m := s.machines[d.MachineID]
	if d.Action == BootLocal && m != nil && s.IsAgentRequested(m, now) {
		d.Action = BootAgent
		d.Reason = plain.Who(m.AgentRequest.By) + " is waiting to review this machine (disks are not modified)"
	}
	return d
}
