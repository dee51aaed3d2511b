package fleet

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Identity is who a user is at the provider, and what the provider last said about them.
type Identity struct {
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
	// Groups are those that give a role. There are none once access has been withdrawn.
	Groups      []string  `json:"groups,omitempty"`
	ConfirmedAt time.Time `json:"confirmed_at,omitzero"`
	// ClaimedAt is when a node last took the refresh token to ask again, unless that confirmed the user.
	ClaimedAt time.Time `json:"claimed_at,omitzero"`
	// Attempts name the latest sign-ins, so that none counts twice even if the provider lets it.
	Attempts []string `json:"attempts,omitempty"`
}

// SubjectID is the id of a subject's user. It never changes, so somebody who is renamed, or is deleted
// and comes back, is still the same person to the two-person rule.
func SubjectID(issuer, subject string) string {
	return "u-" + string(HashSecret(issuer + "\n" + subject))[:32]
}

// AccessEnds is when a user of the provider loses access unless they are confirmed again. It is zero
// if access has been withdrawn.
func (s *State) AccessEnds(u *User) time.Time {
	if len(u.Identity.Groups) == 0 {
		return time.Time{}
	}
	return u.Identity.ConfirmedAt.Add(s.SSO().AccessLife)
}

// HasAccess reports whether the provider's word for a user still holds, or for a local account whether
// those are switched on.
func (s *State) HasAccess(u *User, at time.Time) bool {
	if u.Identity == nil {
		return !s.SSO().LocalOff
	}
	return at.Before(s.AccessEnds(u))
}

// confirmedUsers are the users of the provider whose access has not been withdrawn, by id.
func (s *State) confirmedUsers() []*User {
	return slices.DeleteFunc(sorted(s.users), func(u *User) bool { return u.Identity == nil || len(u.Identity.Groups) == 0 })
}

// SignInBySSO is a sign-in that the provider has vouched for. It creates or updates the user. The result
// is the *User, or nil if no group gives a role.
type SignInBySSO struct {
	Issuer, ClientID, Subject string
	Name                      string   // wanted; empty keeps the present one
	Groups                    []string `json:",omitempty"`
	RefreshToken              Secret   `json:",omitempty"` // sealed
	Attempt                   string
	// Session is nil if the sign-in is for a terminal, which gets a code.
	Session *CreateSession `json:",omitempty"`
}

func (b SignInBySSO) check(s *State, c Command, old *User) error {
	p := s.SSO()
	switch {
	case p.Issuer == "":
		return errNoProvider()
	case b.Issuer != p.Issuer || b.ClientID != p.ClientID:
		return refuse(Conflict, "the identity provider has just been changed; %s", signIn)
	case b.Subject == "" || len(b.Subject) > maxSSOText || len(b.RefreshToken) > maxSealedToken || !plainWord(b.Attempt, 64):
		return invalid("", "the identity provider has sent no subject, or a subject or refresh token that is too long")
	case old == nil && len(s.users) >= maxUsers:
		return refuse(Conflict, "there are already %d users; ask an admin to delete those that have left", maxUsers)
	case old != nil && old.Identity == nil:
		return refuse(Conflict, "local account %s has the id of this subject; ask an admin to delete it", old.Name)
	case old != nil && old.Disabled:
		return refuse(Conflict, "user %s is disabled; an admin can enable the user again", old.Name)
	case old != nil && slices.Contains(old.Identity.Attempts, b.Attempt):
		return refuse(Conflict, "this answer of the identity provider has been used already; %s", signIn)
	case b.Session != nil:
		return b.Session.check(s, c)
	}
	return nil
}

