package ui

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// company is a house with an identity provider.
type company struct {
	*house
	provider *fakeProvider
	admin    string // anna's cookie
	settings types.SSOChange
}

func newCompany(t *testing.T) *company {
	t.Parallel()
	c := &company{house: newHouse(t)}
	c.provider, c.admin = newFakeProvider(t, c.node.Clock.Now), c.session("anna")
	c.settings = types.SSOChange{ClientSecret: new("client-secret"), SSOSettings: types.SSOSettings{Issuer: c.provider.URL, ClientID: "lpmos", CA: c.provider.ca(),
		AdminGroups: []string{"leads"}, OperatorGroups: []string{"infra"}, ViewerGroups: []string{"staff"}}}
	if status := c.configure(); status.Problem != "" {
		t.Fatal(status.Problem)
	}
	return c
}

func answerOf[T any](t testing.TB, res *http.Response) (v T) {
	t.Helper()
	body := text(t, res)
	if err := json.Unmarshal([]byte(body), &v); err != nil || res.StatusCode >= 300 {
		t.Fatalf("%d %s", res.StatusCode, body)
	}
	return v
}

func cookiesOf(res *http.Response) string {
	var set []string
	for _, c := range res.Cookies() {
		if c.Value != "" {
			set = append(set, c.Name+"="+c.Value)
		}
	}
	return strings.Join(set, "; ")
}

func (c *company) configure() types.SSOStatus {
	c.t.Helper()
	return answerOf[types.SSOStatus](c.t, c.ask("PUT", "/api/v1/sso", asText(c.settings), "Cookie", c.admin))
}

// begin returns the provider's answer, and the cookie of the browser that has it.
func (c *company) begin(challenge string) (answer types.SSOAnswer, cookie string) {
	c.t.Helper()
	res := c.ask("POST", "/api/v1/sso/start", asText(types.SSOStart{Challenge: challenge}))
	address, err := url.Parse(answerOf[types.SSOStarted](c.t, res).URL)
	if err != nil {
		c.t.Fatal(err)
	}
	return types.SSOAnswer{State: c.provider.visit(address), Code: "code"}, cookiesOf(res)
}

func (c *company) finish(answer types.SSOAnswer, cookie string) *http.Response {
	return c.ask("POST", "/api/v1/sso/finish", asText(answer), "Cookie", cookie)
}

func (c *company) roleOf(header ...string) people.Role {
	return answerOf[types.Who](c.t, c.ask("GET", "/api/v1/session", "", header...)).Role
}

// signIn signs an admin in, and returns what reports the role of her session and of her token.
func (c *company) signIn() (roles func() string) {
	cookie := cookiesOf(c.finish(c.begin("")))
	token := answerOf[types.CreatedAPIToken](c.t, c.ask("POST", "/api/v1/tokens", `{"name":"ci","role":"admin"}`, "Cookie", cookie))
	return func() string {
		return string(c.roleOf("Cookie", cookie) + "/" + c.roleOf("Authorization", "Bearer "+token.Key))
	}
}

// pass lets time go by, with everybody at work, and with two nodes that ask the provider.
func (c *company) pass(minutes int) {
	for range minutes / 5 {
		c.node.Clock.Move(5 * time.Minute)
		var sessions []*people.Session
		c.node.Cluster.View(func(s *fleet.State) { sessions = s.Sessions(c.node.Clock.Now()) })
		for _, session := range sessions {
			_, _ = c.node.Cluster.Propose(c.t.Context(), fleet.TouchSession{SecretHash: session.SecretHash})
		}
		var nodes sync.WaitGroup
		for range 2 {
			nodes.Go(func() { _ = c.Auth().Recheck(c.t.Context()) })
		}
		nodes.Wait()
	}
}

type claims = map[string]any

