package fleet

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const testIssuer = "https://id.example.com"

func company() PutSSO {
	return PutSSO{SSO: people.SSO{Issuer: testIssuer, ClientID: "lpmos", ClientSecret: "sealed", GroupsClaim: "groups",
		Admins: []string{"leads"}, Operators: []string{"infra"}, Viewers: []string{"staff"}, AccessLife: time.Hour}}
}

// vouched is a sign-in of a subject, whose session has the subject for its secret.
func (r *rig) vouched(subject, name string, groups ...string) SignInBySSO {
	return SignInBySSO{Issuer: testIssuer, ClientID: "lpmos", Subject: subject, Name: name, Groups: groups, RefreshToken: "refresh",
		Attempt: fmt.Sprint(r.index), Session: &people.CreateSession{SecretHash: people.HashSecret(fmt.Sprint(subject, r.index))}}
}

func withCompany(t *testing.T) *rig {
	r := withUsers(newRig(t))
	r.must(RaiseLevel{Level}, company())
	return r
}

func TestSSOSecretSurvivesAMistypedClient(t *testing.T) {
	t.Parallel()
	r := withCompany(t)
	set := func(issuer, clientID string, keepSecret bool) people.Secret {
		put := company()
		put.SSO.Issuer, put.SSO.ClientID, put.SSO.ClientSecret, put.KeepSecret = issuer, clientID, "", keepSecret
		r.must(put)
		return r.s.SSO().ClientSecret
	}
	if set("https://typo.example.com", "lpmos", true) != "" || set(testIssuer, "typo", true) != "" {
		t.Error("the secret went to another client")
	}
	if set(testIssuer, "lpmos", true) != "sealed" || r.s.SSO().Kept != nil {
		t.Error("the secret was not restored")
	}
	set(testIssuer, "typo", true)
	set(testIssuer, "typo", false)
	if set(testIssuer, "lpmos", true) != "" {
		t.Error("a secret that was removed came back")
	}
}

func ssoInLog(r *rig, do func(Body)) {
	id := people.SubjectID(testIssuer, "s1")
	do(company())
	do(PutUser{ID: "u-tied", Name: "tied", Role: people.Admin})
	do(r.vouched("s1", "tied", "leads"))
	do(r.vouched("s2", "nina"))
	do(TieUser{ID: "u-tied", To: id})
	do(SwitchLocalAccounts{Off: true})
	r.at = r.at.Add(people.MaxRecheckPause)
	do(ClaimRecheck{UserID: id, Token: people.HashSecret("refresh")})
	do(NoteRecheck{UserID: id, Token: people.HashSecret("refresh"), Outcome: people.RecheckConfirmed, Groups: []string{"infra"}, RefreshToken: "next"})
	do(DeleteSSO{})
	do(company())
	do(r.vouched("s1", "renamed", "staff"))
}

// anySSOBody is anyBody for the identity provider.
func anySSOBody(t *rapid.T, r *rig) Body {
	subject := rapid.SampledFrom([]string{"s1", "s2"}).Draw(t, "subject")
	groups := rapid.SliceOfN(rapid.SampledFrom([]string{"leads", "infra", "sales"}), 0, 2).Draw(t, "groups")
	id, token := people.SubjectID(testIssuer, subject), people.HashSecret("refresh")
	put := company()
	put.SSO.Admins = groups
	outcome := rapid.SampledFrom([]people.RecheckOutcome{people.RecheckConfirmed, people.RecheckRefused, people.RecheckUnknown}).Draw(t, "outcome")
	signIn := r.vouched(subject, rapid.SampledFrom([]string{"", "ann", "eve"}).Draw(t, "wanted name"), groups...)
	return rapid.SampledFrom([]Body{put, put, signIn, signIn, signIn, DeleteSSO{}, SwitchLocalAccounts{Off: len(groups) > 0}, TieUser{ID: "u-ann", To: id},
		DeleteUser{ID: id}, r.apiToken(subject, id, people.Operator), ClaimRecheck{UserID: id, Token: token},
		NoteRecheck{UserID: id, Token: token, Outcome: outcome, Groups: groups, RefreshToken: "refresh"}}).Draw(t, "sso command")
}

func TestTheProviderNeedsItsLevel(t *testing.T) {
	r := NewState()
	if _, _, err := r.Apply(1, Command{Body: company()}); err == nil || r.SSO().Issuer != "" {
		t.Errorf("it was set at the first level: %v", err)
	}
}

