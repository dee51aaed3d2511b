package people

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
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
func (d *Directory) AccessEnds(u *User) time.Time {
	if len(u.Identity.Groups) == 0 {
		return time.Time{}
	}
	return u.Identity.ConfirmedAt.Add(d.SSO().AccessLife)
}

// HasAccess reports whether the identity provider's last confirmation of a user is still valid. For a local account, it
// reports whether local accounts are enabled.
func (d *Directory) HasAccess(u *User, at time.Time) bool {
	if u.Identity == nil {
		return !d.SSO().LocalOff
	}
	return at.Before(d.AccessEnds(u))
}

// confirmedUsers are the users of the provider whose access has not been withdrawn, by id.
func (d *Directory) confirmedUsers() []*User {
	return slices.DeleteFunc(inOrder(d.users), func(u *User) bool { return u.Identity == nil || len(u.Identity.Groups) == 0 })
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

func (b SignInBySSO) check(c *Change, old *User) error {
	p := c.SSO()
	switch {
	case p.Issuer == "":
		return errNoProvider()
	case b.Issuer != p.Issuer || b.ClientID != p.ClientID:
		return refusal.New(refusal.Conflict, "the identity provider settings just changed; %s", signIn)
	case b.Subject == "" || len(b.Subject) > maxSSOText || len(b.RefreshToken) > maxSealedToken || !plainWord(b.Attempt, 64):
		return refusal.Field("", "the identity provider returned no subject, or a subject or refresh token that is too long")
	case old == nil && len(c.users) >= maxUsers:
		return refusal.New(refusal.Conflict, "the limit of %d users has been reached; ask an admin to delete unused accounts", maxUsers)
	case old != nil && old.Identity == nil:
		return refusal.New(refusal.Conflict, "local account %s has the same ID as this SSO user; ask an admin to delete the local account", old.Name)
	case old != nil && old.Disabled:
		return refusal.New(refusal.Conflict, "user %s is disabled; ask an admin to enable the account", old.Name)
	case old != nil && slices.Contains(old.Identity.Attempts, b.Attempt):
		return refusal.New(refusal.Conflict, "this identity provider response was already used; %s", signIn)
	case b.Session != nil:
		return b.Session.check(c)
	}
	return nil
}

func (b SignInBySSO) Apply(c *Change) (any, error) {
	id := SubjectID(b.Issuer, b.Subject)
	old := c.users[id]
	if err := b.check(c, old); err != nil {
		return nil, err
	}
	role := c.SSO().RoleOf(b.Groups)
	if role == "" {
		b.turnAway(c, id)
		return nil, nil
	}
	u := User{ID: id, Role: role, CreatedAt: c.At, ChangedAt: c.At, Identity: &Identity{Issuer: b.Issuer, Subject: b.Subject}}
	if old != nil {
		u = *old
	}
	if old == nil || b.Name != "" {
		u.Name = c.freeName(b.Name, id)
	}
	switch {
	case old == nil:
		c.Journal.Record(audit.Record{By: u.Name, User: u.Name}, audit.Fact{Kind: "user.sso_created", Args: audit.Args{"user": u.Name, "role": role, "issuer": b.Issuer, "subject": b.Subject}})
	case old.Name != u.Name:
		u.ChangedAt = c.At
		c.Journal.Record(audit.Record{By: u.Name, User: u.Name}, audit.Fact{Kind: "user.sso_renamed", Args: audit.Args{"user": u.Name, "from": old.Name}})
	}
	confirmed := u.confirmed(b.RefreshToken, c.At)
	attempts := append(slices.Clone(u.Identity.Attempts), b.Attempt)
	confirmed.Identity.Attempts = attempts[max(0, len(attempts)-keptAttempts):]
	c.regroup(confirmed, b.Groups)
	if b.Session != nil {
		b.Session.make(c, id, "")
	}
	c.Journal.Record(audit.Record{By: u.Name, User: u.Name, Result: "signed_in"},
		audit.Fact{Kind: "session.sso_signed_in", Args: audit.Args{"user": u.Name, "issuer": b.Issuer, "terminal": b.Session == nil}})
	return c.users[id], nil
}

// turnAway records a sign-in without a role, at most once a minute, and ends what the person still had.
func (b SignInBySSO) turnAway(c *Change, id string) {
	name := c.freeName(b.Name, id)
	if old := c.users[id]; old != nil {
		name = old.Name
		if len(old.Identity.Groups) > 0 {
			c.withdrawAccess(old, audit.Phrase{Kind: "no_group"})
		}
	}
	if !c.failedLately(name, c.At) {
		c.Journal.Record(audit.Record{User: name, Result: audit.FailedSignIn}, audit.Fact{Kind: "sign_in.no_role", Args: audit.Args{"user": name, "subject": b.Subject}})
	}
}

// freeName returns the wanted name if nobody else has it. A name never leads to another's account.
func (d *Directory) freeName(wanted, id string) string {
	wanted = strings.ToLower(wanted)
	for _, name := range []string{wanted, wanted[:min(len(wanted), 57)] + "-" + id[2:8]} {
		holder := d.UserByName(name)
		if ValidUserName(name) && !looksLikeUserID(name) && (holder == nil || holder.ID == id) {
			return name
		}
	}
	name := id
	for holder := d.UserByName(name); holder != nil && holder.ID != id; holder = d.UserByName(name) {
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
func (c *Change) regroup(old *User, groups []string) {
	p := c.SSO()
	role := p.RoleOf(groups)
	if role == "" {
		c.withdrawAccess(old, audit.Phrase{Kind: "no_group"})
		return
	}
	u := old.edited()
	u.Role, u.Identity.Groups = role, p.Matching(groups)
	if role != old.Role {
		u.ChangedAt = c.At
		c.Journal.Record(audit.Record{User: u.Name}, audit.Fact{Kind: "user.sso_role_changed", Args: audit.Args{"user": u.Name, "from": old.Role, "role": role, "groups": u.Identity.Groups}})
	}
	c.putUser(u)
	c.lowerTokensOf(u)
}

// withdrawAccess revokes a user's access until their next sign-in. Their API tokens are refused but not deleted,
// because a provider responds the same way for a removed user as for an expired provider session.
func (c *Change) withdrawAccess(old *User, why audit.Phrase) {
	u := old.edited()
	u.RefreshToken, u.Identity.Groups, u.ChangedAt = "", nil, c.At
	c.putUser(u)
	sessions := c.endSessionsOf(u.ID)
	for _, v := range inOrder(c.codes) {
		if v.UserID == u.ID {
			c.dropCode(v)
		}
	}
	c.Journal.Record(audit.Record{User: u.Name}, audit.Fact{Kind: "user.sso_withdrawn", Args: audit.Args{"user": u.Name, "reason": why, "sessions": sessions}})
}

// roomForProviderCode limits the codes that users of the provider can get by themselves, so that there is
// always room for a login link from a node's host.
func (d *Directory) roomForProviderCode(u *User, at time.Time) error {
	own, all := 0, 0
	for _, v := range open(d.codes, at) {
		if holder := d.users[v.UserID]; holder != nil && holder.Identity != nil {
			all++
		}
		if v.UserID == u.ID {
			own++
		}
	}
	switch {
	case own >= MaxProviderCodesEach:
		return refusal.New(refusal.Conflict, "user %s already has %d unused sign-in codes; use a code, or wait for one to expire", u.Name, own)
	case all >= maxProviderCodes:
		return refusal.New(refusal.Conflict, "SSO users already have %d unused sign-in codes; wait for some to expire", all)
	}
	return nil
}

// TieUser says that a local account belongs to the person of a provider's account, or with an empty To
// that it does not. The result is the *User.
type TieUser struct{ ID, To string }

func (b TieUser) Apply(c *Change) (any, error) {
	old, to := c.users[b.ID], c.users[b.To]
	switch {
	case old == nil:
		return nil, refusal.New(refusal.NotFound, "user %.40s not found", b.ID)
	case old.Identity != nil:
		return nil, refusal.New(refusal.Conflict, "%s signs in through the identity provider; only a local account can be linked to another user", old.Name)
	case b.To != "" && (to == nil || to.Identity == nil):
		return nil, refusal.Field("to", "%s can be linked only to a user who has signed in through the identity provider", old.Name)
	case old.TiedTo == b.To:
		return old, nil
	}
	u := *old
	u.TiedTo = b.To
	c.putUser(&u)
	did := audit.Fact{Kind: "user.untied", Args: audit.Args{"user": u.Name}}
	if to != nil {
		did = audit.Fact{Kind: "user.tied", Args: audit.Args{"user": u.Name, "to": to.Name, "subject": to.Identity.Subject}}
	}
	c.Journal.Record(audit.Record{By: c.Actor, User: u.Name}, did)
	return &u, nil
}

// TiedTo returns the id of the provider's user that an account is tied to, or "".
func (d *Directory) TiedTo(userID string) string {
	if u := d.users[userID]; u != nil {
		return u.TiedTo
	}
	return ""
}
