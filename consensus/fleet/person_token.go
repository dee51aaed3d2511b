package fleet

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func (b CreateAPIToken) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	u := s.users[b.UserID]
	switch {
	case b.ID == "" || s.apiTokens[b.ID] != nil:
		return nil, invalid("id", "a new API token needs a new id")
	case !validTokenName(b.Name):
		return nil, invalid("name", "an API token needs a name: at most 100 bytes of printable text, without leading or trailing spaces")
	case !b.SecretHash.isHash() || s.secretInUse(b.SecretHash):
		return nil, invalid("secret_hash", "an API token needs the SHA-256 of a new secret")
	case !b.Role.Valid():
		return nil, invalid("role", "%.40q is not a role; use viewer, operator or admin", b.Role)
	case b.UserID != "" && u == nil:
		return nil, refuse(NotFound, "there is no user %.40s", b.UserID)
	case u != nil && u.Disabled:
		return nil, refuse(Conflict, "user %s is disabled; an admin can enable the user again", u.Name)
	case u != nil && !s.HasAccess(u, c.At):
		return nil, refuse(Conflict, "a token of user %s would be refused; sign in through the identity provider, or create it on a node's host", u.Name)
	case u != nil && !u.Role.AtLeast(b.Role):
		return nil, invalid("role", "user %s has the role %s, and a token cannot have a higher one", u.Name, u.Role)
	case !c.At.Before(b.ExpiresAt) || b.ExpiresAt.After(c.At.Add(maxTokenLife)):
		return nil, invalid("expires_at", "an API token must expire within a year")
	case len(open(s.apiTokens, c.At)) >= maxAPITokens:
		return nil, refuse(Conflict, "there are already %d API tokens; delete those that nobody uses", maxAPITokens)
	}
	for _, old := range sorted(s.apiTokens) {
		if !old.Open(c.At) {
			s.dropAPIToken(old)
		}
	}
	for _, old := range sorted(s.apiTokens) {
		if old.Name == b.Name { // revoking by name must be unambiguous
			return nil, &Error{Code: Conflict, Field: "name", Message: fmt.Sprintf("API token %q already exists (%s); choose another name, or revoke that one", old.Name, old.ID)}
		}
	}
	v := &APIToken{ID: b.ID, Name: b.Name, SecretHash: b.SecretHash, Role: b.Role, UserID: b.UserID, By: b.By, CreatedAt: c.At, ExpiresAt: b.ExpiresAt.UTC()}
	s.putAPIToken(v)
	s.record(c, audit.Record{By: b.By}, audit.Fact{Kind: "token.created", Args: audit.Args{"id": v.ID, "name": v.Name, "role": v.Role, "expires": v.ExpiresAt}})
	return v, nil
}

// validTokenName reports whether the name is printable. Characters beyond ASCII are left to the API,
// since builds may have different Unicode tables.
func validTokenName(name string) bool {
	return name != "" && len(name) <= 100 && strings.Trim(name, " ") == name &&
		!strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f || r == '\ufffd' })
}

// secretInUse reports whether a token or a code is known by the hash.
func (s *State) secretInUse(h Secret) bool {
	for _, v := range s.apiTokens {
		if v.SecretHash == h {
			return true
		}
	}
	for _, v := range s.codes {
		if v.SecretHash == h {
			return true
		}
	}
	return false
}

func (s *State) putAPIToken(v *APIToken) {
	s.apiTokens[v.ID] = v
	s.events = append(s.events, Event{Type: EventAPIToken, ID: v.ID, Name: v.Name, APIToken: v})
}

func (s *State) dropAPIToken(v *APIToken) {
	delete(s.apiTokens, v.ID)
	s.events = append(s.events, Event{Type: EventAPITokenDeleted, ID: v.ID, Name: v.Name})
}

func (b DeleteAPIToken) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	v := s.apiTokens[b.ID]
	if v == nil {
		return nil, refuse(NotFound, "there is no API token %.40s", b.ID)
	}
	s.dropAPIToken(v)
	s.record(c, audit.Record{By: b.By}, audit.Fact{Kind: "token.deleted", Args: audit.Args{"id": v.ID, "name": v.Name}})
	return nil, nil
}

