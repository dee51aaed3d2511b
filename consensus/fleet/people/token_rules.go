package people

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

func (b CreateAPIToken) Apply(c *Change) (any, error) {
	b.By = c.by(b.By)
	u := c.users[b.UserID]
	switch {
	case b.ID == "" || c.apiTokens[b.ID] != nil:
		return nil, refusal.Field("id", "a unique API token ID is required")
	case !validTokenName(b.Name):
		return nil, refusal.Field("name", "an API token name is required: use up to 100 bytes of printable text, without leading or trailing spaces")
	case !b.SecretHash.isHash() || c.secretInUse(b.SecretHash):
		return nil, refusal.Field("secret_hash", "an API token requires the SHA-256 hash of a unique secret")
	case !b.Role.Valid():
		return nil, refusal.Field("role", "invalid role %.40q; use viewer, holder, operator or admin", b.Role)
	case b.UserID != "" && u == nil:
		return nil, refusal.New(refusal.NotFound, "user %.40s not found", b.UserID)
	case u != nil && u.Disabled:
		return nil, refusal.New(refusal.Conflict, "user %s is disabled; ask an admin to enable the account", u.Name)
	case u != nil && !c.HasAccess(u, c.At):
		return nil, refusal.New(refusal.Conflict, "user %s currently has no access, so the API token would not work; sign in through the identity provider, or create the token directly on a node", u.Name)
	case u != nil && !u.Role.AtLeast(b.Role):
		return nil, refusal.Field("role", "user %s has the %s role, and an API token cannot have a higher role than its owner", u.Name, u.Role)
	case !c.At.Before(b.ExpiresAt) || b.ExpiresAt.After(c.At.Add(maxTokenLife)):
		return nil, refusal.Field("expires_at", "an API token must expire within a year")
	case len(open(c.apiTokens, c.At)) >= MaxAPITokens:
		return nil, refusal.New(refusal.Conflict, "the limit of %d API tokens has been reached; revoke unused tokens", MaxAPITokens)
	}
	for _, old := range inOrder(c.apiTokens) {
		isInTheWay := old.Name == b.Name || len(c.apiTokens) >= MaxAPITokens
		isKept := c.KeepsExpired && !isInTheWay && old.Open(c.At.Add(-expiredTokenKept))
		if !old.Open(c.At) && !isKept {
			c.dropAPIToken(old)
		}
	}
	for _, old := range inOrder(c.apiTokens) {
		if old.Name == b.Name { // revoking by name must be unambiguous
			return nil, &refusal.Error{Code: refusal.Conflict, Field: "name", Message: fmt.Sprintf("API token %q already exists (%s); choose another name, or revoke the existing token", old.Name, old.ID)}
		}
	}
	v := &APIToken{ID: b.ID, Name: b.Name, SecretHash: b.SecretHash, Role: b.Role, UserID: b.UserID, By: b.By, CreatedAt: c.At, ExpiresAt: b.ExpiresAt.UTC()}
	c.putAPIToken(v)
	c.Journal.Record(audit.Record{By: b.By}, audit.Fact{Kind: "token.created", Args: audit.Args{"id": v.ID, "name": v.Name, "role": v.Role, "expires": v.ExpiresAt}})
	return v, nil
}

// validTokenName reports whether the name is printable. Characters beyond ASCII are left to the API,
// since builds may have different Unicode tables.
func validTokenName(name string) bool {
	return name != "" && len(name) <= 100 && strings.Trim(name, " ") == name &&
		!strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f || r == '\ufffd' })
}

// secretInUse reports whether a token or a code is known by the hash.
func (d *Directory) secretInUse(h Secret) bool {
	for _, v := range d.apiTokens {
		if v.SecretHash == h {
			return true
		}
	}
	for _, v := range d.codes {
		if v.SecretHash == h {
			return true
		}
	}
	return false
}

func (c *Change) putAPIToken(v *APIToken) {
	c.apiTokens[v.ID] = v
	c.Journal.Stored(v)
}

func (c *Change) dropAPIToken(v *APIToken) {
	delete(c.apiTokens, v.ID)
	c.Journal.Dropped(v)
}

func (b DeleteAPIToken) Apply(c *Change) (any, error) {
	b.By = c.by(b.By)
	v := c.apiTokens[b.ID]
	if v == nil {
		return nil, refusal.New(refusal.NotFound, "API token %.40s not found", b.ID)
	}
	c.dropAPIToken(v)
	c.Journal.Record(audit.Record{By: b.By}, audit.Fact{Kind: "token.deleted", Args: audit.Args{"id": v.ID, "name": v.Name}})
	return nil, nil
}

