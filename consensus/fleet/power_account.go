package fleet

import (
	"net/netip"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// BMCAccount is the last request that a machine's agent create an account on its BMC. The password is in the
// log before any agent is given it, and stays here after a failure, since the BMC may have taken it.
type BMCAccount struct {
	ID     string        `json:"id"`
	Status AccountStatus `json:"status"`

	Address    string        `json:"address"` // as the machine reported it, and an admin confirmed it
	User       string        `json:"user"`
	Password   people.Secret `json:"password"` // sealed
	EnableIPMI bool          `json:"enable_ipmi,omitempty"`

	// Session is that of the only agent that may be given the password.
	Session string    `json:"session,omitempty"`
	Expires time.Time `json:"expires"`

	// Cause is a code of wire.BMCAccountResult or one of the causes below, and Problem says it in words.
	Cause   string `json:"cause,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// AccountStatus is how far a BMCAccount has come.
type AccountStatus string

// The statuses.
const (
	AccountWaiting  AccountStatus = "waiting" // for the machine's next report
	AccountCreating AccountStatus = "creating"
	AccountCreated  AccountStatus = "created"
	AccountFailed   AccountStatus = "failed"
)

// The causes of a failure that no agent reports.
const (
	CauseOldAgent = "old_agent"
	CauseEnded    = "ended" // the request, before there was an answer
)

// IsOpen reports whether there is a request that has not ended.
func (a *BMCAccount) IsOpen() bool {
	return a != nil && (a.Status == AccountWaiting || a.Status == AccountCreating)
}

// IsFor reports whether there is a request that the agent with this session is to carry out.
func (a *BMCAccount) IsFor(session string) bool {
	return a != nil && a.Status == AccountCreating && a.Session == session
}

type (
	// AskBMCAccount is an admin's approval. The password is sealed. The result is a *Machine.
	AskBMCAccount struct {
		MachineID, ID string
		Address, User string
		Password      people.Secret
		EnableIPMI    bool `json:",omitempty"`
	}

	// NoteBMCAccount records an agent's result. If the account was made, it becomes the BMC's login, and is
	// tried. The result is a *Machine.
	NoteBMCAccount struct {
		SessionHash string
		Result      wire.BMCAccountResult
	}

	// LapseBMCAccount ends a request that has expired.
	LapseBMCAccount struct{ MachineID, ID string }
)

// BMCWorks reports whether the BMC has answered the last time that it was asked.
func (m *Machine) BMCWorks() bool { return m.HasBMC() && m.Power.State != "" && m.Power.Problem == nil }

// mayNeedAccount reports whether an account could give the machine a BMC that works.
func (m *Machine) mayNeedAccount() bool {
	claimed := m.ClaimedBMC()
	return claimed != "" && m.allowsBMCAt(claimed) && !m.BMCWorks() && !m.BMCAccount.IsOpen()
}

// allowsBMCAt reports whether no admin has given the machine a BMC anywhere but at this IP address.
func (m *Machine) allowsBMCAt(ip string) bool {
	host := strings.TrimPrefix(strings.TrimPrefix(m.BMC, "ipmi://"), "redfish://")
	if withPort, err := netip.ParseAddrPort(host); err == nil {
		host = withPort.Addr().String()
	}
	return host == "" || host == ip
}

// CheckBMCAccount says why no account may be created on the BMC at this address, and changes nothing.
func (s *State) CheckBMCAccount(m *Machine, address string) error {
	t := s.tasks[m.TaskID]
	switch {
	case address == "" || address != m.ClaimedBMC():
		return refuse(Conflict, "machine %s does not report the BMC address that was confirmed; check it and confirm again", m.Name)
	case !m.allowsBMCAt(address):
		return refuse(Conflict, "the BMC address configured for machine %s differs from the address that it reports; to replace it, first run: lpmos machine bmc %[1]s --delete", m.Name)
	case m.BMCWorks():
		return refuse(Conflict, "machine %s already has working BMC credentials; to replace them, first run: lpmos machine bmc %[1]s --delete", m.Name)
	case m.IDConflict != "":
		return refuse(Conflict, "another machine reported the same IDs as machine %s; resolve the conflict in the dashboard first", m.Name)
	case t != nil && t.Status == wire.StatusInstalling:
		return refuse(Conflict, "machine %s is writing to its disk; wait for task %s to finish", m.Name, t.ID)
	}
	return nil
}

func (b AskBMCAccount) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	if b.ID == "" || b.User == "" || b.Password == "" {
		return nil, invalid("user", "a BMC account requires an ID, a username and a password")
	}
	if err := s.CheckBMCAccount(m, b.Address); err != nil {
		return nil, err
	}
	if old := m.BMCAccount; old.IsOpen() && old.Address == b.Address && old.EnableIPMI == b.EnableIPMI && c.At.Before(old.Expires) {
		return m, nil // the agent may be at work on it
	}
	m.BMCAccount = &BMCAccount{ID: b.ID, Status: AccountWaiting, Address: b.Address, User: b.User, Password: b.Password,
		EnableIPMI: b.EnableIPMI, Expires: c.At.Add(accountWait)}
	if m.RunsAgent() {
		m.giveAccountToAgent(c.At)
	}
	s.recordAccount(c, m, audit.Fact{Kind: "bmc.account_approved", Args: audit.Args{"enable_ipmi": b.EnableIPMI}})
	return m, nil
}

func (m *Machine) giveAccountToAgent(at time.Time) {
	a := *m.BMCAccount
	a.Status, a.Session, a.Expires = AccountCreating, m.SessionHash, at.Add(accountLife)
	m.BMCAccount = &a
}

func (b NoteBMCAccount) apply(s *State, c Command) (any, error) {
	old := s.MachineBySession(b.SessionHash)
	if old == nil || old.BMCAccount == nil || old.BMCAccount.ID != b.Result.ID || old.BMCAccount.Session != b.SessionHash {
		return nil, refuse(Conflict, "this agent has no matching BMC account request")
	}
	m, a := *old, *old.BMCAccount
	switch {
	case !a.IsOpen():
		return old, nil // a repeat, or too late
	case b.Result.Code != "":
		s.failAccount(c, &m, b.Result.Code, audit.Phrase{Kind: "account_refused", Args: audit.Args{"message": plain.Cut(b.Result.Message)}})
		return &m, nil
	}
	// An account that is made over IPMI may have no rights in Redfish.
	address := "ipmi://" + a.Address
	if strings.HasPrefix(m.BMC, "ipmi://") {
		address = m.BMC // it may name a port
	}
	if err := m.setRecord(MachineEdit{BMC: &address, BMCUser: &a.User}); err != nil {
		return nil, err
	}
	s.followBMC(&m, old, false)
	a.Status = AccountCreated
	m.BMCAccount, m.Power.Password = &a, a.Password
	s.tryAgain(&m.Power)
	if m.Power.Request == nil {
		m.Power.setRequest(&PowerRequest{Action: PowerStatus, Step: PowerCheck, Expires: c.At.Add(powerRequestLife)})
	}
	s.recordAccount(c, &m, audit.Fact{Kind: "bmc.account_created", Args: audit.Args{"slot": b.Result.Slot, "enabled_ipmi": b.Result.EnabledIPMI, "no_console": b.Result.NoConsole}})
	return &m, nil
}

// LapsedBMCAccounts returns a command for each expired request.
func (s *State) LapsedBMCAccounts(at time.Time) (out []Body) {
	for _, m := range s.Machines() {
		if a := m.BMCAccount; a.IsOpen() && !at.Before(a.Expires) {
			out = append(out, LapseBMCAccount{MachineID: m.ID, ID: a.ID})
		}
	}
	return out
}

func (b LapseBMCAccount) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	if a := m.BMCAccount; a.IsOpen() && a.ID == b.ID && !c.At.Before(a.Expires) {
		s.failAccount(c, m, CauseEnded, audit.Phrase{Kind: "account_expired"})
	}
	return nil, nil
}

// failAccount ends the request of m, which is a copy.
func (s *State) failAccount(c Command, m *Machine, cause string, why audit.Phrase) {
	a := *m.BMCAccount
	a.Status, a.Cause, a.Problem = AccountFailed, plain.Cut(cause), plain.Cut(audit.StoredWording.OfPhrase(why))
	m.BMCAccount = &a
	s.recordAccount(c, m, audit.Fact{Kind: "bmc.account_failed", Args: audit.Args{"reason": why}})
}

// recordAccount stores m, and adds the fact to its timeline and to the audit.
func (s *State) recordAccount(c Command, m *Machine, f audit.Fact) {
	m.Power.log(c.At, s.word(f.With("by", c.Actor)))
	s.putMachine(m, EventMachine)
	s.recordMachine(c, m, f)
}
