package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestARoleMayWhatThoseBeforeItMay(t *testing.T) {
	for _, c := range []struct {
		has, wants people.Role
		may        bool
	}{
		{people.Viewer, people.Viewer, true}, {people.Viewer, people.Operator, false}, {people.Viewer, people.Admin, false},
		{people.Operator, people.Viewer, true}, {people.Operator, people.Operator, true}, {people.Operator, people.Admin, false},
		{people.Admin, people.Viewer, true}, {people.Admin, people.Operator, true}, {people.Admin, people.Admin, true},
		{"", people.Viewer, false}, {"king", people.Viewer, false}, {people.Admin, "", false}, {people.Admin, "king", false}, {"", "", false},
	} {
		if got := c.has.AtLeast(c.wants); got != c.may {
			t.Errorf("%q may do what %q may: %v", c.has, c.wants, got)
		}
	}
}

// withPeople is a rig with three users, a session, a token and a login link of each,
// and some that are nobody's.
func withPeople(t testing.TB) *rig {
	r := withUsers(newRig(t))
	for _, name := range []string{"ann", "oli", "vic"} {
		r.must(session("u-"+name, name+"'s session"))
		r.must(r.apiToken(name, "u-"+name, people.Viewer))
		r.must(r.loginCode("link of "+name, "u-"+name, ""))
	}
	r.must(r.apiToken("ci", "", people.Operator))
	r.must(r.loginCode("link", "", people.Admin))
	return r
}

