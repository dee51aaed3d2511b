package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// check refuses a session that cannot be made, for a user or for none.
func (b CreateSession) check(s *State, c Command) error {
	switch {
	case !b.SecretHash.isHash():
		return invalid("secret_hash", "a session needs the SHA-256 of its secret")
	case s.sessions[sessionID(b.SecretHash)] != nil:
		return invalid("secret_hash", "a new session needs a new secret")
	case !b.ExpiresAt.IsZero() && !c.At.Before(b.ExpiresAt):
		return invalid("expires_at", "a session must expire in the future")
	}
	return nil
}

// make creates the session of a user, or with a role of its own. It has been checked.
func (b CreateSession) make(s *State, c Command, userID string, role Role) *Session {
	v := &Session{ID: sessionID(b.SecretHash), SecretHash: b.SecretHash, UserID: userID, Role: role, From: plain.Cut(b.From),
		CreatedAt: c.At, SeenAt: c.At, ExpiresAt: c.At.Add(SessionLife)}
	if !b.ExpiresAt.IsZero() && b.ExpiresAt.Before(v.ExpiresAt) {
		v.ExpiresAt = b.ExpiresAt.UTC()
	}
	for _, old := range sorted(s.sessions) {
		if !old.Open(c.At) {
			s.dropSession(old)
		}
	}
	// Abandoned sessions must never block a sign-in.
	s.dropLeastSeen(maxUserSessions, func(o *Session) bool { return o.UserID == userID })
	s.dropLeastSeen(maxSessions, func(*Session) bool { return true })
	s.putSession(v)
	return v
}

// dropLeastSeen makes room for one more among the matching sessions.
func (s *State) dropLeastSeen(most int, of func(*Session) bool) {
	all := slices.DeleteFunc(sorted(s.sessions), func(v *Session) bool { return !of(v) })
	if len(all) < most {
		return
	}
	slices.SortStableFunc(all, func(a, b *Session) int { return cmp.Or(a.SeenAt.Compare(b.SeenAt), cmp.Compare(a.ID, b.ID)) })
	for _, v := range all[:len(all)-most+1] {
		s.dropSession(v)
	}
}

func (s *State) putSession(v *Session) {
	s.sessions[v.ID] = v
	s.events = append(s.events, Event{Type: EventSession, ID: v.ID, Session: v})
}

func (s *State) dropSession(v *Session) {
	delete(s.sessions, v.ID)
	s.events = append(s.events, Event{Type: EventSessionEnded, ID: v.ID})
}

func (b CreateSession) apply(s *State, c Command) (any, error) {
	u := s.users[b.UserID]
	switch {
	case u == nil:
		return nil, refuse(NotFound, "there is no user %.40s", b.UserID)
	case u.Disabled:
		return nil, refuse(Conflict, "user %s is disabled; an admin can enable the user again", u.Name)
	case u.Identity != nil || s.SSO().LocalOff:
		return nil, refuse(Conflict, "user %s cannot sign in with a password; use the identity provider", u.Name)
	}
	if b.Checked != "" && b.Checked != HashSecret(string(u.PasswordHash)) {
		return nil, refuse(Conflict, "the password of user %s has just changed; %s", u.Name, signIn)
	}
	if err := b.check(s, c); err != nil {
		return nil, err
	}
	v := b.make(s, c, u.ID, "")
	s.record(c, audit.Record{By: u.Name, User: u.Name, From: v.From, Result: "signed_in"}, audit.Fact{Kind: "session.signed_in", Args: audit.Args{"user": u.Name}})
	return v, nil
}

const signIn = "sign in again"

func (b TouchSession) apply(s *State, c Command) (any, error) {
	old := s.SessionByHash(b.SecretHash, c.At)
	if old == nil {
		return nil, refuse(NotFound, "the session has ended; %s", signIn)
	}
	if c.At.Before(old.SeenAt.Add(touchPause)) {
		return old, nil
	}
	v := *old
	v.SeenAt = c.At
	s.putSession(&v)
	return &v, nil
}

func (b EndSession) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	id := b.ID
	if b.SecretHash.isHash() {
		id = sessionID(b.SecretHash)
	}
	v := s.sessions[id]
	if v == nil || b.SecretHash != "" && v.SecretHash != b.SecretHash {
		return nil, nil
	}
	s.dropSession(v)
	whose, by := s.holder(v.UserID), b.By
	ended := audit.Fact{Kind: "session.ended", Args: audit.Args{"user": whose}}
	if by == "" || by == whose {
		by, ended = whose, audit.Fact{Kind: "session.signed_out", Args: audit.Args{"user": whose}}
	}
	s.record(c, audit.Record{By: by, User: whose, Result: "signed_out"}, ended)
	return nil, nil
}

// holder returns the user's name, or LocalName.
func (s *State) holder(userID string) string {
	if u := s.users[userID]; u != nil {
		return u.Name
	}
	return LocalName
}

// apply records only known names: anything else typed into the name field may be a password.
func (b NoteFailedLogins) apply(s *State, c Command) (any, error) {
	unknown := FailedLogins{}
	for _, it := range b.Items {
		if it.Count < 1 {
			continue
		}
		if u := s.UserByName(it.Name); u != nil {
			s.noteFailed(c, u.Name, it)
			continue
		}
		unknown.Count += it.Count
		unknown.From = it.From
	}
	if unknown.Count > 0 {
		s.noteFailed(c, "", unknown)
	}
	return nil, nil
}

// failedLately reports whether the audit has a failed sign-in of that name within failuresPause.
func (s *State) failedLately(name string, at time.Time) bool {
	for i := len(s.audit) - 1; i >= 0 && s.audit[i].At.After(at.Add(-failuresPause)); i-- {
		if s.audit[i].Result == audit.FailedSignIn && s.audit[i].User == name {
			return true
		}
	}
	return false
}

func (s *State) noteFailed(c Command, name string, it FailedLogins) {
	if s.failedLately(name, c.At) {
		return
	}
	s.record(c, audit.Record{User: name, From: it.From, Result: audit.FailedSignIn},
		audit.Fact{Kind: "sign_in.failed", Args: audit.Args{"user": name, "count": it.Count, "several": it.Count != 1, "from": it.From}})
}
