package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// UsedClaim is a claim code that started an agent's session. The node that receives a code checks it
// without the log, but its use is replicated, or every node would accept it once.
type UsedClaim struct {
	ID          string    `json:"id"`
	SessionHash string    `json:"session_hash"`
	MachineID   string    `json:"machine_id"`
	ExpiresAt   time.Time `json:"expires_at"`
	// Doubled is set when a second agent presents the code, so that the alarm is raised only once.
	Doubled bool `json:"doubled,omitempty"`
}

// UsedClaim is a claim code that was used lately, or nil.
func (s *State) UsedClaim(id string) *UsedClaim { return s.claims[id] }

// checkClaim refuses a code that another agent has used. An agent may repeat the
// report it began its session with, for as long as the session is its machine's:
// if another has reported for the machine since, there are two of them.
func (s *State) checkClaim(b ReportMachine, c Command) error {
	if b.Claim == "" {
		return nil
	}
	used := s.claims[b.Claim]
	switch {
	case b.SessionHash == "":
		return invalid("session_hash", "a claim code requires a session")
	case c.At.After(b.ClaimExpires):
		return refuse(Precondition, "the claim code expired; reboot the machine")
	case used == nil && s.liveClaims(c.At) >= maxClaims:
		return refuse(Conflict, "rate limit reached: %d machines reported in the last few minutes; try again later", maxClaims)
	case used == nil:
		return nil
	}
	m := s.machines[used.MachineID]
	if used.SessionHash == b.SessionHash && (m == nil || m.SessionHash == b.SessionHash) {
		return nil
	}
	if !used.Doubled && m != nil {
		u := *used
		u.Doubled = true
		s.claims[u.ID] = &u
		doubled := *m
		s.alarm(c, &doubled, b.SessionHash)
	}
	return refuse(Conflict, "another agent already used the claim code for this boot; reboot the machine, and check for other machines with the same IDs")
}

// alarm suspends a machine's approval because two agents claim to be it. m must be the caller's own
// copy. The offending session will not raise the alarm again.
func (s *State) alarm(c Command, m *Machine, session string) {
	m.Doubled = c.At
	if former := without(m.FormerSessions, session); len(former) < len(m.FormerSessions) {
		m.FormerSessions = former
	}
	s.putMachine(m, EventMachine)
	why := audit.Phrase{Kind: "second_agent"}
	what, suspended := s.wordPhrase(why), false
	if t := s.tasks[m.TaskID]; t != nil && t.Open() {
		t = t.clone()
		text := what
		if t.Status == wire.StatusApproved {
			s.withdraw(&t.Consent)
			t.Status, t.Review = wire.StatusNeedsReview, what
			text += "; the approval of task " + t.ID + " is suspended pending review"
			suspended = true
		}
		t.log(c.At, text)
		s.putTask(t, EventStatus)
	}
	s.record(c, audit.Record{Machine: m.ID, Task: m.TaskID}, audit.Fact{Kind: "machine.alarm", Args: audit.Args{"machine": m.Name, "reason": why, "suspended": suspended}})
	s.dropErasing(m, c, why)
}

// liveClaims counts the used codes that have not expired.
func (s *State) liveClaims(at time.Time) int {
	n := len(s.claims)
	if n < maxClaims {
		return n // below the limit, an upper bound will do
	}
	for _, u := range s.claims {
		if at.After(u.ExpiresAt) {
			n--
		}
	}
	return n
}

// useClaim records the code that started a session, and drops obsolete ones.
func (s *State) useClaim(b ReportMachine, m *Machine, c Command) {
	var oldest *UsedClaim
	for id, u := range s.claims {
		switch {
		case c.At.After(u.ExpiresAt.Add(claimRetention)):
			delete(s.claims, id)
		case oldest == nil || u.ExpiresAt.Before(oldest.ExpiresAt) || u.ExpiresAt.Equal(oldest.ExpiresAt) && id < oldest.ID:
			oldest = u
		}
	}
	if b.Claim == "" {
		return
	}
	if len(s.claims) >= maxClaims && s.claims[b.Claim] == nil {
		delete(s.claims, oldest.ID)
	}
	s.claims[b.Claim] = &UsedClaim{ID: b.Claim, SessionHash: b.SessionHash, MachineID: m.ID, ExpiresAt: b.ClaimExpires}
}

// checkRenewal lets an agent continue its session, but only as the same machine: its key proves
// nothing about any other.
func (s *State) checkRenewal(b ReportMachine, known *Machine) error {
	if !b.Renew {
		return nil
	}
	m := s.MachineBySession(b.SessionHash)
	switch {
	case m == nil:
		return refuse(Precondition, "the agent session is no longer valid; reboot the machine")
	case known != m:
		return refuse(Precondition, "the agent session belongs to machine %s, but the inventory is from another machine; reboot the machine", m.Name)
	case m.BootID != b.BootID:
		return refuse(Precondition, "the agent session belongs to a different boot of machine %s; reboot the machine", m.Name)
	}
	return nil
}