func TestTheRulesAboutPeople(t *testing.T) {
	long := strings.Repeat("x", 65)
	named := func(name string) PutUser { b := user("new", people.Viewer); b.Name = name; return b }
	cases := []struct {
		name  string
		body  func(r *rig) Body
		code  Code
		words string
	}{
		{"a user", func(*rig) Body { return user("eve", people.Viewer) }, "", ""},
		{"a user without a password", func(*rig) Body { return PutUser{ID: "u-eve", Name: "eve", Role: people.Admin} }, "", ""},
		{"a user without id", func(*rig) Body { return PutUser{Name: "eve", Role: people.Admin} }, Invalid, "unique"},
		{"a user with an id of another", func(*rig) Body { return PutUser{ID: "u-ann", Name: "eve", Role: people.Admin} }, Invalid, "unique"},
		{"a user with a name of another", func(*rig) Body { return named("ANN") }, Conflict, "user ann already"},
		{"a user without name", func(*rig) Body { return named("") }, Invalid, "invalid username"},
		{"a user with a space", func(*rig) Body { return named("ann b") }, Invalid, "invalid username"},
		{"a user with a letter that looks like another", func(*rig) Body { return named("аnn") }, Invalid, "invalid username"},
		{"a user with a long name", func(*rig) Body { return named(long) }, Invalid, "invalid username"},
		{"a user who begins with a dash", func(*rig) Body { return named("-f") }, Invalid, "invalid username"},
		{"a user called like the socket", func(*rig) Body { return named("Local") }, Invalid, "invalid username"},
		{"a user with a made-up role", func(*rig) Body { return user("eve", "king") }, Invalid, "invalid role"},
		{"a user with a password that is not hashed", func(*rig) Body {
			return PutUser{ID: "u-eve", Name: "eve", Role: people.Viewer, PasswordHash: "correct horse"}
		}, Invalid, "PHC"},

		{"another role", func(*rig) Body { return ChangeUser{ID: "u-vic", Role: ptr(people.Operator)} }, "", ""},
		{"a made-up role", func(*rig) Body { return ChangeUser{ID: "u-vic", Role: ptr(people.Role("king"))} }, Invalid, "invalid role"},
		{"a plain password", func(*rig) Body { return ChangeUser{ID: "u-vic", PasswordHash: ptr(people.Secret("hunter2"))} }, Invalid, "PHC"},
		{"nothing of a user", func(*rig) Body { return ChangeUser{ID: "u-vic"} }, "", ""},
		{"a user nobody knows", func(*rig) Body { return ChangeUser{ID: "u-nobody"} }, NotFound, "user u-nobody not found"},
		{"the last admin made less", func(*rig) Body { return ChangeUser{ID: "u-ann", Role: ptr(people.Operator)} }, Conflict, "another user an admin first"},
		{"the last admin disabled", func(*rig) Body { return ChangeUser{ID: "u-ann", Disabled: ptr(true)} }, Conflict, "another user an admin first"},
		{"the last admin deleted", func(*rig) Body { return DeleteUser{ID: "u-ann"} }, Conflict, "another user an admin first"},
		{"one of two admins deleted", func(r *rig) Body { r.must(user("eve", people.Admin)); return DeleteUser{ID: "u-ann"} }, "", ""},
		{"the last admin who is not disabled", func(r *rig) Body {
			r.must(user("eve", people.Admin))
			r.must(ChangeUser{ID: "u-eve", Disabled: ptr(true)})
			return DeleteUser{ID: "u-ann"}
		}, Conflict, "last admin"},
		{"a user deleted", func(*rig) Body { return DeleteUser{ID: "u-vic"} }, "", ""},
		{"nobody deleted", func(*rig) Body { return DeleteUser{ID: "u-nobody"} }, NotFound, "user u-nobody not found"},

		{"a session", func(*rig) Body { return session("u-vic", "new") }, "", ""},
		{"a session for the password as it is", func(*rig) Body {
			b := session("u-vic", "new")
			b.Checked = people.HashSecret(string(phc))
			return b
		}, "", ""},
		{"a session for the password of before", func(r *rig) Body {
			b := session("u-vic", "new")
			b.Checked = people.HashSecret(string(phc))
			r.must(ChangeUser{ID: "u-vic", PasswordHash: ptr(phc + "x")})
			return b
		}, Conflict, "was just changed"},
		{"a session of nobody", func(*rig) Body { return session("", "new") }, NotFound, "user  not found"},
		{"a session of a user who is disabled", func(r *rig) Body {
			r.must(ChangeUser{ID: "u-vic", Disabled: ptr(true)})
			return session("u-vic", "new")
		}, Conflict, "disabled"},
		{"a session with another's secret", func(*rig) Body { return session("u-vic", "ann's session") }, Invalid, "unique session secret"},
		{"a session without a hash", func(*rig) Body { return CreateSession{SecretHash: "new", UserID: "u-vic"} }, Invalid, "SHA-256"},
		{"a session that is over", func(r *rig) Body {
			b := session("u-vic", "new")
			b.ExpiresAt = r.at
			return b
		}, Invalid, "in the future"},
		{"a session in use", func(*rig) Body { return TouchSession{SecretHash: people.HashSecret("ann's session")} }, "", ""},
		{"a session nobody knows in use", func(*rig) Body { return TouchSession{SecretHash: people.HashSecret("x")} }, NotFound, "sign in again"},
		{"a session ended", func(*rig) Body { return EndSession{SecretHash: people.HashSecret("ann's session")} }, "", ""},
		{"no session ended", func(*rig) Body { return EndSession{SecretHash: people.HashSecret("x")} }, "", ""},

		{"a token", func(r *rig) Body { return r.apiToken("new", "", people.Admin) }, "", ""},
		{"a token that may more than its user", func(r *rig) Body { return r.apiToken("new", "u-vic", people.Operator) }, Invalid, "cannot have a higher role"},
		{"a token of nobody there is", func(r *rig) Body { return r.apiToken("new", "u-nobody", people.Viewer) }, NotFound, "user u-nobody not found"},
		{"a token of a user who is disabled", func(r *rig) Body {
			r.must(ChangeUser{ID: "u-vic", Disabled: ptr(true)})
			return r.apiToken("new", "u-vic", people.Viewer)
		}, Conflict, "disabled"},
		{"a token with a made-up role", func(r *rig) Body { return r.apiToken("new", "", "king") }, Invalid, "invalid role"},
		{"a token without a name", func(r *rig) Body { b := r.apiToken("new", "", people.Viewer); b.Name = ""; return b }, Invalid, "name is required"},
		{"a token with an escape in its name", func(r *rig) Body { b := r.apiToken("new", "", people.Viewer); b.Name = "ci\x1b[2K"; return b }, Invalid, "printable"},
		{"a token with a space at its end", func(r *rig) Body { b := r.apiToken("new", "", people.Viewer); b.Name = "ci "; return b }, Invalid, "trailing spaces"},
		{"a token with the name of another", func(r *rig) Body { b := r.apiToken("new", "", people.Viewer); b.Name = "ci"; return b }, Conflict, "API token \"ci\" already exists (k-ci)"},
		{"a token without an end", func(r *rig) Body { b := r.apiToken("new", "", people.Viewer); b.ExpiresAt = time.Time{}; return b }, Invalid, "within a year"},
		{"a token for two years", func(r *rig) Body {
			b := r.apiToken("new", "", people.Viewer)
			b.ExpiresAt = r.at.AddDate(2, 0, 0)
			return b
		}, Invalid, "within a year"},
		{"a token with the secret of another", func(r *rig) Body {
			b := r.apiToken("new", "", people.Viewer)
			b.SecretHash = people.HashSecret("ci")
			return b
		}, Invalid, "a unique secret"},
		{"a token with the id of another", func(r *rig) Body { b := r.apiToken("new", "", people.Viewer); b.ID = "k-ci"; return b }, Invalid, "unique"},
		{"a token deleted", func(*rig) Body { return DeleteAPIToken{ID: "k-ci"} }, "", ""},
		{"no token deleted", func(*rig) Body { return DeleteAPIToken{ID: "k-x"} }, NotFound, "API token k-x not found"},

		{"a login link", func(r *rig) Body { return r.loginCode("new", "u-vic", "") }, "", ""},
		{"a login link for nobody with a role", func(r *rig) Body { return r.loginCode("new", "", people.Viewer) }, "", ""},
		{"a login link for nobody", func(r *rig) Body { return r.loginCode("new", "", "") }, Invalid, "either a user or a role"},
		{"a login link that gives a user another role", func(r *rig) Body { return r.loginCode("new", "u-vic", people.Admin) }, Invalid, "either a user or a role"},
		{"a login link for nobody there is", func(r *rig) Body { return r.loginCode("new", "u-nobody", "") }, NotFound, "user u-nobody not found"},
		{"a login link for a user who is disabled", func(r *rig) Body {
			r.must(ChangeUser{ID: "u-vic", Disabled: ptr(true)})
			return r.loginCode("new", "u-vic", "")
		}, Conflict, "disabled"},
		{"a setup code where there are users", func(r *rig) Body { return r.setupCode("new") }, Conflict, "already has users"},
		{"a code of another kind", func(r *rig) Body { b := r.loginCode("new", "u-vic", ""); b.Kind = "back door"; return b }, Invalid, "invalid code kind"},
		{"a code for two days", func(r *rig) Body {
			b := r.loginCode("new", "u-vic", "")
			b.ExpiresAt = r.at.AddDate(0, 0, 2)
			return b
		}, Invalid, "within a day"},
		{"a code with the secret of another", func(r *rig) Body {
			b := r.loginCode("new", "u-vic", "")
			b.SecretHash = people.HashSecret("link")
			return b
		}, Invalid, "a unique secret"},
		{"a login", func(*rig) Body {
			return RedeemLogin{SecretHash: people.HashSecret("link of vic"), Session: people.CreateSession(session("u-ann", "new"))}
		}, "", ""},
		{"a login with a session of another", func(*rig) Body {
			return RedeemLogin{SecretHash: people.HashSecret("link of vic"), Session: people.CreateSession(session("", "ann's session"))}
		}, Invalid, "unique session secret"},
		{"a setup with a login link", func(*rig) Body {
			return RedeemSetup{SecretHash: people.HashSecret("link"), User: people.PutUser(user("eve", people.Admin))}
		}, Precondition, "unknown, already used or expired"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := withPeople(t)
			b := c.body(r)
			if c.code == "" {
				r.must(b)
				return
			}
			if err := r.refused(c.code, b); !strings.Contains(err.Message, c.words) {
				t.Errorf("the refusal is %q", err.Message)
			}
		})
	}
}

