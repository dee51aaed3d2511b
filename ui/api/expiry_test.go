package api_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/auth"
)

func TestTheLastDaysOfACredential(t *testing.T) {
	const day = 24 * time.Hour
	p := newPeople(t)
	create := func(name string, role people.Role, life time.Duration) string {
		key, id := auth.NewToken()
		p.must(fleet.CreateAPIToken{ID: id, Name: name, SecretHash: people.HashSecret(key), Role: role,
			ExpiresAt: p.node.Clock.Now().Add(life)})
		return key
	}
	want := func(key, path, text string, isThere bool) {
		t.Helper()
		if body := p.ask(key, "GET", "/api/v1/"+path, "").Body.String(); strings.Contains(body, text) != isThere {
			t.Errorf("GET %s contains %s: want %t, got %s", path, text, isThere, body)
		}
	}
	admin, nightly := create("admin", people.Admin, 365*day), create("nightly", people.Viewer, 30*day)
	want(admin, "stats", `"kind":"token"`, false)
	want(admin, "stats", `"kind":"certificate"`, false)

	p.node.Clock.Move(28 * day)
	want(admin, "stats", "nightly", true)
	want(nightly, "stats", `"kind":"token"`, true)
	want(nightly, "stats", "nightly", false)
	want(nightly, "stats", "node certificate of n1", true)
	want(nightly, "health", `"status":"ok"`, true)

	p.node.Clock.Move(3 * day)
	create("other", people.Viewer, 90*day) // this is when old tokens are deleted
	want(nightly, "stats", `"status":401,"detail":"this API token expired`, true)
	want(admin, "stats", "nightly", true)
	want(admin, "tokens", "nightly", false)
	want(admin, "tokens?expired=true", `"expired":true`, true)
	if got := p.ask(admin, "DELETE", "/api/v1/tokens/nightly", ""); got.Code != http.StatusNoContent {
		t.Errorf("revoking the expired token: %d %s", got.Code, got.Body)
	}
	want(admin, "stats", `"kind":"token"`, false)

	p.node.Clock.Move(100 * day)
	create("other", people.Viewer, day) // an expired token gives up its name
	p.node.Clock.Move((9*365 - 200) * day)
	want(create("late", people.Viewer, day), "stats", "cluster CA", true)
}
