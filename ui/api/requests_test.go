package api_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

func TestARequestWithAnIDRunsOnceAndItsResponseIsKept(t *testing.T) {
	r := newBatchRack(t, 1)
	save := func(id string, want int) {
		t.Helper()
		request, w := httptest.NewRequest(http.MethodPut, "/api/v1/presets/"+id, strings.NewReader(`{"names":"web-{1..9}"}`)), httptest.NewRecorder()
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set(types.RequestHeader, id)
		serveChecked(auth.As(r.caller, r.server), w, request)
		if w.Code != want {
			t.Fatalf("request %s answered %d, want %d: %s", id, w.Code, want, w.Body)
		}
	}
	save("first", 200)
	r.ask("DELETE /presets/first", "", 204)
	save("first", 409)
	r.ask("GET /presets/first", "", 404)
	r.ask("GET /requests/first", "", 200, `"state":"done","status":200`, "web-{1..9}")
	r.as("bert", people.Admin).ask("GET /requests/first", "", 200, `"state":"unknown"`, "!web")

	r.ask("GET /requests/late", "", 200, `"state":"unknown"`)
	save("late", 409)
	r.node.Clock.Move(time.Hour)
	r.ask("GET /requests/first", "", 200, `"state":"unknown"`)
}

func TestTheClientTellsALostResponseFromALostRequest(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer node.Close()
	c, err := client.New(node.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteMachine(t.Context(), "m1"); !errors.Is(err, client.ErrResultUnknown) {
		t.Errorf("a change without a response returned %v, want ErrResultUnknown", err)
	}
	if _, err := c.Machines(t.Context()); err == nil || errors.Is(err, client.ErrResultUnknown) {
		t.Errorf("a read without a response returned %v, want a plain error", err)
	}
	node.Close()
	if err := c.DeleteMachine(t.Context(), "m1"); err == nil || errors.Is(err, client.ErrResultUnknown) {
		t.Errorf("a refused connection returned %v, want a plain error", err)
	}
}