func TestTheFirstUserIsAnAdmin(t *testing.T) {
	r := newRig(t)
	r.refused(Invalid, user("vic", people.Viewer))
	r.must(r.setupCode("one"))
	r.must(r.setupCode("two"))
	got, err := r.do(RedeemSetup{SecretHash: people.HashSecret("one"), User: people.PutUser{ID: "u-1", Name: "Ann", PasswordHash: phc}})
	if u, ok := got.(*people.User); err != nil || !ok || u.Name != "ann" || u.Role != people.Admin || u.PasswordHash != phc || r.s.UserByName("ANN") != u {
		t.Fatalf("the first is %+v (%v)", got, err)
	}
	if r.s.CodeByHash(people.HashSecret("two"), r.at) != nil {
		t.Error("another setup code is good still")
	}
	wantAudit(t, r, "ann is the first user, admin, by setup code c-one",
		"local made a setup code, good until 2026-03-01T12:15:02Z", "local made a setup code, good until 2026-03-01T12:15:01Z")
	// Creating a user any other way also voids setup codes.
	r = newRig(t)
	r.must(r.setupCode("one"), user("ann", people.Admin))
	r.refused(Precondition, RedeemSetup{SecretHash: people.HashSecret("one"), User: people.PutUser(user("eve", people.Admin))})
}

