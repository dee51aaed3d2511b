package people

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// check refuses a session that cannot be made, for a user or for none.
func (b CreateSession) check(c *Change) error {
	switch {
	case !b.SecretHash.isHash():
		return refusal.Field("secret_hash", "the SHA-256 hash of the session secret is required")
	case c.sessions[SessionID(b.SecretHash)] != nil:
		return refusal.Field("secret_hash", "a unique session secret is required")
	case !b.ExpiresAt.IsZero() && !c.At.Before(b.ExpiresAt):
		return refusal.Field("expires_at", "a session must expire in the future")
	}
	return nil
}

// make creates the session of a user, or with a role of its own. It has been checked.
func (b CreateSession) make(c *Change, userID string, role Role) *Session {
	v := &Session{ID: SessionID(b.SecretHash), SecretHash: b.SecretHash, UserID: userID, Role: role, From: plain.Cut(b.From),
		CreatedAt: c.At, SeenAt: c.At, ExpiresAt: c.At.Add(SessionLife)}
	if !b.ExpiresAt.IsZero() && b.ExpiresAt.Before(v.ExpiresAt) {
		v.ExpiresAt = b.ExpiresAt.UTC()
	}
	for _, old := range inOrder(c.sessions) {
		if !old.Open(c.At) {
			c.dropSession(old)
		}
	}
	// Abandoned sessions must never block a sign-in.
	c.dropLeastSeen(MaxUserSessions, func(o *Session) bool { return o.UserID == userID })
	c.dropLeastSeen(MaxSessions, func(*Session) bool { return true })
	c.putSession(v)
	return v
}

// dropLeastSeen makes room for one more among the matching sessions.
func (c *Change) dropLeastSeen(most int, of func(*Session) bool) {
	all := slices.DeleteFunc(inOrder(c.sessions), func(v *Session) bool { return !of(v) })
	if len(all) < most {
		return
	}
	slices.SortStableFunc(all, func(a, b *Session) int { return cmp.Or(a.SeenAt.Compare(b.SeenAt), cmp.Compare(a.ID, b.ID)) })
	for _, v := range all[:len(all)-most+1] {
		c.dropSession(v)
	}
}

func (c *Change) putSession(v *Session) {
	c.sessions[v.ID] = v
	c.Journal.Stored(v)
}

func (c *Change) dropSession(v *Session) {
	delete(c.sessions, v.ID)
	c.Journal.Dropped(v)
}

func (b CreateSession) Apply(c *Change) (any, error) {
	u := c.users[b.UserID]
	switch {
	case u == nil:
		return nil, refusal.New(refusal.NotFound, "user %.40s not found", b.UserID)
	case u.Disabled:
		return nil, refusal.New(refusal.Conflict, "user %s is disabled; ask an admin to enable the account", u.Name)
	case u.Identity != nil || c.SSO().LocalOff:
		return nil, refusal.New(refusal.Conflict, "user %s cannot sign in with a password; use the identity provider", u.Name)
	}
	if b.Checked != "" && b.Checked != HashSecret(string(u.PasswordHash)) {
		return nil, refusal.New(refusal.Conflict, "the password for user %s was just changed; %s", u.Name, signIn)
	}
	if err := b.check(c); err != nil {
		return nil, err
	}
	v := b.make(c, u.ID, "")
	c.Journal.Record(audit.Record{By: u.Name, User: u.Name, From: v.From, Result: "signed_in"}, audit.Fact{Kind: "session.signed_in", Args: audit.Args{"user": u.Name}})
	return v, nil
}

const signIn = "sign in again"

func (b TouchSession) Apply(c *Change) (any, error) {
	old := c.SessionByHash(b.SecretHash, c.At)
	if old == nil {
		return nil, refusal.New(refusal.NotFound, "the session expired or was revoked; %s", signIn)
	}
	if c.At.Before(old.SeenAt.Add(touchPause)) {
		return old, nil
	}
	v := *old
	v.SeenAt = c.At
	c.putSession(&v)
	return &v, nil
}

func (b EndSession) Apply(c *Change) (any, error) {
	b.By = c.by(b.By)
	id := b.ID
	if b.SecretHash.isHash() {
		id = SessionID(b.SecretHash)
	}
	v := c.sessions[id]
	if v == nil || b.SecretHash != "" && v.SecretHash != b.SecretHash {
		return nil, nil
	}
	c.dropSession(v)
	whose, by := c.holder(v.UserID), b.By
	ended := audit.Fact{Kind: "session.ended", Args: audit.Args{"user": whose}}
	if by == "" || by == whose {
		by, ended = whose, audit.Fact{Kind: "session.signed_out", Args: audit.Args{"user": whose}}
	}
	c.Journal.Record(audit.Record{By: by, User: whose, Result: "signed_out"}, ended)
	return nil, nil
}

// holder returns the user's name, or LocalName.
func (d *Directory) holder(userID string) string {
	if u := d.users[userID]; u != nil {
		return u.Name
	}
	return LocalName
}

// Apply records only known names: anything else typed into the name field may be a password.
func (b NoteFailedLogins) Apply(c *Change) (any, error) {
	unknown := FailedLogins{}
	for _, it := range b.Items {
		if it.Count < 1 {
			continue
		}
		if u := c.UserByName(it.Name); u != nil {
			c.noteFailed(u.Name, it)
			continue
		}
		unknown.Count += it.Count
		unknown.From = it.From
	}
	if unknown.Count > 0 {
		c.noteFailed("", unknown)
	}
	return nil, nil
}

// failedLately reports whether the audit has a failed sign-in of that name within failuresPause.
func (c *Change) failedLately(name string, at time.Time) bool {
	recent := c.Journal.Recent()
	for i := len(recent) - 1; i >= 0 && recent[i].At.After(at.Add(-failuresPause)); i-- {
		if recent[i].Result == audit.FailedSignIn && recent[i].User == name {
			return true
		}
	}
	return false
}

func (c *Change) noteFailed(name string, it FailedLogins) {
	if c.failedLately(name, c.At) {
		return
	}
	c.Journal.Record(audit.Record{User: name, From: it.From, Result: audit.FailedSignIn},
		audit.Fact{Kind: "sign_in.failed", Args: audit.Args{"user": name, "count": it.Count, "several": it.Count != 1, "from": it.From}})
}