func TestWhatAProviderSaysDecidesTheRole(t *testing.T) {
	overage := claims{"groups": nil, "_claim_names": claims{"groups": "src1"}, "_claim_sources": claims{"src1": claims{"endpoint": "https://graph.invalid"}}}
	c := newCompany(t)
	for name, test := range map[string]struct {
		providerHabits
		role people.Role
		says string
	}{
		"the highest role":    {providerHabits{claims: claims{"groups": []string{"staff", "leads", "infra"}}}, people.Admin, ""},
		"one string":          {providerHabits{claims: claims{"groups": "infra"}}, people.Operator, ""},
		"from userinfo":       {providerHabits{claims: claims{"groups": nil}, userInfo: claims{"groups": []string{"staff"}}}, people.Viewer, ""},
		"no matching group":   {providerHabits{claims: claims{"groups": []string{"Leads", "leads2"}}}, "", `contains \"Leads\", \"leads2\"`},
		"roles as keys":       {providerHabits{claims: claims{"groups": claims{"infra": claims{"1": "example.org"}, "leads": false}}}, people.Operator, ""},
		"object IDs":          {providerHabits{claims: claims{"groups": "0a1b2c3d-1111-2222-3333-444455556666"}}, "", "object IDs"},
		"in the access token": {providerHabits{claims: claims{"groups": nil}, accessToken: "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"groups":"leads"}`)) + ".x"}, "", "only in the access token"},
		"no claim":            {providerHabits{claims: claims{"groups": nil}}, "", "claim with groups was found"},
		"too many groups":     {providerHabits{claims: overage}, "", "account has too many"},
		"another's userinfo":  {providerHabits{claims: claims{"groups": nil}, userInfo: claims{"sub": "other", "groups": "leads"}}, "", "for a different user"},
		"expired":             {providerHabits{claims: claims{"exp": 1}}, "", "expired"},
		"no expiry":           {providerHabits{claims: claims{"exp": nil}}, "", "expired"},
		"foreign issuer":      {providerHabits{claims: claims{"iss": "https://other.invalid"}}, "", "different provider"},
		"foreign audience":    {providerHabits{claims: claims{"aud": "other"}}, "", "expected audience"},
		"another client's":    {providerHabits{claims: claims{"aud": []string{"other", "lpmos"}, "azp": "other"}}, "", "another client"},
		"wrong nonce":         {providerHabits{claims: claims{"nonce": "other"}}, "", "nonce"},
		"no nonce":            {providerHabits{claims: claims{"nonce": nil}}, "", "nonce"},
		"no subject":          {providerHabits{claims: claims{"sub": nil}}, "", "no subject"},
		"not signed":          {providerHabits{alg: "none"}, "", "invalid ID token"},
		"signed by a secret":  {providerHabits{alg: "HS256"}, "", "invalid ID token"},
		"a code it has spent": {providerHabits{removed: true}, "", "invalid_grant"},
	} {
		c.provider.behave(test.providerHabits)
		res := c.finish(c.begin(""))
		role, said := c.roleOf("Cookie", cookiesOf(res)), text(t, res)
		if role != test.role || !strings.Contains(said, test.says) || strings.Contains(said, "infra") {
			t.Errorf("%s: role %q, and %s", name, role, said)
		}
	}
}

func TestAnAnswerWorksOnceAndInOneBrowser(t *testing.T) {
	c := newCompany(t)
	refused := func(what string, res *http.Response) {
		t.Helper()
		if res.StatusCode < 400 || cookiesOf(res) != "" {
			t.Errorf("%s: %d %s", what, res.StatusCode, text(t, res))
		}
	}
	earlier, otherBrowser := c.begin("")
	answer, cookie := c.begin("")
	name, _, _ := strings.Cut(cookie, "=")
	_, otherValue, _ := strings.Cut(otherBrowser, "=")
	refused("no cookie", c.finish(answer, ""))
	refused("another browser", c.finish(answer, otherBrowser))
	refused("another attempt under this one's name", c.finish(answer, name+"="+otherValue))
	refused("this code in another attempt", c.finish(earlier, otherBrowser))
	refused("another issuer", c.finish(types.SSOAnswer{State: answer.State, Code: "code", Issuer: "https://other.invalid"}, cookie))
	session := cookiesOf(c.finish(answer, cookie))
	if c.roleOf("Cookie", session) != people.Admin || c.status("DELETE", "/api/v1/session", "", "Cookie", session) != 204 {
		t.Fatal("the right answer was refused")
	}
	refused("a second time", c.finish(answer, cookie))
	answer, cookie = c.begin("")
	c.node.Clock.Move(16 * time.Minute)
	refused("too late", c.finish(answer, cookie))

	if to := c.ask("GET", "/sso/callback?state=a%0Ab&next=//other.invalid", "").Header.Get("Location"); to != "/#sso=next=%2F%2Fother.invalid&state=a%0Ab" {
		t.Errorf("the callback leads to %s", to)
	}
	if status := c.status("POST", "/api/v1/sso/start", "{}", "Host", "other.invalid"); status != http.StatusMisdirectedRequest {
		t.Errorf("a sign-in under a foreign name got %d", status)
	}
}

func TestATerminalsCodeNeedsItsSecret(t *testing.T) {
	c := newCompany(t)
	verifier, challenge := auth.NewTerminalKey()
	res := c.finish(c.begin(challenge))
	code := answerOf[types.SSOFinished](t, res).Code
	if cookiesOf(res) != "" {
		t.Error("the browser got a session")
	}
	right := types.SignIn{Code: strings.ToLower(code), Verifier: verifier}
	for i, in := range []types.SignIn{{Code: code}, {Code: code + " " + challenge}, {Code: code, Verifier: challenge}, right, right} {
		if status := c.status("POST", "/api/v1/session", asText(in)); (status == 200) != (i == 3) {
			t.Errorf("%+v got %d", in, status)
		}
	}
}

func TestAccessFollowsTheProvider(t *testing.T) {
	type step struct {
		providerHabits
		minutes int
		roles   string // of the session and the token
	}
	infra := claims{"groups": "infra"}
	silentUserInfo := providerHabits{claims: claims{"groups": nil}, userInfo: claims{"sub": "other"}}
	for name, steps := range map[string][]step{
		"at work":             {{}, {providerHabits{}, 90, "admin/admin"}},
		"another group":       {{}, {providerHabits{claims: infra}, 5, "operator/operator"}, {providerHabits{}, 5, "admin/operator"}},
		"no group":            {{}, {providerHabits{claims: claims{"groups": nil}}, 5, "/"}},
		"removed":             {{}, {providerHabits{removed: true}, 5, "/"}, {providerHabits{}, 5, "/"}},
		"revoked at Dex":      {{}, {providerHabits{dexStatus: 400}, 5, "/"}},
		"Dex's backend fails": {{}, {providerHabits{dexStatus: 500}, 5, "admin/admin"}},
		"another subject":     {{}, {providerHabits{claims: claims{"sub": "other"}}, 5, "/"}},
		"down":                {{}, {providerHabits{down: true}, 55, "admin/admin"}, {providerHabits{down: true}, 5, "/"}, {providerHabits{}, 5, "admin/admin"}},
		"half an answer":      {{}, {silentUserInfo, 10, "admin/admin"}, {providerHabits{claims: infra}, 5, "operator/operator"}},
		"userinfo alone":      {{}, {providerHabits{noSecondIDToken: true, userInfo: infra}, 5, "operator/operator"}},
		"never any groups":    {{}, {providerHabits{noSecondIDToken: true}, 55, "admin/admin"}, {providerHabits{}, 5, "/"}},
		"no refresh token":    {{providerHabits: providerHabits{noRefreshToken: true}}, {providerHabits{}, 55, "admin/admin"}, {providerHabits{}, 5, "/"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompany(t)
			c.provider.behave(steps[0].providerHabits)
			roles := c.signIn()
			for i, s := range steps[1:] {
				c.provider.behave(s.providerHabits)
				c.pass(s.minutes)
				if got := roles(); got != s.roles {
					t.Fatalf("after step %d the roles are %q, not %q", i+1, got, s.roles)
				}
			}
		})
	}
}

// shakyCluster loses its majority between a claim and the provider's answer.
type shakyCluster struct {
	auth.Cluster
	lost bool
}

func (c *shakyCluster) Propose(ctx context.Context, body fleet.Body) (any, error) {
	if _, isAnswer := body.(fleet.NoteRecheck); isAnswer && c.lost {
		return nil, errors.New("no leader")
	}
	return c.Cluster.Propose(ctx, body)
}

func TestARotatedTokenOutlastsALostMajority(t *testing.T) {
	for name, test := range map[string]struct {
		providerHabits
		ends time.Duration // after the sign-in
	}{
		"the provider confirms again":         {providerHabits{}, 67 * time.Minute},
		"a late answer gives no further time": {providerHabits{down: true}, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompany(t)
			roles, began := c.signIn(), c.node.Clock.Now()
			cluster := &shakyCluster{c.node.Cluster, true}
			node := auth.New(auth.Config{Cluster: cluster, Now: c.node.Clock.Now, Logger: slog.New(slog.DiscardHandler), Sealer: apitest.Sealer{}})
			for _, pause := range []time.Duration{5 * time.Minute, time.Minute} {
				c.node.Clock.Move(pause)
				_ = node.Recheck(t.Context())
			}
			cluster.lost = false
			c.provider.behave(test.providerHabits)
			c.node.Clock.Move(time.Minute)
			_ = node.Recheck(t.Context())
			var ends time.Time
			c.node.Cluster.View(func(s *fleet.State) { ends = s.AccessEnds(s.UserByName("ada")) })
			if got := roles(); got != "admin/admin" || ends.Sub(began).Round(time.Minute) != test.ends {
				t.Errorf("the roles are %q, and access ends after %v", got, ends.Sub(began))
			}
		})
	}
}

func TestSecretsThatAProviderQuotesAreNotLogged(t *testing.T) {
	c := newCompany(t)
	c.signIn()
	var log bytes.Buffer
	node := auth.New(auth.Config{Cluster: c.node.Cluster, Now: c.node.Clock.Now, Logger: slog.New(slog.NewTextHandler(&log, nil)), Sealer: apitest.Sealer{}})
	c.provider.behave(providerHabits{quotes: true})
	c.node.Clock.Move(5 * time.Minute)
	_ = node.Recheck(t.Context())
	for _, said := range []string{log.String(), text(t, c.finish(c.begin("")))} {
		if !strings.Contains(said, "cannot use") || strings.Contains(said, "refresh-") || strings.Contains(said, "client-secret") {
			t.Errorf("the reason is missing, or has a secret: %s", said)
		}
	}
}

func TestTheProvidersSecretsStaySealed(t *testing.T) {
	c := newCompany(t)
	before, _ := c.provider.counts()
	c.pass(10)
	if after, _ := c.provider.counts(); after != before {
		t.Error("the provider is contacted although nobody has signed in there")
	}
	c.signIn()
	c.pass(10)
	if _, refreshes := c.provider.counts(); refreshes != 2 {
		t.Errorf("two nodes asked %d times in ten minutes", refreshes)
	}
	var all bytes.Buffer
	c.node.Cluster.View(func(s *fleet.State) { _ = s.Snapshot().Write(&all) })
	for _, path := range []string{"sso", "users", "audit"} {
		all.WriteString(text(t, c.ask("GET", "/api/v1/"+path, "", "Cookie", c.admin)))
	}
	if s := all.String(); strings.Contains(s, "client-secret") || strings.Contains(s, "refresh-") || !strings.Contains(s, "ada signed in through https://") {
		t.Errorf("a secret is readable, or the sign-in is not recorded:\n%s", s)
	}
}

func TestSettingTheProvider(t *testing.T) {
	c := newCompany(t)
	token := answerOf[types.CreatedAPIToken](t, c.ask("POST", "/api/v1/tokens", `{"name":"anna's","role":"admin"}`, "Cookie", c.admin))
	if status := c.status("PUT", "/api/v1/sso", asText(c.settings), "Authorization", "Bearer "+token.Key); status != 403 {
		t.Errorf("a token that sets the provider got %d", status)
	}
	c.settings.CA = ""
	if problem := c.configure().Problem; !strings.Contains(problem, "--ca-file") {
		t.Errorf("without the authority: %q", problem)
	}
	c.settings.CA, c.settings.Issuer = c.provider.ca(), c.provider.URL+"/"
	if problem := c.configure().Problem; !strings.Contains(problem, "reports its issuer as") {
		t.Errorf("with another spelling of the issuer: %q", problem)
	}
	c.settings.Issuer, c.settings.ClientSecret = c.provider.URL, new("wrong")
	c.configure()
	if said := text(t, c.finish(c.begin(""))); !strings.Contains(said, "client ID or secret") {
		t.Errorf("with a wrong secret: %s", said)
	}
	c.settings.ClientSecret = new("client-secret")
	c.configure()
	c.signIn()
	answerOf[types.SSOStatus](t, c.ask("PUT", "/api/v1/sso/local-accounts", `{"enabled":false}`, "Cookie", c.admin))
	if said := text(t, c.ask("POST", "/api/v1/session", login("anna", password))); !strings.Contains(said, "disabled") || c.roleOf("Cookie", c.admin) != "" {
		t.Errorf("a local account still works: %s", said)
	}
	if said := text(t, c.ask("GET", "/api/v1/users", "", "Authorization", "Bearer "+token.Key)); !strings.Contains(said, "token is suspended") {
		t.Errorf("a local account's token got %s", said)
	}
}

func TestATrialShowsNearMissesToAdminsAlone(t *testing.T) {
	c := newCompany(t)
	c.settings.GroupsClaim = "resource_access.lpmos.example.org.roles"
	c.configure()
	c.provider.behave(providerHabits{claims: claims{"groups": nil, "resource_access": claims{"lpmos.example.org": claims{"roles": []string{"/eu/Leads", "staff"}}}}})
	ticket := answerOf[types.SSOTestTicket](t, c.ask("POST", "/api/v1/sso/tests", "", "Cookie", c.admin)).Ticket
	start := func(ticket string) *http.Response {
		return c.ask("POST", "/api/v1/sso/start", asText(types.SSOStart{Test: ticket}))
	}
	res := start(ticket)
	address, err := url.Parse(answerOf[types.SSOStarted](t, res).URL)
	if err != nil {
		t.Fatal(err)
	}
	res = c.finish(types.SSOAnswer{State: c.provider.visit(address), Code: "code"}, cookiesOf(res))
	if cookiesOf(res) != "" || strings.Contains(text(t, res), "leads") {
		t.Error("a trial has signed somebody in, or named a group of admins")
	}
	got := answerOf[types.SSOTest](t, c.ask("GET", "/api/v1/sso/tests/"+ticket, "", "Cookie", c.admin))
	if got.Role != "viewer" || len(got.Claims) == 0 || !strings.Contains(strings.Join(got.Notes, " "), `received group "/eu/Leads", but "leads" is configured`) {
		t.Errorf("the result is %+v", got)
	}
	if c.status("GET", "/api/v1/sso/tests/"+ticket, "", "Cookie", c.session("otto")) != 403 || start("made-up").StatusCode != 403 {
		t.Error("somebody who is no admin has a trial")
	}
	c.node.Clock.Move(16 * time.Minute)
	if start(ticket).StatusCode != 403 {
		t.Error("an old ticket works")
	}
}

func TestTheAuditSaysThatAClaimWentMissing(t *testing.T) {
	c := newCompany(t)
	c.signIn()
	c.provider.behave(providerHabits{claims: claims{"groups": nil}})
	c.pass(5)
	said := text(t, c.ask("GET", "/api/v1/audit", "", "Cookie", c.admin))
	if !strings.Contains(said, "did not return the claim groups") {
		t.Error(said)
	}
}