func (b SignInBySSO) apply(s *State, c Command) (any, error) {
	id := SubjectID(b.Issuer, b.Subject)
	old := s.users[id]
	if err := b.check(s, c, old); err != nil {
		return nil, err
	}
	role := s.SSO().RoleOf(b.Groups)
	if role == "" {
		b.turnAway(s, c, id)
		return nil, nil
	}
	u := User{ID: id, Role: role, CreatedAt: c.At, ChangedAt: c.At, Identity: &Identity{Issuer: b.Issuer, Subject: b.Subject}}
	if old != nil {
		u = *old
	}
	if old == nil || b.Name != "" {
		u.Name = s.freeName(b.Name, id)
	}
	switch {
	case old == nil:
		s.record(c, audit.Record{By: u.Name, User: u.Name}, audit.Fact{Kind: "user.sso_created", Args: audit.Args{"user": u.Name, "role": role, "issuer": b.Issuer, "subject": b.Subject}})
	case old.Name != u.Name:
		u.ChangedAt = c.At
		s.record(c, audit.Record{By: u.Name, User: u.Name}, audit.Fact{Kind: "user.sso_renamed", Args: audit.Args{"user": u.Name, "from": old.Name}})
	}
	confirmed := u.confirmed(b.RefreshToken, c.At)
	attempts := append(slices.Clone(u.Identity.Attempts), b.Attempt)
	confirmed.Identity.Attempts = attempts[max(0, len(attempts)-keptAttempts):]
	s.regroup(c, confirmed, b.Groups)
	if b.Session != nil {
		b.Session.make(s, c, id, "")
	}
	s.record(c, audit.Record{By: u.Name, User: u.Name, Result: "signed_in"},
		audit.Fact{Kind: "session.sso_signed_in", Args: audit.Args{"user": u.Name, "issuer": b.Issuer, "terminal": b.Session == nil}})
	return s.users[id], nil
}

// turnAway records a sign-in without a role, at most once a minute, and ends what the person still had.
func (b SignInBySSO) turnAway(s *State, c Command, id string) {
	name := s.freeName(b.Name, id)
	if old := s.users[id]; old != nil {
		name = old.Name
		if len(old.Identity.Groups) > 0 {
			s.withdrawAccess(c, old, audit.Phrase{Kind: "no_group"})
		}
	}
	if !s.failedLately(name, c.At) {
		s.record(c, audit.Record{User: name, Result: audit.FailedSignIn}, audit.Fact{Kind: "sign_in.no_role", Args: audit.Args{"user": name, "subject": b.Subject}})
	}
}

// freeName returns the wanted name if nobody else has it. A name never leads to another's account.
func (s *State) freeName(wanted, id string) string {
	wanted = strings.ToLower(wanted)
	for _, name := range []string{wanted, wanted[:min(len(wanted), 57)] + "-" + id[2:8]} {
		holder := s.UserByName(name)
		if validUserName(name) && !looksLikeUserID(name) && (holder == nil || holder.ID == id) {
			return name
		}
	}
	name := id
	for holder := s.UserByName(name); holder != nil && holder.ID != id; holder = s.UserByName(name) {
		name = "u-" + string(HashSecret(name))[:32]
	}
	return name
}

// looksLikeUserID reports whether a command that takes a name or an id could find another user by this name.
func looksLikeUserID(name string) bool {
	digits, prefixed := strings.CutPrefix(name, "u-")
	return prefixed && len(digits) >= 16 && strings.Trim(digits, "0123456789abcdef") == ""
}

// edited returns a copy of a user of the provider that may be changed, with its identity.
func (u *User) edited() *User {
	changed := *u
	changed.Identity = new(*u.Identity)
	return &changed
}

// confirmed returns a copy of the user that the provider has just vouched for.
func (u *User) confirmed(refreshToken Secret, at time.Time) *User {
	changed := u.edited()
	changed.RefreshToken = refreshToken
	changed.Identity.ConfirmedAt, changed.Identity.ClaimedAt = at, time.Time{}
	return changed
}

