package people

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"
)

// Role is what a person, or a program with a token, may do.
type Role string

// The roles. Each includes the ones before it.
const (
	Viewer   Role = "viewer"   // read only, without secrets
	Holder   Role = "holder"   // takes machines from pools, and uses those
	Operator Role = "operator" // creates, approves and cancels tasks
	Admin    Role = "admin"    // users, tokens, images, nodes, backups
)

var roles = []Role{Viewer, Holder, Operator, Admin}

// Valid reports whether it is a role at all.
func (r Role) Valid() bool { return slices.Contains(roles, r) }

// AtLeast reports whether the role includes the other. An invalid role includes none.
func (r Role) AtLeast(least Role) bool {
	return r.Valid() && least.Valid() && slices.Index(roles, r) >= slices.Index(roles, least)
}

// Secret is the hash of a password or another secret. It is redacted when printed.
type Secret string

// HashSecret returns the hex SHA-256 of a random secret: a session, token or code. Passwords are not
// random, so callers use a slow hash for them.
func HashSecret(text string) Secret {
	sum := sha256.Sum256([]byte(text))
	return Secret(hex.EncodeToString(sum[:]))
}

func (s Secret) String() string {
	if s == "" {
		return "(none)"
	}
	return "(secret)"
}

// GoString is String, for %#v.
func (s Secret) GoString() string { return s.String() }

// isHash reports whether the secret has the form that HashSecret returns.
func (s Secret) isHash() bool {
	return len(s) == 2*sha256.Size && strings.Trim(string(s), "0123456789abcdef") == ""
}

// User is a person who may sign in.
type User struct {
	ID           string    `json:"id"`
	Name         string    `json:"name"` // lower case, unique
	Role         Role      `json:"role"`
	PasswordHash Secret    `json:"-"` // PHC format; empty: login links only
	Disabled     bool      `json:"disabled,omitempty"`
	CreatedAt    time.Time `json:"created_at"`
	ChangedAt    time.Time `json:"changed_at"`

	// Identity is set for a user of the identity provider, and nil for a local account.
	Identity     *Identity `json:"identity,omitempty"`
	RefreshToken Secret    `json:"-"` // sealed
	// TiedTo, of a local account, is the id of the provider's user who is the same person.
	TiedTo string `json:"tied_to,omitempty"`
}

// Session is one sign-in from a browser or the command line.
type Session struct {
	ID         string `json:"id"` // the first 16 digits of SecretHash
	SecretHash Secret `json:"-"`
	// UserID is empty after a sign-in through access to a node's data directory. Role applies in that
	// case; otherwise the user's role does.
	UserID    string    `json:"user_id,omitempty"`
	Role      Role      `json:"role,omitempty"`
	From      string    `json:"from,omitempty"` // address
	CreatedAt time.Time `json:"created_at"`
	SeenAt    time.Time `json:"seen_at"`
	ExpiresAt time.Time `json:"expires_at"`
}

// TouchEvery is how often the use of a session is recorded in the log.
const TouchEvery = 5 * time.Minute

// Open reports whether the session is valid at that time.
func (v *Session) Open(at time.Time) bool {
	return at.Before(v.ExpiresAt) && at.Before(v.SeenAt.Add(SessionIdle))
}

// expiredTokenKept is how long a program can still be told that its token has expired.
const expiredTokenKept = 90 * 24 * time.Hour

// APIToken lets a program in.
type APIToken struct {
	ID         string `json:"id"`
	Name       string `json:"name"`
	SecretHash Secret `json:"-"`
	Role       Role   `json:"role"`
	// UserID is the owner, if any. The token cannot exceed the owner's role, and is deleted when the
	// owner is disabled or deleted.
	UserID    string    `json:"user_id,omitempty"`
	By        string    `json:"by,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	ExpiresAt time.Time `json:"expires_at"`
}

// Open reports whether the token is valid at that time.
func (v *APIToken) Open(at time.Time) bool { return at.Before(v.ExpiresAt) }

// The kinds of codes.
const (
	CodeSetup = "setup" // creates the first user
	CodeLogin = "login" // gives one session
)

// OneUseCode is good for one thing, once.
type OneUseCode struct {
	ID         string    `json:"id"`
	Kind       string    `json:"kind"`
	SecretHash Secret    `json:"-"`
	UserID     string    `json:"user_id,omitempty"` // of a login; if empty, Role applies
	Role       Role      `json:"role,omitempty"`
	By         string    `json:"by,omitempty"`
	CreatedAt  time.Time `json:"created_at"`
	ExpiresAt  time.Time `json:"expires_at"`
	UsedAt     time.Time `json:"used_at,omitzero"`
}

// Open reports whether the code can be used at that time.
func (v *OneUseCode) Open(at time.Time) bool { return v.UsedAt.IsZero() && at.Before(v.ExpiresAt) }

// User by id, or nil.
func (d *Directory) User(id string) *User { return d.users[id] }

// UserByName finds the user of that name, in whatever case, or nil.
func (d *Directory) UserByName(name string) *User {
	name = strings.ToLower(name)
	for _, u := range d.users {
		if u.Name == name {
			return u
		}
	}
	return nil
}

// Users sorted by name.
func (d *Directory) Users() []*User {
	out := inOrder(d.users)
	slices.SortStableFunc(out, func(a, b *User) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// HasUsers reports whether anybody can sign in yet. While there are users, one of them is an admin who
// is not disabled, unless an identity provider has had a say.
func (d *Directory) HasUsers() bool { return len(d.users) > 0 || d.SSO().Issuer != "" }

// SessionByHash returns the session if it is valid at that time, else nil.
func (d *Directory) SessionByHash(h Secret, at time.Time) *Session {
	if !h.isHash() {
		return nil
	}
	v := d.sessions[SessionID(h)]
	if v == nil || v.SecretHash != h || !v.Open(at) {
		return nil
	}
	// While local accounts are off, their only sessions come from login links, which always work.
	if u := d.users[v.UserID]; u != nil && u.Identity != nil && !d.HasAccess(u, at) {
		return nil
	}
	return v
}

// SessionID is the session's public name. It does not help to guess the rest.
func SessionID(h Secret) string { return string(h[:16]) }

// Sessions that are valid at that time, sorted by id.
func (d *Directory) Sessions(at time.Time) []*Session { return open(d.sessions, at) }

// APITokenByHash returns the token unless it has expired at that time. It may be Suspended.
func (d *Directory) APITokenByHash(h Secret, at time.Time) *APIToken {
	for _, v := range d.apiTokens {
		if v.SecretHash == h && v.Open(at) {
			return v
		}
	}
	return nil
}

// Suspended reports whether a token is refused because its owner has no access at that time.
func (d *Directory) Suspended(v *APIToken, at time.Time) bool {
	owner := d.users[v.UserID]
	return owner != nil && !d.HasAccess(owner, at)
}

// APITokens that are valid at that time, sorted by id.
func (d *Directory) APITokens(at time.Time) []*APIToken { return open(d.apiTokens, at) }

// CodeByHash returns the code if it can be used at that time, else nil.
func (d *Directory) CodeByHash(h Secret, at time.Time) *OneUseCode {
	for _, v := range d.codes {
		if v.SecretHash == h && v.Open(at) {
			return v
		}
	}
	return nil
}

func open[T any, P interface {
	*T
	Open(time.Time) bool
}](m map[string]*T, at time.Time) []*T {
	return slices.DeleteFunc(inOrder(m), func(v *T) bool { return !P(v).Open(at) })
}