func (b CreateCode) Apply(c *Change) (any, error) {
	b.By = c.by(b.By)
	u := c.users[b.UserID]
	switch {
	case b.ID == "" || c.codes[b.ID] != nil:
		return nil, refusal.Field("id", "a unique code ID is required")
	case b.Kind != CodeSetup && b.Kind != CodeLogin:
		return nil, refusal.Field("kind", "invalid code kind %.40q; use setup or login", b.Kind)
	case !b.SecretHash.isHash() || c.secretInUse(b.SecretHash):
		return nil, refusal.Field("secret_hash", "a code requires the SHA-256 hash of a unique secret")
	case !c.At.Before(b.ExpiresAt) || b.ExpiresAt.After(c.At.Add(maxCodeLife)):
		return nil, refusal.Field("expires_at", "a code must expire within a day")
	case b.Kind == CodeSetup && c.HasUsers():
		return nil, refusal.New(refusal.Conflict, "this cluster already has users; sign in, or create a login link with lpmos login-link")
	case b.Kind == CodeSetup && (b.UserID != "" || b.Role != ""):
		return nil, refusal.Field("user_id", "a setup code creates the first admin and cannot specify a user or role")
	case b.Kind == CodeLogin && b.UserID != "" && u == nil:
		return nil, refusal.New(refusal.NotFound, "user %.40s not found", b.UserID)
	case b.Kind == CodeLogin && u != nil && u.Disabled:
		return nil, refusal.New(refusal.Conflict, "user %s is disabled; ask an admin to enable the account", u.Name)
	case b.Kind == CodeLogin && u != nil && u.Identity != nil && !c.HasAccess(u, c.At):
		return nil, refusal.New(refusal.Conflict, "user %s was not recently verified by the identity provider; run lpmos login-link without --user instead", u.Name)
	case b.Kind == CodeLogin && (u == nil) != b.Role.Valid():
		return nil, refusal.Field("role", "a login link requires either a user or a role")
	case len(open(c.codes, c.At)) >= MaxCodes:
		return nil, refusal.New(refusal.Conflict, "the limit of %d unused codes has been reached; wait for some to expire", MaxCodes)
	}
	if u != nil && u.Identity != nil {
		if err := c.roomForProviderCode(u, c.At); err != nil {
			return nil, err
		}
	}
	for _, old := range inOrder(c.codes) {
		if !c.At.Before(old.ExpiresAt) {
			c.dropCode(old)
		}
	}
	for len(c.codes) >= MaxCodes { // those that were used make room
		used := slices.DeleteFunc(inOrder(c.codes), func(v *OneUseCode) bool { return v.UsedAt.IsZero() })
		c.dropCode(slices.MinFunc(used, func(a, b *OneUseCode) int { return a.UsedAt.Compare(b.UsedAt) }))
	}
	v := &OneUseCode{ID: b.ID, Kind: b.Kind, SecretHash: b.SecretHash, UserID: b.UserID, Role: b.Role, By: b.By, CreatedAt: c.At, ExpiresAt: b.ExpiresAt.UTC()}
	c.putCode(v)
	if v.Kind == CodeLogin {
		name := c.holder(v.UserID)
		c.Journal.Record(audit.Record{By: b.By, User: name}, audit.Fact{Kind: "token.login_link_created", Args: audit.Args{"user": name, "role": v.Role, "expires": v.ExpiresAt}})
	} else {
		c.Journal.Record(audit.Record{By: b.By}, audit.Fact{Kind: "token.setup_code_created", Args: audit.Args{"expires": v.ExpiresAt}})
	}
	return v, nil
}

func (c *Change) putCode(v *OneUseCode) {
	c.codes[v.ID] = v
	c.Journal.Stored(v)
}

func (c *Change) dropCode(v *OneUseCode) {
	delete(c.codes, v.ID)
	c.Journal.Dropped(v)
}

// code finds a usable code. Wrong, used and expired codes get the same refusal, so guessing reveals
// nothing.
func (d *Directory) code(kind string, h Secret, at time.Time) (*OneUseCode, error) {
	if v := d.CodeByHash(h, at); v != nil && v.Kind == kind {
		return v, nil
	}
	again := "create a new code with lpmos setup-code"
	if kind == CodeLogin {
		again = "create a new link with lpmos login-link"
	}
	return nil, refusal.New(refusal.Precondition, "this code is unknown, already used or expired; %s", again)
}

// use marks a code. It is the compare-and-set: whoever finds it open here is the first.
func (c *Change) use(v *OneUseCode, at time.Time) {
	used := *v
	used.UsedAt = at
	c.putCode(&used)
}

func (b RedeemSetup) Apply(c *Change) (any, error) {
	v, err := c.code(CodeSetup, b.SecretHash, c.At)
	if err != nil {
		return nil, err
	}
	first := b.User
	first.Role = Admin
	if err := first.check(c.Directory); err != nil {
		return nil, err
	}
	c.use(v, c.At)
	u := first.make(c)
	c.Journal.Record(audit.Record{By: u.Name, User: u.Name}, audit.Fact{Kind: "user.first_admin", Args: audit.Args{"user": u.Name, "code": v.ID}})
	return u, nil
}

func (b RedeemLogin) Apply(c *Change) (any, error) {
	v, err := c.code(CodeLogin, b.SecretHash, c.At)
	if err != nil {
		return nil, err
	}
	if err := b.Session.check(c); err != nil {
		return nil, err
	}
	c.use(v, c.At)
	got := b.Session.make(c, v.UserID, v.Role)
	whose := c.holder(v.UserID)
	c.Journal.Record(audit.Record{By: whose, User: whose, From: got.From, Result: "signed_in"}, audit.Fact{Kind: "session.link_used", Args: audit.Args{"user": whose, "creator": v.By}})
	return got, nil
}