// regroup stores the user with the role that these groups give, or withdraws access.
func (s *State) regroup(c Command, old *User, groups []string) {
	p := s.SSO()
	role := p.RoleOf(groups)
	if role == "" {
		s.withdrawAccess(c, old, audit.Phrase{Kind: "no_group"})
		return
	}
	u := old.edited()
	u.Role, u.Identity.Groups = role, p.Matching(groups)
	if role != old.Role {
		u.ChangedAt = c.At
		s.record(c, audit.Record{User: u.Name}, audit.Fact{Kind: "user.sso_role_changed", Args: audit.Args{"user": u.Name, "from": old.Role, "role": role, "groups": u.Identity.Groups}})
	}
	s.putUser(u)
	s.lowerTokensOf(u)
}

// withdrawAccess ends a user's access until their next sign-in. Their API tokens are kept but refused: a
// provider says the same of a person who was removed and of one whose session there has run out.
func (s *State) withdrawAccess(c Command, old *User, why audit.Phrase) {
	u := old.edited()
	u.RefreshToken, u.Identity.Groups, u.ChangedAt = "", nil, c.At
	s.putUser(u)
	sessions := s.endSessionsOf(u.ID)
	for _, v := range sorted(s.codes) {
		if v.UserID == u.ID {
			s.dropCode(v)
		}
	}
	s.record(c, audit.Record{User: u.Name}, audit.Fact{Kind: "user.sso_withdrawn", Args: audit.Args{"user": u.Name, "reason": why, "sessions": sessions}})
}

// roomForProviderCode limits the codes that users of the provider can get by themselves, so that there is
// always room for a login link from a node's host.
func (s *State) roomForProviderCode(u *User, at time.Time) error {
	own, all := 0, 0
	for _, v := range open(s.codes, at) {
		if holder := s.users[v.UserID]; holder != nil && holder.Identity != nil {
			all++
		}
		if v.UserID == u.ID {
			own++
		}
	}
	switch {
	case own >= maxProviderCodesEach:
		return refuse(Conflict, "user %s already has %d unused codes; use one, or wait until one has expired", u.Name, own)
	case all >= maxProviderCodes:
		return refuse(Conflict, "users of the identity provider already have %d unused codes; wait until some have expired", all)
	}
	return nil
}

// TieUser says that a local account belongs to the person of a provider's account, or with an empty To
// that it does not. The result is the *User.
type TieUser struct{ ID, To string }

func (b TieUser) apply(s *State, c Command) (any, error) {
	old, to := s.users[b.ID], s.users[b.To]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "there is no user %.40s", b.ID)
	case old.Identity != nil:
		return nil, refuse(Conflict, "%s signs in through the identity provider; only a local account can be tied to another", old.Name)
	case b.To != "" && (to == nil || to.Identity == nil):
		return nil, invalid("to", "%s can be tied only to a user who has signed in through the identity provider", old.Name)
	case old.TiedTo == b.To:
		return old, nil
	}
	u := *old
	u.TiedTo = b.To
	s.putUser(&u)
	did := audit.Fact{Kind: "user.untied", Args: audit.Args{"user": u.Name}}
	if to != nil {
		did = audit.Fact{Kind: "user.tied", Args: audit.Args{"user": u.Name, "to": to.Name, "subject": to.Identity.Subject}}
	}
	s.record(c, audit.Record{By: c.Actor, User: u.Name}, did)
	return &u, nil
}

// tiedTo returns the id of the provider's user that an account is tied to, or "".
func (s *State) tiedTo(userID string) string {
	if u := s.users[userID]; u != nil {
		return u.TiedTo
	}
	return ""
}

// SamePerson reports whether the actor gave this approval, through whichever account. A tie counts if it
// held at the approval or holds now.
func (s *State) SamePerson(a *Approval, actorID string) bool {
	approver := []string{a.ByID, a.TiedTo, s.tiedTo(a.ByID)}
	tie := s.tiedTo(actorID)
	return slices.Contains(approver, actorID) || tie != "" && slices.Contains(approver, tie)
}