func TestANameLeadsToNobodyElsesAccount(t *testing.T) {
	r := withCompany(t)
	local := *r.s.UserByName("ann")
	for i, wanted := range []string{"ann", "ANN", "local", "", "token ci", strings.Repeat("a", 64), strings.Repeat("a", 64)} {
		subject := fmt.Sprint("s", i)
		r.must(r.vouched(subject, wanted, "staff"))
		u := r.s.User(people.SubjectID(testIssuer, subject))
		if u.Role != people.Viewer || !people.ValidUserName(u.Name) || r.s.UserByName(u.Name) != u {
			t.Errorf("%q became %+v", wanted, u)
		}
	}
	if *r.s.UserByName("ann") != local {
		t.Error("the local account has changed")
	}
	id := people.SubjectID(testIssuer, "s0")
	r.refused(Conflict, ChangeUser{ID: id, PasswordHash: new(phc)})
	r.refused(Conflict, ChangeUser{ID: id, Role: new(people.Admin)})
	r.refused(Conflict, session(id, "by password"))
	r.must(ChangeUser{ID: id, Disabled: new(true)})
	r.refused(Conflict, r.vouched("s0", "ann", "leads"))
}

func TestANameIsNobodysID(t *testing.T) {
	r := withCompany(t)
	local, later := "u-0123456789abcdef", people.SubjectID(testIssuer, "later")
	r.must(PutUser{ID: local, Name: "boss", Role: people.Admin})
	for _, id := range []string{local, later} {
		r.must(r.vouched("eve", id, "staff"))
		if r.s.UserByName(id) != nil {
			t.Errorf("a user is called %s, so disabling that name would hit another", id)
		}
	}
}

func TestTerminalsLeaveRoomForALoginLink(t *testing.T) {
	r := withCompany(t)
	for i := range 2 * people.MaxCodes {
		subject := fmt.Sprint("s", i/10)
		r.must(r.vouched(subject, subject, "staff"))
		_, err := r.do(r.loginCode(fmt.Sprint(i), people.SubjectID(testIssuer, subject), ""))
		if i < 20 && (err == nil) != (i%10 < people.MaxProviderCodesEach) {
			t.Errorf("code %d of %s: %v", i%10, subject, err)
		}
	}
	r.must(r.loginCode("host", "", people.Admin))
}

func TestAnAdminOfTheProviderKeepsAWayIn(t *testing.T) {
	r := withCompany(t)
	r.must(r.vouched("ada", "ada", "leads"))
	for _, u := range r.s.Users() {
		if u.Identity == nil {
			r.must(DeleteUser{ID: u.ID})
		}
	}
	byAda := func(b Body) error {
		c := r.command(b).AskedBy(Origin{Name: "ada", ActorID: people.SubjectID(testIssuer, "ada"), ActorRole: people.Admin})
		_, _, err := r.apply(c)
		return err
	}
	elsewhere, otherClaim, regrouped := company(), company(), company()
	elsewhere.SSO.Issuer, otherClaim.SSO.GroupsClaim, regrouped.SSO.Admins = "https://other.example.com", "typo", []string{"typo"}
	for _, lockout := range []Body{elsewhere, otherClaim, regrouped, DeleteSSO{}} {
		if err := byAda(lockout); ErrorCode(err) != Conflict {
			t.Fatalf("%+v: %v", lockout, err)
		}
	}
	if err := byAda(company()); err != nil {
		t.Errorf("the same settings: %v", err)
	}
	r.must(PutUser{ID: "u-spare", Name: "spare", Role: people.Admin})
	if err := byAda(DeleteSSO{}); err != nil {
		t.Errorf("with a local admin: %v", err)
	}
}

func TestAccountsOfOneSubjectAreOnePerson(t *testing.T) {
	ada, bob := people.SubjectID(testIssuer, "ada"), people.SubjectID(testIssuer, "bob")
	tie, untie := TieUser{ID: "u-ann", To: ada}, TieUser{ID: "u-ann"}
	for name, c := range map[string]struct {
		first, second   string
		before, between []Body
		comesBack, same bool
	}{
		"renamed":                    {first: ada, second: ada, comesBack: true, same: true},
		"removed and back":           {first: ada, second: ada, between: []Body{DeleteUser{ID: ada}}, comesBack: true, same: true},
		"tied":                       {first: ada, second: "u-ann", before: []Body{tie}, same: true},
		"tied afterwards":            {first: "u-ann", second: ada, between: []Body{tie}, same: true},
		"untied afterwards":          {first: "u-ann", second: ada, before: []Body{tie}, between: []Body{untie}, same: true},
		"untied, and again":          {first: "u-ann", second: "u-ann", before: []Body{tie}, between: []Body{untie}, same: true},
		"tied account deleted":       {first: "u-ann", second: ada, before: []Body{tie}, between: []Body{DeleteUser{ID: "u-ann"}}, same: true},
		"two accounts tied to one":   {first: "u-oli", second: "u-ann", before: []Body{tie, TieUser{ID: "u-oli", To: ada}}, same: true},
		"another subject":            {first: "u-ann", second: bob, before: []Body{tie}},
		"local accounts with no tie": {first: "u-oli", second: "u-ann"},
	} {
		t.Run(name, func(t *testing.T) {
			r := withCompany(t)
			r.must(r.vouched("ada", "ada", "leads"))
			r.must(r.vouched("bob", "bob", "leads"))
			r.must(c.before...)
			a := &candidate{subject: "task t", consent: &Consent{}}
			sign := func(id string) error {
				return r.s.sign(a, "two are needed", Command{At: r.at, Actor: r.s.User(id).Name, ActorID: id, ActorRole: people.Admin})
			}
			if err := sign(c.first); err != nil {
				t.Fatal(err)
			}
			r.must(c.between...)
			if c.comesBack {
				r.must(r.vouched("ada", "lovelace", "leads"))
			}
			if err := sign(c.second); (err != nil) != c.same || (a.consent.Approval == nil) != c.same {
				t.Errorf("the second approval gave %v", err)
			}
		})
	}
}

