package fleet

import (
	"fmt"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// phc is the hash of a password, as far as the rules look at it.
const phc = people.Secret("$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA")

// user is a command that makes a user of that name and role.
func user(name string, role people.Role) PutUser {
	return PutUser{ID: "u-" + name, Name: name, Role: role, PasswordHash: phc, By: "ann"}
}

func ptr[T any](v T) *T { return &v }

// withUsers returns a rig with an admin, ann, an operator, oli, and a viewer, vic.
func withUsers(r *rig) *rig {
	r.must(user("ann", people.Admin), user("oli", people.Operator), user("vic", people.Viewer))
	return r
}

// session is a sign-in with a secret of that name.
func session(userID, secret string) CreateSession {
	return CreateSession{SecretHash: people.HashSecret(secret), UserID: userID, From: "192.0.2.7"}
}

func (r *rig) apiToken(name, userID string, role people.Role) CreateAPIToken {
	return CreateAPIToken{ID: "k-" + name, Name: name, SecretHash: people.HashSecret(name), Role: role, UserID: userID, ExpiresAt: r.at.Add(24 * time.Hour), By: "ann"}
}

func (r *rig) setupCode(name string) CreateCode {
	return CreateCode{ID: "c-" + name, Kind: people.CodeSetup, SecretHash: people.HashSecret(name), ExpiresAt: r.at.Add(15 * time.Minute), By: people.LocalName}
}

func (r *rig) loginCode(name, userID string, role people.Role) CreateCode {
	return CreateCode{ID: "c-" + name, Kind: people.CodeLogin, SecretHash: people.HashSecret(name), UserID: userID, Role: role, ExpiresAt: r.at.Add(10 * time.Minute), By: people.LocalName}
}

// anyPersonBody is anyBody for user commands.
func anyPersonBody(t *rapid.T, r *rig) Body {
	if r.s.level >= LevelConsent && rapid.Bool().Draw(t, "about the provider") {
		return anySSOBody(t, r)
	}
	name := rapid.SampledFrom([]string{"ann", "bob", "eve"}).Draw(t, "user name")
	id := "u-" + name
	role := rapid.SampledFrom([]people.Role{people.Viewer, people.Operator, people.Admin, people.Admin, "king"}).Draw(t, "role")
	secret := people.HashSecret(rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "secret"))
	thing := "k-" + rapid.SampledFrom([]string{"1", "2", "3"}).Draw(t, "thing")
	expires := r.at.Add(time.Duration(rapid.IntRange(0, 30).Draw(t, "lasts")) * time.Second)
	of := rapid.SampledFrom([]string{"", id}).Draw(t, "of")
	switch rapid.IntRange(0, 12).Draw(t, "person kind") {
	case 0, 1:
		return PutUser{ID: id, Name: name, Role: role, PasswordHash: phc, By: "ann"}
	case 2, 3:
		b := ChangeUser{ID: id, By: "ann"}
		switch rapid.IntRange(0, 2).Draw(t, "what of a user") {
		case 0:
			b.Role = &role
		case 1:
			b.PasswordHash = ptr(people.Secret(fmt.Sprint("$", rapid.IntRange(0, 2).Draw(t, "password"))))
		default:
			b.Disabled = ptr(rapid.Bool().Draw(t, "disabled"))
		}
		return b
	case 4:
		return DeleteUser{ID: id, By: "ann"}
	case 5:
		return CreateSession{SecretHash: secret, UserID: id, ExpiresAt: expires}
	case 6:
		return TouchSession{SecretHash: secret}
	case 7:
		return EndSession{SecretHash: secret, By: "ann"}
	case 8:
		return CreateAPIToken{ID: thing, Name: name, SecretHash: secret, Role: role, UserID: of, ExpiresAt: expires, By: "ann"}
	case 9:
		return DeleteAPIToken{ID: thing, By: "ann"}
	case 10:
		b := CreateCode{ID: thing, Kind: rapid.SampledFrom([]string{people.CodeSetup, people.CodeLogin}).Draw(t, "code kind"), SecretHash: secret, ExpiresAt: expires, By: "ann"}
		if b.Kind == people.CodeLogin {
			if b.UserID = of; of == "" {
				b.Role = role
			}
		}
		return b
	case 11:
		return RedeemSetup{SecretHash: secret, User: people.PutUser{ID: id, Name: name}}
	default:
		if rapid.Bool().Draw(t, "failed") {
			return NoteFailedLogins{Items: []people.FailedLogins{{Name: name, Count: 3}}}
		}
		return RedeemLogin{SecretHash: secret, Session: people.CreateSession{SecretHash: people.HashSecret(thing)}}
	}
}

// checkPeople checks invariants no commands may break.
func checkPeople(t *rapid.T, s *State) {
	admins, names := 0, map[string]bool{}
	for _, u := range s.Users() {
		if u.Role == people.Admin && !u.Disabled {
			admins++
		}
		if names[u.Name] {
			t.Fatalf("there are two users %s", u.Name)
		}
		names[u.Name] = true
	}
	if s.HasUsers() && admins == 0 && people.KeptSSO(&s.Directory) == nil {
		t.Fatalf("nobody of %v can make others", s.Users())
	}
	for _, v := range people.KeptSessions(&s.Directory) {
		if u := s.User(v.UserID); v.UserID != "" && (u == nil || u.Disabled || u.Identity == nil && v.CreatedAt.Before(u.ChangedAt)) || v.UserID == "" && !v.Role.Valid() {
			t.Fatalf("session %+v is of user %+v", v, u)
		}
	}
	for _, v := range people.KeptAPITokens(&s.Directory) {
		if u := s.User(v.UserID); v.UserID != "" && (u == nil || u.Disabled || !u.Role.AtLeast(v.Role)) {
			t.Fatalf("token %+v is of user %+v", v, u)
		}
	}
	for _, v := range people.KeptCodes(&s.Directory) {
		if v.Kind == people.CodeSetup && v.UsedAt.IsZero() && s.HasUsers() {
			t.Fatalf("setup code %+v makes a first user where there is one", v)
		}
	}
}