// Wrong, used and expired codes look the same.
func TestACodeThatIsNotGoodTellsNothing(t *testing.T) {
	said := map[string]bool{}
	for name, spoil := range map[string]func(r *rig) people.Secret{
		"wrong": func(*rig) people.Secret { return people.HashSecret("wrong") },
		"empty": func(*rig) people.Secret { return "" },
		"used": func(r *rig) people.Secret {
			r.must(RedeemLogin{SecretHash: people.HashSecret("link"), Session: people.CreateSession(session("", "s"))})
			return people.HashSecret("link")
		},
		"expired":    func(r *rig) people.Secret { r.at = r.at.Add(10 * time.Minute); return people.HashSecret("link") },
		"of who was": func(r *rig) people.Secret { r.must(DeleteUser{ID: "u-vic"}); return people.HashSecret("link of vic") },
		"of another epoch": func(r *rig) people.Secret {
			r.must(PutCluster{Cluster{ID: "c"}}, RaiseEpoch{})
			return people.HashSecret("link")
		},
	} {
		r := withPeople(t)
		err := r.refused(Precondition, RedeemLogin{SecretHash: spoil(r), Session: people.CreateSession(session("", "new"))})
		said[fmt.Sprint(err.Code, err.Message, err.Field, err.Changed)] = true
		if len(said) != 1 {
			t.Errorf("%s reads otherwise: %v", name, said)
		}
	}
}

func TestALoginLinkGivesWhatItSays(t *testing.T) {
	r := withPeople(t)
	for link, want := range map[string]people.Session{"link": {Role: people.Admin}, "link of vic": {UserID: "u-vic"}} {
		got, err := r.do(RedeemLogin{SecretHash: people.HashSecret(link), Session: people.CreateSession(session("u-ann", "by "+link))})
		if v, ok := got.(*people.Session); err != nil || !ok || v.UserID != want.UserID || v.Role != want.Role || v.From != "192.0.2.7" ||
			r.s.SessionByHash(people.HashSecret("by "+link), r.at) != v {
			t.Errorf("%s gives %+v (%v)", link, got, err)
		}
	}
}

