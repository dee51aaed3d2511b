package ui

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/auth"
)

// Viewers share encoded frames, so both roles watch at once.
func TestTheFeedNamesATokenOnlyToAdmins(t *testing.T) {
	t.Parallel()
	node, u := newUI(t, func(c *Config) { c.Limits.Slow = 10 * time.Millisecond })
	key, id := auth.NewToken()
	_, err := node.Cluster.Propose(t.Context(), fleet.CreateAPIToken{ID: id, Name: "nightly", SecretHash: people.HashSecret(key),
		Role: people.Viewer, ExpiresAt: node.Clock.Now().Add(7 * 24 * time.Hour)})
	noError(t, err)
	node.Clock.Move(7*24*time.Hour - time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	roles := map[*websocket.Conn]people.Role{}
	for _, role := range []people.Role{people.Admin, people.Operator} {
		server := httptest.NewServer(auth.As(auth.Caller{Name: string(role), Role: role}, u))
		t.Cleanup(server.Close)
		for _, path := range []string{"/ws", "/ws?view=list"} {
			conn, _, err := dialAsPage(t.Context(), server.URL, path)
			noError(t, err)
			t.Cleanup(func() { _ = conn.CloseNow() })
			conn.SetReadLimit(-1)
			roles[conn] = role
		}
	}
	for _, state := range []string{"expires on", "expired on"} { // in the snapshot, and then in a stats frame
		for conn, role := range roles {
			var frame []byte
			for !strings.Contains(string(frame), state) {
				_, frame, err = conn.Read(ctx)
				noError(t, err)
			}
			if got, want := strings.Contains(string(frame), `"name":"nightly"`), role == people.Admin; got != want {
				t.Errorf("%s, %s: the token is named: %t, want %t", role, state, got, want)
			}
		}
		node.Clock.Move(61 * time.Minute)
	}
}
