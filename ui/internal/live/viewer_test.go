package live

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

func TestOneClientCannotTakeEveryPlace(t *testing.T) {
	t.Parallel()
	_, h := openHub(t, func(c *Config) { c.Limits.Viewers = 3 })
	for _, c := range []struct {
		who      string
		admitted bool
	}{{"script", true}, {"script", true}, {"script", true}, {"script", false}, {"anna", true}, {"anna", false}, {"script", false}, {"bob", true}, {"carl", false}} {
		v := h.newViewer(auth.Caller{Name: c.who}, nil)
		var ended bool
		if got := h.join(v, func(error) { ended = true }); got != c.admitted {
			t.Fatalf("%s admitted: %v, after %d others", c.who, got, h.joined)
		}
		oldest := h.joined <= 2
		defer func() {
			if ended != oldest {
				t.Errorf("a viewer of %s ended: %v; only the two oldest should", c.who, ended)
			}
		}()
	}
}

// lookAtList returns a function that reads on to the next frame of a type.
func lookAtList(t *testing.T, url string) func(kind string) types.Frame {
	ctx := withPatience(t)
	conn, _, err := websocket.Dial(ctx, url+"?view=list", &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {url}}})
	noError(t, err)
	t.Cleanup(func() { _ = conn.CloseNow() })
	conn.SetReadLimit(-1)
	return func(kind string) types.Frame {
		t.Helper()
		for {
			var f types.Frame
			noError(t, wsjson.Read(ctx, conn, &f))
			if f.Type == kind {
				return f
			}
		}
	}
}

func TestViewersShareASnapshotAndMissNothing(t *testing.T) {
	t.Parallel()
	node, h := openHub(t)
	srv := httptest.NewServer(apitest.SignedIn(http.HandlerFunc(h.ServeSocket)))
	t.Cleanup(srv.Close)
	slow := h.newViewer(apitest.Anna, nil)
	t.Cleanup(h.subscribe(slow, func(error) {}))
	list, _ := slow.feed.openList(slow)
	propose(t, node, fleet.DeleteMachine{MachineID: "m-02"})
	until := lookAtList(t, srv.URL)
	if f := until("snapshot"); f.Index != list.head.Index {
		t.Errorf("the second viewer's snapshot is of index %d, the first's of %d", f.Index, list.head.Index)
	}
	until("machine_deleted")
	slow.feed.closeList(list)
	if f := lookAtList(t, srv.URL)("snapshot"); f.Index == list.head.Index {
		t.Error("a snapshot was kept that nobody was reading")
	}
}

func TestFramesOfOneEntry(t *testing.T) {
	t.Parallel()
	_, h := openHub(t)
	var text string
	var indexes []uint64
	v := h.newViewer(apitest.Anna, lineTo(func(_ context.Context, b []byte) error {
		var f types.Frame
		err := json.Unmarshal(b, &f)
		text, indexes = text+string(b), append(indexes, f.Index)
		return err
	}))
	v.list = true
	feed := manualFeed(t, h, v)
	feed.record(fleet.Event{Index: 9, Type: fleet.EventBatch, ID: "b-2", Batch: &fleet.Batch{ID: "b-2"}})
	feed.record(fleet.Event{Index: 9, Type: fleet.EventBatchDeleted, ID: "b-1"})
	feed.record(fleet.Event{Index: 9, Type: fleet.EventPreset, Name: "web", Preset: &fleet.Preset{Settings: fleet.Settings{UserData: "secret"}}})
	feed.record(fleet.Event{Index: 9, Type: fleet.EventWebhook, Name: "secret"})
	if err := v.sendDue(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(indexes, []uint64{8, 8, 9}) {
		t.Errorf("the indexes are %v; a page may resume after the entry only when it has all of it", indexes)
	}
	for part, want := range map[string]bool{`"batch":{"id":"b-2"`: true, `"id":"b-1"`: true, `"name":"web"`: true, "secret": false} {
		if strings.Contains(text, part) != want {
			t.Errorf("%s is sent: %v, in %s", part, !want, text)
		}
	}
}

// TestFiguresOfTheClusterWait: what changes all the time comes every fifth time,
// and nothing comes twice.
func TestFiguresOfTheClusterWait(t *testing.T) {
	t.Parallel()
	node, h := openHub(t)
	var told clusterSent
	view := func() *types.ClusterView { return h.api.Cluster() }
	if !told.news(view()) {
		t.Fatal("the first view is no news")
	}
	for i := range 2*figuresEvery - 1 {
		node.Membership.Set(func(s *roster.Status) {
			s.Applied++
			s.HeardAt = s.HeardAt.Add(time.Second)
			s.Members[1].RoundTrip += 0.1
			s.Members[1].Described.FreeBytes--
		})
		if news := told.news(view()); news != (i == figuresEvery-1) {
			t.Errorf("beat %d: news %v", i, news)
		}
	}
	for name, change := range map[string]func(*roster.Status){
		"reachable": func(s *roster.Status) { s.Members[1].Reachable = false },
		"leader":    func(s *roster.Status) { s.Leader = "n-2" },
		"quorum":    func(s *roster.Status) { s.Quorum = false },
		"problem":   func(s *roster.Status) { s.Problem = "no majority" },
		"vote":      func(s *roster.Status) { s.Members[1].Voter = false },
		"chunks": func(s *roster.Status) {
			s.Members[1].Described.Images = map[string]roster.Hold{"d": {Have: 3, Total: 9}}
		},
		"members": func(s *roster.Status) { s.Members = s.Members[:2] },
	} {
		told.news(view())
		told.beat = 0
		node.Membership.Set(change)
		if !told.news(view()) {
			t.Errorf("%s: a change is no news", name)
		}
		if told.news(view()) {
			t.Errorf("%s: one change is news twice", name)
		}
	}
	if told.news(nil) {
		t.Error("a node of no cluster has news of it")
	}
}

// FuzzSocketFrames feeds a viewer arbitrary input.
func FuzzSocketFrames(f *testing.F) {
	for _, s := range []string{`{"type":"subscribe","since":12,"rows":["m-1"],"tasks":[],"machines":null}`, `{"type":"ping"}`, `{"type":"subscribe","since":-1}`, `null`, `[]`, `{"type":7}`, `{`} {
		f.Add([]byte(s))
	}
	_, h := openHub(f)
	f.Fuzz(func(t *testing.T, frame []byte) {
		v := h.newViewer(apitest.Anna, nil)
		for range 3 {
			if v.hear(frame) != nil {
				return
			}
		}
		if len(v.wants.rows) > maxIDs || len(v.replies) > maxReplies {
			t.Fatal("a viewer made the node keep too much")
		}
	})
}
