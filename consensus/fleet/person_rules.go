package fleet

import (
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// LocalName is the reserved name for anyone with access to a node's data directory.
const LocalName = "local"

// validUserName allows only names that cannot be mistaken for each other in the audit.
func validUserName(name string) bool {
	return name != "" && len(name) <= 64 && name != LocalName && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789._@-") == "" &&
		!strings.ContainsAny(name[:1], "._@-")
}

// validPassword reports whether it is the hash of a password in PHC text, or none.
func validPassword(h Secret) bool {
	return h == "" || len(h) <= 512 && h[0] == '$' && !strings.ContainsAny(string(h), " \t\r\n")
}

// check refuses a user that cannot be made.
func (b PutUser) check(s *State) error {
	name := strings.ToLower(b.Name)
	switch {
	case b.ID == "" || s.users[b.ID] != nil:
		return invalid("id", "a new user needs a new id")
	case !validUserName(name):
		return invalid("name", "%.80q is not a valid user name: use a-z, digits and . - _ @ only, starting with a letter or digit, 64 at most; %q is reserved", b.Name, LocalName)
	case !b.Role.Valid():
		return invalid("role", "%.40q is not a role; use viewer, operator or admin", b.Role)
	case !validPassword(b.PasswordHash):
		return invalid("password", "the password of user %s is not a hash in PHC format", name)
	case s.UserByName(name) != nil:
		return &Error{Code: Conflict, Field: "name", Message: "user " + name + " already exists; choose another name"}
	case !s.HasUsers() && b.Role != Admin:
		return invalid("role", "the first user has to be an admin, or nobody could create others")
	case s.SSO().LocalOff:
		return refuse(Conflict, "user %s could not sign in; %s", name, switchLocalOn)
	case len(s.users) >= maxUsers:
		return refuse(Conflict, "there are already %d users; delete those that have left", maxUsers)
	}
	return nil
}

// make creates the user. It has been checked.
func (b PutUser) make(s *State, c Command) *User {
	u := &User{ID: b.ID, Name: strings.ToLower(b.Name), Role: b.Role, PasswordHash: b.PasswordHash, CreatedAt: c.At, ChangedAt: c.At}
	s.putUser(u)
	for _, v := range sorted(s.codes) { // unused setup codes are now obsolete
		if v.Kind == CodeSetup && v.UsedAt.IsZero() {
			s.dropCode(v)
		}
	}
	return u
}

func (b PutUser) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	if err := b.check(s); err != nil {
		return nil, err
	}
	u := b.make(s, c)
	s.record(c, audit.Record{By: b.By, User: u.Name}, audit.Fact{Kind: "user.created", Args: audit.Args{"user": u.Name, "role": u.Role}})
	return u, nil
}

func (s *State) putUser(u *User) {
	s.users[u.ID] = u
	s.events = append(s.events, Event{Type: EventUser, ID: u.ID, Name: u.Name, User: u})
}

// canSignIn reports whether the user could sign in, as far as the cluster knows.
func (s *State) canSignIn(u *User) bool {
	if u.Identity != nil {
		return !u.Disabled && len(u.Identity.Groups) > 0
	}
	return !u.Disabled && !s.SSO().LocalOff
}

// lastAdmin reports whether the user is the only admin who can sign in.
func (s *State) lastAdmin(u *User) bool {
	if u.Role != Admin || !s.canSignIn(u) {
		return false
	}
	for _, other := range s.users {
		if other.ID != u.ID && other.Role == Admin && s.canSignIn(other) {
			return false
		}
	}
	return true
}

func (b ChangeUser) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	old := s.users[b.ID]
	if old == nil {
		return nil, refuse(NotFound, "there is no user %.40s", b.ID)
	}
	if old.Identity != nil && (b.Role != nil && *b.Role != old.Role || b.PasswordHash != nil) {
		return nil, refuse(Conflict, "%s signs in through the identity provider; change the password or the groups there", old.Name)
	}
	u := *old
	var did []audit.Phrase
	if b.Role != nil && *b.Role != u.Role {
		if !b.Role.Valid() {
			return nil, invalid("role", "%.40q is not a role; use viewer, operator or admin", *b.Role)
		}
		u.Role = *b.Role
		did = append(did, audit.Phrase{Kind: "role_changed", Args: audit.Args{"user": u.Name, "from": old.Role, "role": u.Role}})
	}
	if b.PasswordHash != nil && *b.PasswordHash != u.PasswordHash {
		if !validPassword(*b.PasswordHash) {
			return nil, invalid("password", "the password of user %s is not a hash in PHC format", u.Name)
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
	if s.lastAdmin(old) && (u.Role != Admin || u.Disabled) {
		return nil, refuse(Conflict, "%s is the last admin who can sign in; make another user admin first", u.Name)
	}
	u.ChangedAt = c.At
	s.putUser(&u)
	sessions := s.endSessionsOf(u.ID)
	if u.Disabled {
		s.dropHeldBy(u.ID)
	} else {
		s.lowerTokensOf(&u)
	}
	s.record(c, audit.Record{By: b.By, User: u.Name}, audit.Fact{Kind: "user.changed", Args: audit.Args{"changes": did, "sessions": sessions}})
	return &u, nil
}

func (b DeleteUser) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	u := s.users[b.ID]
	switch {
	case u == nil:
		return nil, refuse(NotFound, "there is no user %.40s", b.ID)
	case s.lastAdmin(u):
		return nil, refuse(Conflict, "%s is the last admin who can sign in; make another user admin first", u.Name)
	}
	s.endSessionsOf(u.ID)
	s.dropHeldBy(u.ID)
	delete(s.users, u.ID)
	s.events = append(s.events, Event{Type: EventUserDeleted, ID: u.ID, Name: u.Name})
	s.record(c, audit.Record{By: b.By, User: u.Name}, audit.Fact{Kind: "user.deleted", Args: audit.Args{"user": u.Name}})
	return nil, nil
}

// endSessionsOf ends all sessions of a user and says how many there were.
func (s *State) endSessionsOf(userID string) (n int) {
	for _, v := range sorted(s.sessions) {
		if v.UserID == userID {
			s.dropSession(v)
			n++
		}
	}
	return n
}

// endAllSessions drops all sessions and codes: a restored backup may hold some that have since been
// ended or used.
func (s *State) endAllSessions() {
	for _, v := range sorted(s.sessions) {
		s.dropSession(v)
	}
	for _, v := range sorted(s.codes) {
		s.dropCode(v)
	}
}

// dropHeldBy deletes the user's API tokens and login links.
func (s *State) dropHeldBy(userID string) {
	for _, v := range sorted(s.apiTokens) {
		if v.UserID == userID {
			s.dropAPIToken(v)
		}
	}
	for _, v := range sorted(s.codes) {
		if v.UserID == userID {
			s.dropCode(v)
		}
	}
}

// lowerTokensOf limits the user's tokens to the user's current role.
func (s *State) lowerTokensOf(u *User) {
	for _, v := range sorted(s.apiTokens) {
		if v.UserID == u.ID && !u.Role.AtLeast(v.Role) {
			lower := *v
			lower.Role = u.Role
			s.putAPIToken(&lower)
		}
	}
}
