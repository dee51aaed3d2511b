package people

import (
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// LocalName is the reserved name for anyone with access to a node's data directory.
const LocalName = "local"

// ValidUserName allows only names that cannot be mistaken for each other in the audit.
func ValidUserName(name string) bool {
	return name != "" && len(name) <= 64 && name != LocalName && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789._@-") == "" &&
		!strings.ContainsAny(name[:1], "._@-")
}

// validPassword reports whether it is the hash of a password in PHC text, or none.
func validPassword(h Secret) bool {
	return h == "" || len(h) <= 512 && h[0] == '$' && !strings.ContainsAny(string(h), " \t\r\n")
}

// check refuses a user that cannot be made.
func (b PutUser) check(d *Directory) error {
	name := strings.ToLower(b.Name)
	switch {
	case b.ID == "" || d.users[b.ID] != nil:
		return refusal.Field("id", "a unique user ID is required")
	case !ValidUserName(name):
		return refusal.Field("name", "invalid username %.80q: use up to 64 characters from a-z, 0-9 and . - _ @, starting with a letter or digit; %q is reserved", b.Name, LocalName)
	case !b.Role.Valid():
		return refusal.Field("role", "invalid role %.40q; use viewer, holder, operator or admin", b.Role)
	case !validPassword(b.PasswordHash):
		return refusal.Field("password", "the password hash for user %s must be in PHC format", name)
	case d.UserByName(name) != nil:
		return &refusal.Error{Code: refusal.Conflict, Field: "name", Message: "user " + name + " already exists; choose another name"}
	case !d.HasUsers() && b.Role != Admin:
		return refusal.Field("role", "the first user must be an admin")
	case d.SSO().LocalOff:
		return refusal.New(refusal.Conflict, "user %s would not be able to sign in; %s", name, switchLocalOn)
	case len(d.users) >= maxUsers:
		return refusal.New(refusal.Conflict, "the limit of %d users has been reached; delete unused accounts", maxUsers)
	}
	return nil
}

// make creates the user. It has been checked.
func (b PutUser) make(c *Change) *User {
	u := &User{ID: b.ID, Name: strings.ToLower(b.Name), Role: b.Role, PasswordHash: b.PasswordHash, CreatedAt: c.At, ChangedAt: c.At}
	c.putUser(u)
	for _, v := range inOrder(c.codes) { // unused setup codes are now obsolete
		if v.Kind == CodeSetup && v.UsedAt.IsZero() {
			c.dropCode(v)
		}
	}
	return u
}

func (b PutUser) Apply(c *Change) (any, error) {
	b.By = c.by(b.By)
	if err := b.check(c.Directory); err != nil {
		return nil, err
	}
	u := b.make(c)
	c.Journal.Record(audit.Record{By: b.By, User: u.Name}, audit.Fact{Kind: "user.created", Args: audit.Args{"user": u.Name, "role": u.Role}})
	return u, nil
}

func (c *Change) putUser(u *User) {
	c.users[u.ID] = u
	c.Journal.Stored(u)
}

// canSignIn reports whether the user could sign in, as far as the cluster knows.
func (d *Directory) canSignIn(u *User) bool {
	if u.Identity != nil {
		return !u.Disabled && len(u.Identity.Groups) > 0
	}
	return !u.Disabled && !d.SSO().LocalOff
}

// lastAdmin reports whether the user is the only admin who can sign in.
func (d *Directory) lastAdmin(u *User) bool {
	if u.Role != Admin || !d.canSignIn(u) {
		return false
	}
	for _, other := range d.users {
		if other.ID != u.ID && other.Role == Admin && d.canSignIn(other) {
			return false
		}
	}
	return true
}

func (b ChangeUser) Apply(c *Change) (any, error) {
	b.By = c.by(b.By)
	old := c.users[b.ID]
	if old == nil {
		return nil, refusal.New(refusal.NotFound, "user %.40s not found", b.ID)
	}
	if old.Identity != nil && (b.Role != nil && *b.Role != old.Role || b.PasswordHash != nil) {
		return nil, refusal.New(refusal.Conflict, "%s signs in through the identity provider; change the password or the groups there", old.Name)
	}
	u := *old
	var did []audit.Phrase
	if b.Role != nil && *b.Role != u.Role {
		if !b.Role.Valid() {
			return nil, refusal.Field("role", "invalid role %.40q; use viewer, holder, operator or admin", *b.Role)
		}
		u.Role = *b.Role
		did = append(did, audit.Phrase{Kind: "role_changed", Args: audit.Args{"user": u.Name, "from": old.Role, "role": u.Role}})
	}
	if b.PasswordHash != nil && *b.PasswordHash != u.PasswordHash {
		if !validPassword(*b.PasswordHash) {
			return nil, refusal.Field("password", "the password hash for user %s must be in PHC format", u.Name)
		}
		u.PasswordHash = *b.PasswordHash
		did = append(did, audit.Phrase{Kind: "password_changed", Args: audit.Args{"user": u.Name}})
	}
	if b.Disabled != nil && *b.Disabled != u.Disabled {
		u.Disabled = *b.Disabled
		if u.Disabled {
			did = append(did, audit.Phrase{Kind: "user_disabled", Args: audit.Args{"user": u.Name}})
		} else {
			did = append(did, audit.Phrase{Kind: "user_enabled", Args: audit.Args{"user": u.Name}})
		}
	}
	if len(did) == 0 {
		return old, nil
	}
	if c.lastAdmin(old) && (u.Role != Admin || u.Disabled) {
		return nil, refusal.New(refusal.Conflict, "%s is the last admin who can sign in; make another user an admin first", u.Name)
	}
	u.ChangedAt = c.At
	c.putUser(&u)
	sessions := c.endSessionsOf(u.ID)
	if u.Disabled {
		c.dropHeldBy(u.ID)
	} else {
		c.lowerTokensOf(&u)
	}
	c.Journal.Record(audit.Record{By: b.By, User: u.Name}, audit.Fact{Kind: "user.changed", Args: audit.Args{"changes": did, "sessions": sessions}})
	return &u, nil
}

func (b DeleteUser) Apply(c *Change) (any, error) {
	b.By = c.by(b.By)
	u := c.users[b.ID]
	switch {
	case u == nil:
		return nil, refusal.New(refusal.NotFound, "user %.40s not found", b.ID)
	case c.lastAdmin(u):
		return nil, refusal.New(refusal.Conflict, "%s is the last admin who can sign in; make another user an admin first", u.Name)
	}
	c.endSessionsOf(u.ID)
	c.dropHeldBy(u.ID)
	delete(c.users, u.ID)
	c.Journal.Dropped(u)
	c.Journal.Record(audit.Record{By: b.By, User: u.Name}, audit.Fact{Kind: "user.deleted", Args: audit.Args{"user": u.Name}})
	return nil, nil
}

// endSessionsOf ends all sessions of a user and says how many there were.
func (c *Change) endSessionsOf(userID string) (n int) {
	for _, v := range inOrder(c.sessions) {
		if v.UserID == userID {
			c.dropSession(v)
			n++
		}
	}
	return n
}

// dropHeldBy deletes the user's API tokens and login links.
func (c *Change) dropHeldBy(userID string) {
	for _, v := range inOrder(c.apiTokens) {
		if v.UserID == userID {
			c.dropAPIToken(v)
			c.recordFollowedOwner("token.revoked_with_owner", v)
		}
	}
	for _, v := range inOrder(c.codes) {
		if v.UserID == userID {
			c.dropCode(v)
		}
	}
}

// lowerTokensOf limits the user's tokens to the user's current role.
func (c *Change) lowerTokensOf(u *User) {
	for _, v := range inOrder(c.apiTokens) {
		if v.UserID == u.ID && !u.Role.AtLeast(v.Role) {
			lower := *v
			lower.Role = u.Role
			c.putAPIToken(&lower)
			c.recordFollowedOwner("token.lowered_with_owner", &lower)
		}
	}
}

// recordFollowedOwner records what a change of a user did to one of their API tokens.
func (c *Change) recordFollowedOwner(kind string, v *APIToken) {
	if owner := c.users[v.UserID]; owner != nil && c.AuditsOwnedTokens {
		args := audit.Args{"id": v.ID, "name": v.Name, "user": owner.Name, "role": v.Role}
		c.Journal.Record(audit.Record{By: c.Actor, User: owner.Name}, audit.Fact{Kind: kind, Args: args})
	}
}

// EndCredentials drops all sessions, codes and API tokens: a restored backup may hold some that have since been
// ended, used or revoked.
func (c *Change) EndCredentials() {
	for _, v := range inOrder(c.sessions) {
		c.dropSession(v)
	}
	for _, v := range inOrder(c.codes) {
		c.dropCode(v)
	}
	for _, v := range inOrder(c.apiTokens) {
		c.dropAPIToken(v)
	}
}