// One success, however many try, in whatever entries they come.
func TestOneOfAHundredRedeemsSucceeds(t *testing.T) {
	redeem := map[string]func(i int) Body{
		"setup": func(i int) Body {
			return RedeemSetup{SecretHash: people.HashSecret("code"), User: people.PutUser(user(fmt.Sprint("user", i), people.Admin))}
		},
		"login": func(i int) Body {
			return RedeemLogin{SecretHash: people.HashSecret("code"), Session: people.CreateSession(session("", fmt.Sprint("session", i)))}
		},
		"join": func(i int) Body { return RedeemToken{ID: "j", SecretHash: "code", NodeID: fmt.Sprint("n", i)} },
	}
	for name, body := range redeem {
		for _, together := range []int{1, 7, 100} {
			r := newRig(t)
			r.must(r.setupCode("other"), CreateToken{ID: "j", SecretHash: "code", ExpiresAt: r.at.Add(time.Hour)})
			code := r.setupCode("code")
			if name == "login" {
				code = r.loginCode("code", "", people.Admin)
			}
			r.must(code)
			won := 0
			var cmds []Command
			for i := range 100 {
				cmds = append(cmds, r.command(body(i)))
				if len(cmds) == together || i == 99 {
					r.s.ApplyAll(r.index, cmds, func(c Command, result any, err error) {
						if err == nil {
							won++
						} else if ErrorCode(err) != Precondition && ErrorCode(err) != Conflict {
							t.Errorf("%s: refused with %v", name, err)
						}
						// A retry after a lost answer gets the same result.
						if again, err2, done := r.s.Outcome(c.ID); !done || again != result && err == nil || fmt.Sprint(err2) != fmt.Sprint(err) {
							t.Errorf("%s: again it gives %v (%v), first %v (%v)", name, again, err2, result, err)
						}
					})
					cmds = nil
				}
			}
			if got := len(r.s.Users()) + len(r.s.Sessions(r.at)); won != 1 || name != "join" && got != 1 {
				t.Errorf("%s, %d in an entry: %d succeeded, %d users and sessions", name, together, won, got)
			}
		}
	}
}

// A user's credentials are void as of the revoking entry.
func TestWhoIsDisabledHoldsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		do      Body
		session bool        // valid afterwards
		token   people.Role // the token's role afterwards, "" if it is gone
		link    bool
	}{
		"disabled":        {ChangeUser{ID: "u-oli", Disabled: ptr(true)}, false, "", false},
		"deleted":         {DeleteUser{ID: "u-oli"}, false, "", false},
		"made less":       {ChangeUser{ID: "u-oli", Role: ptr(people.Viewer)}, false, people.Viewer, true},
		"made more":       {ChangeUser{ID: "u-oli", Role: ptr(people.Admin)}, false, people.Operator, true},
		"a new password":  {ChangeUser{ID: "u-oli", PasswordHash: ptr(phc + "x")}, false, people.Operator, true},
		"nothing is new":  {ChangeUser{ID: "u-oli", Role: ptr(people.Operator), PasswordHash: ptr(phc), Disabled: ptr(false)}, true, people.Operator, true},
		"another is gone": {DeleteUser{ID: "u-vic"}, true, people.Operator, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := withPeople(t)
			r.must(r.apiToken("olis", "u-oli", people.Operator))
			r.must(c.do)
			ended := false
			for _, ev := range r.events {
				ended = ended || ev.Type == EventSessionEnded && ev.ID == people.SessionID(people.HashSecret("oli's session"))
			}
			if ended == c.session {
				t.Errorf("that the session has ended is told: %v", ended)
			}
			check := func(s *State) {
				if got := s.SessionByHash(people.HashSecret("oli's session"), r.at); (got != nil) != c.session {
					t.Errorf("the session is %v", got)
				}
				var may people.Role
				if v := s.APITokenByHash(people.HashSecret("olis"), r.at); v != nil {
					may = v.Role
				}
				if may != c.token {
					t.Errorf("the token may %q, want %q", may, c.token)
				}
				if got := s.CodeByHash(people.HashSecret("link of oli"), r.at); (got != nil) != c.link {
					t.Errorf("the login link is %v", got)
				}
				if s.SessionByHash(people.HashSecret("ann's session"), r.at) == nil || s.APITokenByHash(people.HashSecret("ci"), r.at) == nil {
					t.Error("what others hold is gone")
				}
			}
			check(r.s)
			restored, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
			if err != nil {
				t.Fatal(err)
			}
			check(restored)
			if u := r.s.User("u-oli"); u != nil && u.Disabled {
				r.must(ChangeUser{ID: "u-oli", Disabled: ptr(false)})
				check(r.s) // what is void stays so
			}
		})
	}
}