func (b CreateCode) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	u := s.users[b.UserID]
	switch {
	case b.ID == "" || s.codes[b.ID] != nil:
		return nil, invalid("id", "a new code needs a new id")
	case b.Kind != CodeSetup && b.Kind != CodeLogin:
		return nil, invalid("kind", "%.40q is not a kind of code; use setup or login", b.Kind)
	case !b.SecretHash.isHash() || s.secretInUse(b.SecretHash):
		return nil, invalid("secret_hash", "a code needs the SHA-256 of a new secret")
	case !c.At.Before(b.ExpiresAt) || b.ExpiresAt.After(c.At.Add(maxCodeLife)):
		return nil, invalid("expires_at", "a code must expire within a day")
	case b.Kind == CodeSetup && s.HasUsers():
		return nil, refuse(Conflict, "this cluster already has users; sign in, or print a login link with lpmos login-link")
	case b.Kind == CodeSetup && (b.UserID != "" || b.Role != ""):
		return nil, invalid("user_id", "a setup code creates the first admin and cannot name a user or role")
	case b.Kind == CodeLogin && b.UserID != "" && u == nil:
		return nil, refuse(NotFound, "there is no user %.40s", b.UserID)
	case b.Kind == CodeLogin && u != nil && u.Disabled:
		return nil, refuse(Conflict, "user %s is disabled; an admin can enable the user again", u.Name)
	case b.Kind == CodeLogin && u != nil && u.Identity != nil && !s.HasAccess(u, c.At):
		return nil, refuse(Conflict, "the identity provider has not confirmed user %s lately; lpmos login-link without --user always works", u.Name)
	case b.Kind == CodeLogin && (u == nil) != b.Role.Valid():
		return nil, invalid("role", "a login link needs either a user or a role")
	case len(open(s.codes, c.At)) >= maxCodes:
		return nil, refuse(Conflict, "there are already %d unused codes; wait until some have expired", maxCodes)
	}
	if u != nil && u.Identity != nil {
		if err := s.roomForProviderCode(u, c.At); err != nil {
			return nil, err
		}
	}
	for _, old := range sorted(s.codes) {
		if !c.At.Before(old.ExpiresAt) {
			s.dropCode(old)
		}
	}
	for len(s.codes) >= maxCodes { // those that were used make room
		used := slices.DeleteFunc(sorted(s.codes), func(v *OneUseCode) bool { return v.UsedAt.IsZero() })
		s.dropCode(slices.MinFunc(used, func(a, b *OneUseCode) int { return a.UsedAt.Compare(b.UsedAt) }))
	}
	v := &OneUseCode{ID: b.ID, Kind: b.Kind, SecretHash: b.SecretHash, UserID: b.UserID, Role: b.Role, By: b.By, CreatedAt: c.At, ExpiresAt: b.ExpiresAt.UTC()}
	s.putCode(v)
	if v.Kind == CodeLogin {
		name := s.holder(v.UserID)
		s.record(c, audit.Record{By: b.By, User: name}, audit.Fact{Kind: "token.login_link_created", Args: audit.Args{"user": name, "role": v.Role, "expires": v.ExpiresAt}})
	} else {
		s.record(c, audit.Record{By: b.By}, audit.Fact{Kind: "token.setup_code_created", Args: audit.Args{"expires": v.ExpiresAt}})
	}
	return v, nil
}

func (s *State) putCode(v *OneUseCode) {
	s.codes[v.ID] = v
	s.events = append(s.events, Event{Type: EventCode, ID: v.ID, Code: v})
}

func (s *State) dropCode(v *OneUseCode) {
	delete(s.codes, v.ID)
	s.events = append(s.events, Event{Type: EventCodeDeleted, ID: v.ID})
}

// code finds a usable code. Wrong, used and expired codes get the same refusal, so guessing reveals
// nothing.
func (s *State) code(kind string, h Secret, at time.Time) (*OneUseCode, error) {
	if v := s.CodeByHash(h, at); v != nil && v.Kind == kind {
		return v, nil
	}
	again := "print a new one with lpmos setup-code"
	if kind == CodeLogin {
		again = "print a new one with lpmos login-link"
	}
	return nil, refuse(Precondition, "this code is unknown, already used or expired; %s", again)
}

// use marks a code. It is the compare-and-set: whoever finds it open here is the first.
func (s *State) use(v *OneUseCode, at time.Time) {
	used := *v
	used.UsedAt = at
	s.putCode(&used)
}

func (b RedeemSetup) apply(s *State, c Command) (any, error) {
	v, err := s.code(CodeSetup, b.SecretHash, c.At)
	if err != nil {
		return nil, err
	}
	first := b.User
	first.Role = Admin
	if err := first.check(s); err != nil {
		return nil, err
	}
	s.use(v, c.At)
	u := first.make(s, c)
	s.record(c, audit.Record{By: u.Name, User: u.Name}, audit.Fact{Kind: "user.first_admin", Args: audit.Args{"user": u.Name, "code": v.ID}})
	return u, nil
}

func (b RedeemLogin) apply(s *State, c Command) (any, error) {
	v, err := s.code(CodeLogin, b.SecretHash, c.At)
	if err != nil {
		return nil, err
	}
	if err := b.Session.check(s, c); err != nil {
		return nil, err
	}
	s.use(v, c.At)
	got := b.Session.make(s, c, v.UserID, v.Role)
	whose := s.holder(v.UserID)
	s.record(c, audit.Record{By: whose, User: whose, From: got.From, Result: "signed_in"}, audit.Fact{Kind: "session.link_used", Args: audit.Args{"user": whose, "creator": v.By}})
	return got, nil
}