func TestOneNodeAtATimeUsesARefreshToken(t *testing.T) {
	r := withCompany(t)
	id := people.SubjectID(testIssuer, "ada")
	claim := ClaimRecheck{UserID: id, Token: people.HashSecret("refresh")}
	r.must(r.vouched("ada", "ada", "leads"))
	r.refused(Conflict, claim)
	r.at = r.at.Add(people.MaxRecheckPause)
	r.must(claim)
	r.refused(Conflict, claim)
	r.at = r.at.Add(people.RecheckClaim) // that node has died
	r.must(claim)

	again := r.vouched("ada", "ada", "leads")
	again.RefreshToken = "newer"
	r.must(again, NoteRecheck{UserID: id, Token: claim.Token, Outcome: people.RecheckRefused})
	restored, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
	if err != nil {
		t.Fatal(err)
	}
	if u := restored.User(id); !restored.HasAccess(u, r.at) || u.RefreshToken != "newer" {
		t.Errorf("a late answer about the old token has touched the new sign-in: %+v", u.Identity)
	}
	if due := r.s.DueForRecheck(r.at.Add(people.SessionLife)); len(due) != 0 {
		t.Error("the provider is asked about somebody who has no way in")
	}
}

func TestSwitchingLocalAccountsOff(t *testing.T) {
	r := withCompany(t)
	ada, off := people.SubjectID(testIssuer, "ada"), SwitchLocalAccounts{Off: true}
	r.must(session("u-ann", "ann's"), r.apiToken("owned", "u-ann", people.Admin), r.apiToken("host's", "", people.Admin))
	r.must(r.vouched("otto", "otto", "infra"))
	r.refused(Conflict, off)
	r.must(r.vouched("ada", "ada", "leads"), off)
	works := func(token string) bool {
		return !r.s.Suspended(r.s.APITokenByHash(people.HashSecret(token), r.at), r.at)
	}
	if r.s.SessionByHash(people.HashSecret("ann's"), r.at) != nil || works("owned") || !works("host's") {
		t.Error("the session and the token of a local account have to stop, and the host's token to go on")
	}
	r.refused(Conflict, session("u-ann", "again"))
	r.must(r.loginCode("link", "u-ann", ""), RedeemLogin{SecretHash: people.HashSecret("link"), Session: people.CreateSession(session("", "by link"))})
	if r.s.SessionByHash(people.HashSecret("by link"), r.at) == nil {
		t.Error("a login link does not get in")
	}

	elsewhere, regrouped := company(), company()
	elsewhere.SSO.Issuer, regrouped.SSO.Admins = "https://other.example.com", []string{"typo"}
	for _, lockout := range []Body{elsewhere, regrouped, DeleteUser{ID: ada}, ChangeUser{ID: ada, Disabled: new(true)}} {
		r.refused(Conflict, lockout)
	}
	r.must(DeleteSSO{}, session("u-ann", "again"))
	if !works("owned") || r.s.HasAccess(r.s.User(ada), r.at) {
		t.Error("without a provider, local accounts have to work and its users not")
	}
}

func TestChangedSettingsCountAtOnce(t *testing.T) {
	r := withCompany(t)
	ada, otto := people.SubjectID(testIssuer, "ada"), people.SubjectID(testIssuer, "otto")
	r.must(r.vouched("ada", "ada", "leads", "staff"))
	r.must(r.vouched("otto", "otto", "infra"), r.apiToken("ci", ada, people.Admin))
	change := company()
	change.KeepSecret, change.SSO.ClientSecret, change.SSO.Admins, change.SSO.Operators = true, "", nil, nil
	r.must(change)
	if r.s.User(ada).Role != people.Viewer || r.s.APITokenByHash(people.HashSecret("ci"), r.at).Role != people.Viewer || r.s.HasAccess(r.s.User(otto), r.at) || r.s.SSO().ClientSecret != "sealed" {
		t.Errorf("after the groups changed: %+v, %+v", r.s.User(ada), r.s.User(otto))
	}
	change.SSO.Issuer = "https://other.example.com"
	r.must(change)
	if r.s.SSO().ClientSecret != "" || !r.s.Suspended(r.s.APITokenByHash(people.HashSecret("ci"), r.at), r.at) || len(r.s.Sessions(r.at)) > 0 {
		t.Error("another issuer has inherited the secret or the users")
	}
	r.refused(Conflict, r.vouched("ada", "ada", "staff"))
}