func TestASessionEndsWhenNobodyUsesItAndAfterHalfADay(t *testing.T) {
	r := withUsers(newRig(t))
	h := people.HashSecret("s")
	r.must(session("u-ann", "s"))
	began := r.at
	good := func(at time.Time) bool { return r.s.SessionByHash(h, at) != nil }
	if !good(began.Add(people.SessionIdle-1)) || good(began.Add(people.SessionIdle)) {
		t.Error("a session that nobody uses lasts longer or shorter")
	}
	r.must(TouchSession{SecretHash: h}) // at once: not worth a change
	if len(r.events) > 0 {
		t.Errorf("a touch at once tells %v", r.events)
	}
	for r.at.Before(began.Add(people.SessionLife - people.TouchEvery)) {
		r.at = r.at.Add(people.TouchEvery)
		r.must(TouchSession{SecretHash: h})
	}
	if !good(began.Add(people.SessionLife-1)) || good(began.Add(people.SessionLife)) {
		t.Errorf("a session that is used lasts longer or shorter: %+v", r.s.Sessions(r.at))
	}
	r.at = began.Add(people.SessionLife)
	r.refused(NotFound, TouchSession{SecretHash: h})
	short := session("u-ann", "short")
	short.ExpiresAt = r.at.Add(time.Minute)
	long := session("u-ann", "long")
	long.ExpiresAt = r.at.AddDate(1, 0, 0)
	r.must(short, long)
	if v := r.s.SessionByHash(people.HashSecret("long"), r.at); v == nil || !v.ExpiresAt.Equal(r.at.Add(people.SessionLife)) {
		t.Errorf("a session for a year is %+v", v)
	}
	if r.s.SessionByHash(people.HashSecret("short"), r.at.Add(time.Minute)) != nil {
		t.Error("a session for a minute lasts longer")
	}
	if len(people.KeptSessions(&r.s.Directory)) != 2 {
		t.Errorf("what has expired is kept: %v", people.KeptSessions(&r.s.Directory))
	}
}

func TestNobodyIsKeptOutByOldSessions(t *testing.T) {
	r := withUsers(newRig(t))
	var bodies []Body
	for i := range people.MaxUserSessions {
		bodies = append(bodies, session("u-ann", fmt.Sprint("ann", i)))
	}
	r.must(bodies...)
	r.at = r.at.Add(people.TouchEvery)
	r.must(TouchSession{SecretHash: people.HashSecret("ann0")}, session("u-ann", "one more"))
	if r.s.SessionByHash(people.HashSecret("ann0"), r.at) == nil || r.s.SessionByHash(people.HashSecret("ann1"), r.at) != nil || len(people.KeptSessions(&r.s.Directory)) != people.MaxUserSessions {
		t.Error("it is not the session that was seen last the longest ago that makes room")
	}
	for u := range people.MaxSessions/people.MaxUserSessions - 1 {
		r.must(user(fmt.Sprint("user", u), people.Viewer))
		for i := range people.MaxUserSessions {
			r.must(session(fmt.Sprint("u-user", u), fmt.Sprint(u, i)))
		}
	}
	r.must(session("u-vic", "vic"))
	if len(people.KeptSessions(&r.s.Directory)) != people.MaxSessions || r.s.SessionByHash(people.HashSecret("vic"), r.at) == nil {
		t.Errorf("there are %d sessions", len(people.KeptSessions(&r.s.Directory)))
	}
}

func TestThereIsAnEndToTokensAndCodes(t *testing.T) {
	r := withUsers(newRig(t))
	for i := range people.MaxAPITokens {
		r.must(r.apiToken(fmt.Sprint(i), "", people.Viewer))
	}
	r.refused(Conflict, r.apiToken("more", "", people.Viewer))
	for i := range people.MaxCodes {
		r.must(r.loginCode(fmt.Sprint("c", i), "", people.Viewer))
	}
	r.refused(Conflict, r.loginCode("more", "", people.Viewer))
	r.must(RedeemLogin{SecretHash: people.HashSecret("c7"), Session: people.CreateSession(session("", "s"))})
	r.must(r.loginCode("more", "", people.Viewer)) // in place of the one that was used
	r.at = r.at.Add(24 * time.Hour)
	if r.s.APITokenByHash(people.HashSecret("5"), r.at) != nil || len(r.s.APITokens(r.at)) != 0 {
		t.Error("a token is good after its time")
	}
	r.must(r.apiToken("again", "", people.Viewer))
	r.must(r.loginCode("once again", "", people.Viewer))
	if len(people.KeptAPITokens(&r.s.Directory)) != 1 || len(people.KeptCodes(&r.s.Directory)) != 1 {
		t.Errorf("what has expired is kept: %d tokens, %d codes", len(people.KeptAPITokens(&r.s.Directory)), len(people.KeptCodes(&r.s.Directory)))
	}
}

