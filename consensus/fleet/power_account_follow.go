package fleet

import "github.com/lpmos/lpmos/consensus/fleet/audit"

// followBMCAccounts updates the requests of the machines that a command has touched.
func (s *State) followBMCAccounts(c Command, events []Event) {
	for _, e := range events {
		if m := s.machines[e.MachineID]; m != nil && m.BMCAccount != nil && e.Machine != nil {
			s.followBMCAccount(*m, c)
		}
	}
}

func (s *State) followBMCAccount(m Machine, c Command) {
	if !m.BMCAccount.IsOpen() {
		return
	}
	if why, ends := whyAccountEnds(&m, c); ends {
		s.failAccount(c, &m, CauseEnded, why)
		return
	}
	if m.BMCAccount.Status == AccountWaiting && m.RunsAgent() {
		m.giveAccountToAgent(c.At)
		s.putMachine(&m, EventMachine)
	}
}

// whyAccountEnds finds what has outdated an open request.
func whyAccountEnds(m *Machine, c Command) (why audit.Phrase, ends bool) {
	a := m.BMCAccount
	agentIsGone := a.Session != m.SessionHash || m.AgentDone
	switch {
	case m.IDConflict != "":
		return audit.Phrase{Kind: "ids_in_conflict"}, true
	case m.Doubled.Equal(c.At):
		return audit.Phrase{Kind: "second_agent"}, true
	case !m.allowsBMCAt(a.Address):
		return audit.Phrase{Kind: "account_replaced"}, true
	case a.Status == AccountCreating && agentIsGone:
		return audit.Phrase{Kind: "account_agent_gone"}, true
	case a.Status == AccountWaiting && !c.At.Before(a.Expires):
		return audit.Phrase{Kind: "account_expired"}, true
	}
	return audit.Phrase{}, false
}

// setAccountAside follows an admin who gives the BMC of m, which is a copy, a login or an address by hand.
func (s *State) setAccountAside(c Command, m *Machine) {
	a := m.BMCAccount
	wasCreated := a != nil && a.Status == AccountCreated
	if s.level >= LevelOutages && wasCreated && m.holdsBMCPassword(a.Password) {
		return // it is the record that nobody else knows this password
	}
	if !a.IsOpen() {
		m.BMCAccount = nil
		return
	}
	ended := *m
	s.failAccount(c, &ended, CauseEnded, audit.Phrase{Kind: "account_replaced"})
	*m = ended
}

// dropBMCAccounts ends the open requests after a restore: what they asked for may have been done or withdrawn since.
func (s *State) dropBMCAccounts(c Command) {
	for _, old := range s.Machines() {
		if old.BMCAccount.IsOpen() {
			m := *old
			s.failAccount(c, &m, CauseEnded, audit.Phrase{Kind: "account_restored"})
		}
	}
}
