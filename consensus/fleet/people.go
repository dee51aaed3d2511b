package fleet

import (
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// The commands about people. Package people describes them, and has their rules.
type (
	PutUser             people.PutUser
	ChangeUser          people.ChangeUser
	DeleteUser          people.DeleteUser
	CreateSession       people.CreateSession
	TouchSession        people.TouchSession
	EndSession          people.EndSession
	CreateAPIToken      people.CreateAPIToken
	DeleteAPIToken      people.DeleteAPIToken
	CreateCode          people.CreateCode
	RedeemSetup         people.RedeemSetup
	RedeemLogin         people.RedeemLogin
	NoteFailedLogins    people.NoteFailedLogins
	PutSSO              people.PutSSO
	DeleteSSO           people.DeleteSSO
	SwitchLocalAccounts people.SwitchLocalAccounts
	SignInBySSO         people.SignInBySSO
	ClaimRecheck        people.ClaimRecheck
	NoteRecheck         people.NoteRecheck
	TieUser             people.TieUser
)

func (b PutUser) apply(s *State, c Command) (any, error) {
	return people.PutUser(b).Apply(s.changePeople(c))
}

func (b ChangeUser) apply(s *State, c Command) (any, error) {
	return people.ChangeUser(b).Apply(s.changePeople(c))
}

func (b DeleteUser) apply(s *State, c Command) (any, error) {
	return people.DeleteUser(b).Apply(s.changePeople(c))
}

func (b CreateSession) apply(s *State, c Command) (any, error) {
	return people.CreateSession(b).Apply(s.changePeople(c))
}

func (b TouchSession) apply(s *State, c Command) (any, error) {
	return people.TouchSession(b).Apply(s.changePeople(c))
}

func (b EndSession) apply(s *State, c Command) (any, error) {
	return people.EndSession(b).Apply(s.changePeople(c))
}

func (b CreateAPIToken) apply(s *State, c Command) (any, error) {
	return people.CreateAPIToken(b).Apply(s.changePeople(c))
}

func (b DeleteAPIToken) apply(s *State, c Command) (any, error) {
	return people.DeleteAPIToken(b).Apply(s.changePeople(c))
}

func (b CreateCode) apply(s *State, c Command) (any, error) {
	return people.CreateCode(b).Apply(s.changePeople(c))
}

func (b RedeemSetup) apply(s *State, c Command) (any, error) {
	return people.RedeemSetup(b).Apply(s.changePeople(c))
}

func (b RedeemLogin) apply(s *State, c Command) (any, error) {
	return people.RedeemLogin(b).Apply(s.changePeople(c))
}

func (b NoteFailedLogins) apply(s *State, c Command) (any, error) {
	return people.NoteFailedLogins(b).Apply(s.changePeople(c))
}

func (b PutSSO) apply(s *State, c Command) (any, error) {
	return people.PutSSO(b).Apply(s.changePeople(c))
}

func (b DeleteSSO) apply(s *State, c Command) (any, error) {
	return people.DeleteSSO(b).Apply(s.changePeople(c))
}

func (b SwitchLocalAccounts) apply(s *State, c Command) (any, error) {
	return people.SwitchLocalAccounts(b).Apply(s.changePeople(c))
}

func (b SignInBySSO) apply(s *State, c Command) (any, error) {
	return people.SignInBySSO(b).Apply(s.changePeople(c))
}

func (b ClaimRecheck) apply(s *State, c Command) (any, error) {
	return people.ClaimRecheck(b).Apply(s.changePeople(c))
}

func (b NoteRecheck) apply(s *State, c Command) (any, error) {
	return people.NoteRecheck(b).Apply(s.changePeople(c))
}

func (b TieUser) apply(s *State, c Command) (any, error) {
	return people.TieUser(b).Apply(s.changePeople(c))
}

// changePeople hands the directory to a rule of package people.
func (s *State) changePeople(c Command) *people.Change {
	return &people.Change{Directory: &s.Directory, Journal: peopleJournal{s, c}, At: c.At, Actor: c.Actor, ActorID: c.ActorID,
		KeepsExpired: s.level >= LevelObserved, KeepsClientSecret: s.level >= LevelOutages,
		AuditsOwnedTokens: s.level >= LevelDefaults, RecordsOldIssuer: s.level >= LevelDefaults}
}

// peopleJournal turns what such a rule does into events and audit records.
type peopleJournal struct {
	s *State
	c Command
}

func (j peopleJournal) Stored(value any) {
	switch v := value.(type) {
	case *people.User:
		j.publish(Event{Type: EventUser, ID: v.ID, Name: v.Name, User: v})
		j.s.revokeJoinTokens(j.c)
	case *people.Session:
		j.publish(Event{Type: EventSession, ID: v.ID, Session: v})
	case *people.APIToken:
		j.publish(Event{Type: EventAPIToken, ID: v.ID, Name: v.Name, APIToken: v})
	case *people.OneUseCode:
		j.publish(Event{Type: EventCode, ID: v.ID, Code: v})
	case *people.SSO:
		j.publish(Event{Type: EventSSO, SSO: v})
		j.s.revokeJoinTokens(j.c)
	}
}

func (j peopleJournal) Dropped(value any) {
	switch v := value.(type) {
	case *people.User:
		j.publish(Event{Type: EventUserDeleted, ID: v.ID, Name: v.Name})
		j.s.revokeJoinTokens(j.c)
	case *people.Session:
		j.publish(Event{Type: EventSessionEnded, ID: v.ID})
	case *people.APIToken:
		j.publish(Event{Type: EventAPITokenDeleted, ID: v.ID, Name: v.Name})
		j.s.revokeJoinTokens(j.c)
	case *people.OneUseCode:
		j.publish(Event{Type: EventCodeDeleted, ID: v.ID})
	}
}

func (j peopleJournal) publish(e Event) { j.s.events = append(j.s.events, e) }

func (j peopleJournal) Record(r audit.Record, f audit.Fact) { j.s.record(j.c, r, f) }

func (j peopleJournal) Recent() []*audit.Record { return j.s.audit }