func TestFailedSignInsAreToldOnceAMinuteAName(t *testing.T) {
	r := withUsers(newRig(t))
	before := len(r.s.audit)
	try := func(items ...people.FailedLogins) {
		t.Helper()
		r.must(NoteFailedLogins{Items: items})
	}
	for range 30 { // a second apart
		try(people.FailedLogins{Name: "ANN", From: "192.0.2.9", Count: 200}, people.FailedLogins{Name: "hunter2", From: "192.0.2.9", Count: 3},
			people.FailedLogins{Name: "swordfish", From: "192.0.2.8", Count: 4}, people.FailedLogins{Name: "oli"})
	}
	if got := len(r.s.audit) - before; got != 2 {
		t.Fatalf("half a minute of them gives %d records", got)
	}
	wantFirst := []string{`sign-ins refused for names that nobody has: 7, the last from "192.0.2.8"`, `sign-ins refused for user ann: 200, the last from "192.0.2.9"`}
	for i, a := range r.s.Audit(2) {
		if a.What != wantFirst[i] {
			t.Errorf("the record is %+v", a)
		}
	}
	if all := string(snapshotOf(t, r.s)); strings.Contains(all, "hunter2") || strings.Contains(all, "swordfish") {
		t.Error("what somebody typed is kept, which may be a password")
	}
	r.at = r.at.Add(time.Minute)
	try(people.FailedLogins{Name: "ann", Count: 1})
	if got := len(r.s.audit) - before; got != 3 {
		t.Errorf("after a minute there are %d records", got)
	}
}

// Hashes are in the log and in snapshots. Nobody else gets to see them.
func TestSecretsAreNotShown(t *testing.T) {
	r := withPeople(t)
	secrets := []string{string(phc)}
	for _, text := range []string{"ann's session", "ann", "link of ann", "link"} {
		secrets = append(secrets, string(people.HashSecret(text)))
	}
	bodies := []Body{user("eve", people.Viewer), ChangeUser{ID: "u-eve", PasswordHash: ptr(phc + "x")}, session("u-ann", "x"),
		RedeemLogin{SecretHash: people.HashSecret("link"), Session: people.CreateSession(session("", "y"))}}
	secrets = append(secrets, string(people.HashSecret("x")), string(people.HashSecret("y")))
	var shown []string
	show := func(v any) {
		b, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		shown = append(shown, string(b), fmt.Sprintf("%v %+v %#v", v, v, v))
		if _, event := v.(Event); !event { // a verb that fits no pointer shows all that is behind it
			shown = append(shown, fmt.Sprintf("%s %q %x", v, v, v))
		}
	}
	for _, b := range bodies {
		shown = append(shown, fmt.Sprintf("%v %+v %#v", b, b, b))
		result, err := r.do(b)
		if err != nil {
			t.Fatal(err)
		}
		show(result)
		for _, ev := range r.events {
			show(ev)
		}
	}
	for _, v := range r.s.Users() {
		show(*v)
	}
	for _, v := range r.s.Sessions(r.at) {
		show(*v)
	}
	for _, v := range r.s.APITokens(r.at) {
		show(*v)
	}
	for _, v := range people.KeptCodes(&r.s.Directory) {
		show(*r.s.Code(v.ID))
	}
	show(r.s.Audit(1000))
	for _, text := range shown {
		for _, secret := range secrets {
			if strings.Contains(text, secret) || strings.Contains(text, fmt.Sprintf("%x", secret)) {
				t.Errorf("%s is in %s", secret, text)
			}
		}
	}
	if whole := string(snapshotOf(t, r.s)); !strings.Contains(whole, secrets[0]) || !strings.Contains(whole, secrets[1]) {
		t.Error("a snapshot lacks them")
	}
}

