package api_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// A token cannot grant access that outlives it.
func TestATokenMakesNoOtherWayIn(t *testing.T) {
	p := newPeople(t)
	key := p.token("anns", "u-ann", people.Admin)
	for _, c := range []struct{ method, path, body, words string }{
		{"POST", "/api/v1/tokens", `{"name":"another","role":"admin"}`, "an API token cannot create another token; sign in"},
		{"POST", "/api/v1/users", `{"name":"eve","role":"admin","password":"correct horse battery"}`, "an API token cannot create a user; sign in"},
		{"POST", "/api/v1/me/password", `{"old":"x","new":"correct horse battery"}`, "an API token cannot change a password; sign in"},
		{"PATCH", "/api/v1/users/bob", `{"password":"correct horse battery"}`, "an API token cannot"},
		{"PATCH", "/api/v1/users/oli", `{"role":"admin"}`, "an API token cannot"},
		{"PATCH", "/api/v1/users/oli", `{"disabled":false}`, "an API token cannot"},
	} {
		p.wants(403, c.words, key, c.method, c.path, c.body)
	}
	p.wants(200, `"disabled":true`, key, "PATCH", "/api/v1/users/oli", `{"disabled":true}`)
	p.wants(200, `"account":false`, key, "GET", "/api/v1/session", "")

	// A token belongs to its creator and is removed with the account.
	w := p.ask("bob", "POST", "/api/v1/tokens", `{"name":"bobs","role":"admin"}`)
	var made struct{ Key, User string }
	if err := json.Unmarshal(w.Body.Bytes(), &made); err != nil || w.Code != 201 || made.User != "bob" {
		t.Fatalf("bob was answered %d: %s (%v)", w.Code, w.Body, err)
	}
	p.wants(200, "", made.Key, "GET", "/api/v1/users", "")
	p.wants(200, "", "ann", "PATCH", "/api/v1/users/bob", `{"role":"operator"}`)
	p.wants(200, "was lowered to role operator along with its owner bob", "ann", "GET", "/api/v1/audit", "")
	p.wants(204, "", "ann", "DELETE", "/api/v1/users/bob", "")
	p.wants(401, "", made.Key, "GET", "/api/v1/users", "")
	p.wants(200, "was revoked because its owner bob", "ann", "GET", "/api/v1/audit", "")
}

// A token is revoked by its id, or by a name that no other has.
func TestTheRightTokenIsRevoked(t *testing.T) {
	p := newPeople(t)
	left := func() (ids []string) {
		p.node.Cluster.View(func(st *fleet.State) {
			for _, v := range st.APITokens(p.node.Clock.Now()) {
				ids = append(ids, v.ID)
			}
		})
		return ids
	}
	p.token("ci", "u-ann", people.Viewer)
	first := left()[0]
	p.token(first, "u-ann", people.Viewer) // named like the first one's id
	p.wants(409, "choose another name", "ann", "POST", "/api/v1/tokens", `{"name":"ci","role":"viewer"}`)
	p.wants(400, "must be printable", "ann", "POST", "/api/v1/tokens", `{"name":"a\u001b[2K","role":"viewer"}`)
	p.wants(400, "must be printable", "ann", "POST", "/api/v1/tokens", `{"name":"a\u202eb","role":"viewer"}`)
	p.wants(204, "", "ann", "DELETE", "/api/v1/tokens/"+first, "")
	if got := left(); len(got) != 1 || got[0] == first {
		t.Fatalf("the id revoked another, left is %v", got)
	}
	p.wants(204, "", "ann", "DELETE", "/api/v1/tokens/"+first, "") // now it is only a name
	p.wants(404, "not found", "ann", "DELETE", "/api/v1/tokens/"+first, "")

	// Duplicate names are legacy data and arrive in a snapshot.
	p.token("one", "u-ann", people.Viewer)
	p.token("two", "u-ann", people.Viewer)
	p.node.Cluster.View(func(st *fleet.State) {
		for _, v := range st.APITokens(p.node.Clock.Now()) {
			v.Name = "same"
		}
	})
	both := left()
	w := p.ask("ann", "DELETE", "/api/v1/tokens/same", "")
	if w.Code != 409 || !strings.Contains(w.Body.String(), both[0]) || !strings.Contains(w.Body.String(), both[1]) || len(left()) != 2 {
		t.Errorf("two of one name were answered %d: %s", w.Code, w.Body)
	}
}

// An admin sees who is signed in, and ends a session without its owner.
func TestAnAdminEndsASession(t *testing.T) {
	p := newPeople(t)
	w := p.ask("ann", "GET", "/api/v1/sessions", "")
	var list struct {
		Sessions []struct {
			ID, User, Role string
			Own            bool
		}
	}
	if err := json.Unmarshal(w.Body.Bytes(), &list); err != nil || w.Code != 200 || len(list.Sessions) != 3 {
		t.Fatalf("ann was answered %d: %s (%v)", w.Code, w.Body, err)
	}
	bobs := ""
	for _, v := range list.Sessions {
		if v.Own != (v.User == "ann") || (v.Role == "operator") != (v.User == "oli") {
			t.Errorf("a session is %+v", v)
		}
		if v.User == "bob" {
			bobs = v.ID
		}
	}
	for _, name := range []string{"ann", "bob", "oli"} {
		if secret := secretOf(name); strings.Contains(w.Body.String(), secret) || strings.Contains(w.Body.String(), string(people.HashSecret(secret))) {
			t.Errorf("the list has what lets %s in", name)
		}
	}
	p.wants(403, "", "oli", "GET", "/api/v1/sessions", "")
	p.wants(403, "", "oli", "DELETE", "/api/v1/sessions/"+bobs, "")
	p.wants(200, "", "bob", "GET", "/api/v1/users", "")
	p.wants(204, "", "ann", "DELETE", "/api/v1/sessions/"+bobs, "")
	p.wants(401, "", "bob", "GET", "/api/v1/users", "")
	p.wants(404, "not found", "ann", "DELETE", "/api/v1/sessions/"+bobs, "")
}