func TestASnapshotThatWouldLetSomebodyInIsRefused(t *testing.T) {
	r := withPeople(t)
	r.must(session("u-ann", "s"))
	whole := string(snapshotOf(t, r.s))
	if _, err := Restore(strings.NewReader(whole)); err != nil {
		t.Fatal(err)
	}
	hash := string(people.HashSecret("ann's session"))
	for name, c := range map[string][2]string{
		"a user of no role":           {`"name":"vic","role":"viewer"`, `"name":"vic","role":"king"`},
		"a user twice by name":        {`"id":"u-vic","name":"vic"`, `"id":"u-vic","name":"oli"`},
		"a user twice by id":          {`"id":"u-vic","name":"vic"`, `"id":"u-oli","name":"vic"`},
		"a user called like nobody":   {`"name":"vic"`, `"name":"local"`},
		"a user with a bad password":  {`"password_hash":"$argon2id`, `"password_hash":"argon2id`},
		"no admin":                    {`"name":"ann","role":"admin"`, `"name":"ann","role":"operator"`},
		"a session of nobody":         {`"user_id":"u-ann","from"`, `"user_id":"u-nobody","from"`},
		"a session with a role":       {`"user_id":"u-ann","from"`, `"user_id":"u-ann","role":"admin","from"`},
		"a session of no user":        {`"user_id":"u-ann","from"`, `"from"`},
		"a session without a hash":    {`"secret_hash":"` + hash + `"`, `"secret_hash":""`},
		"a session of another hash":   {`"secret_hash":"` + hash + `"`, `"secret_hash":"` + string(people.HashSecret("x")) + `"`},
		"a session for ever":          {`"expires_at":"2026-03-02T00:00:04Z","secret_hash":"` + hash, `"expires_at":"2027-03-02T00:00:04Z","secret_hash":"` + hash},
		"a token that may more":       {`"name":"vic","role":"viewer","user_id"`, `"name":"vic","role":"admin","user_id"`},
		"a token of no role":          {`"name":"ci","role":"operator"`, `"name":"ci","role":"root"`},
		"a token known by another's":  {string(people.HashSecret("ci")), string(people.HashSecret("vic"))},
		"a code of no kind":           {`"kind":"login"`, `"kind":"back door"`},
		"a code for a first user":     {`"kind":"login","role":"admin"`, `"kind":"setup"`},
		"a code known by a token's":   {string(people.HashSecret("link")), string(people.HashSecret("vic"))},
		"an audit record changed":     {`ann made user vic, viewer`, `ann made user vic, admin!`},
		"an audit record of no place": {`"seq":2,`, `"seq":3,`},
	} {
		if !strings.Contains(whole, c[0]) {
			t.Fatalf("%s: %q is not in\n%s", name, c[0], whole)
		}
		if _, err := Restore(strings.NewReader(strings.Replace(whole, c[0], c[1], 1))); err == nil {
			t.Errorf("%s: it was taken", name)
		}
	}
}

// A backup that is restored may know a token that was revoked after it was made.
func TestANewEpochKeepsNoAPIToken(t *testing.T) {
	r := withPeople(t)
	r.must(PutCluster{Cluster{ID: "c1"}})
	before := r.s.Clone()
	if len(people.KeptAPITokens(&before.Directory)) == 0 {
		t.Fatal("no tokens to begin with")
	}
	r.must(RaiseEpoch{Reason: "restored", By: "ann"})
	if n := len(people.KeptAPITokens(&r.s.Directory)); n != 0 {
		t.Errorf("%d tokens are left", n)
	}
	gone := 0
	for _, e := range r.events {
		if e.Type == EventAPITokenDeleted {
			gone++
		}
	}
	if gone != len(people.KeptAPITokens(&before.Directory)) {
		t.Errorf("of %d tokens %d were told to be gone", len(people.KeptAPITokens(&before.Directory)), gone)
	}
	r.must(r.apiToken("ci", "u-ann", people.Viewer))
}
