package ui

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// TestSlowViewerIsCut: a viewer that does not read blocks nobody, and is dropped. The clock is simulated,
// because on a busy host the quick viewer can miss any real limit too.
func TestSlowViewerIsCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, u := newUI(t)
		srv := consensustest.Serve(t, apitest.SignedIn(u))
		c := srv.Client()
		quick, slow := openFeed(t, c, "http://localhost", "/ws"), openFeed(t, c, "http://localhost", "/ws")
		defer quick.Close()
		defer slow.Close()
		var snapshot types.Frame
		for frames := json.NewDecoder(slow); snapshot.Type != types.FrameSnapshot; {
			if err := frames.Decode(&snapshot); err != nil {
				t.Fatal(err)
			}
		}
		created := make(chan string, 100)
		go func() {
			defer close(created)
			for frames := json.NewDecoder(quick); ; {
				var f types.Frame
				if frames.Decode(&f) != nil {
					return
				}
				if f.Type == "task_created" {
					created <- f.TaskID
				}
			}
		}()
		synctest.Wait()
		// Half of these come while the slow viewer is stuck, and half after the 10 s that a write may take.
		for i := range 4 {
			if viewers := viewersOf(u); viewers != 2-i/2 {
				t.Fatalf("%d viewers after %d s", viewers, 6*i)
			}
			id, began := fmt.Sprint("t-s", i), time.Now()
			propose(t, node, fleet.CreateTask{ID: id, RegionID: "dc1", TargetMAC: fmt.Sprintf("52:54:00:bb:00:%02x", i), PhoneToken: id,
				Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny", NetworkConfig: strings.Repeat("x", 60<<10)}}})
			if got := <-created; got != id || time.Since(began) > time.Second {
				t.Fatalf("the quick viewer got %q after %v, want %s at once", got, time.Since(began), id)
			}
			time.Sleep(6 * time.Second)
		}
	})
}

func TestTooManyViewersAreTurnedAway(t *testing.T) {
	t.Parallel()
	_, _, c, _ := newNode(t, func(c *Config) { c.Limits.Viewers = 1 })
	look(t, c, 0).snapshot()
	if _, err := c.Watch(t.Context(), 0); client.StatusOf(err) != http.StatusServiceUnavailable {
		t.Errorf("the second viewer got: %v", err)
	}
}

func TestBadFramesEndTheConnection(t *testing.T) {
	t.Parallel()
	_, _, c, url := newNode(t)
	for name, frame := range map[string]string{
		"no JSON": "hello", "an array": "[]", "deep": strings.Repeat("[", 1000), "twice": `{"type":"ping","type":"subscribe"}`, "wrong type": `{"type":"subscribe","rows":"m-1"}`,
		"too many rows": `{"type":"subscribe","rows":["x"` + strings.Repeat(`,"x"`, 2100) + `]}`, "too long": `{"type":"` + strings.Repeat("x", 40<<10) + `"}`,
	} {
		conn, _, err := websocket.Dial(t.Context(), url+"/ws", &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {url}}})
		if err != nil {
			t.Fatal(err)
		}
		conn.SetReadLimit(-1)
		if err := conn.Write(t.Context(), websocket.MessageText, []byte(frame)); err != nil {
			t.Fatal(err)
		}
		ctx := withPatience(t)
		for err == nil {
			_, _, err = conn.Read(ctx)
		}
		if code := websocket.CloseStatus(err); code != websocket.StatusPolicyViolation && code != websocket.StatusMessageTooBig {
			t.Errorf("%s ended as %v", name, err)
		}
	}
	e := look(t, c, 0)
	e.snapshot()
	if err := e.w.Send(t.Context(), []byte(`{"type":"dance"}`)); err != nil {
		t.Fatal(err)
	}
	if f := e.until(types.FrameError); f.Text == "" {
		t.Error("an unknown type is not explained")
	}
}

func TestStoppingNodeSaysGoodbye(t *testing.T) {
	t.Parallel()
	node, u, _, url := newNode(t)
	conn, _, err := websocket.Dial(t.Context(), url+"/ws", &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {url}}})
	if err != nil {
		t.Fatal(err)
	}
	conn.SetReadLimit(-1)
	ctx := withPatience(t)
	for range 2 { // hello and snapshot
		if _, _, err := conn.Read(ctx); err != nil {
			t.Fatal(err)
		}
	}
	u.Close()
	for err == nil {
		_, _, err = conn.Read(ctx)
	}
	if code := websocket.CloseStatus(err); code != websocket.StatusGoingAway {
		t.Errorf("the connection ended as %v", err)
	}
	testkit.Until(t, "the watcher is closed", func() bool { return node.Cluster.Watchers() == 0 })
}

// Viewers resume from different indexes while the log grows.
func TestAReconnectStormLosesAndRepeatsNothing(t *testing.T) {
	t.Parallel()
	node, _, c, _ := newNode(t, quick)
	const tasks = 40
	ctx := withPatience(t)
	var viewers sync.WaitGroup
	defer viewers.Wait()
	for first := range tasks {
		var since uint64
		node.Cluster.View(func(s *fleet.State) { since = s.Index() })
		viewers.Go(func() {
			w, err := c.Watch(ctx, since)
			if err != nil {
				t.Error(err)
				return
			}
			defer func() { _ = w.Close() }()
			for next := first; next < tasks; {
				got, err := w.Next(ctx)
				if err != nil || got.Frame == nil {
					t.Errorf("viewer %d got a snapshot or an error: %v", first, err)
					return
				}
				if got.Frame.Type != "task_created" {
					continue
				}
				if got.Frame.TaskID != numberedTask(next).ID {
					t.Errorf("viewer %d got %s, want task %d", first, got.Frame.TaskID, next)
					return
				}
				next++
			}
		})
		if first%5 == 0 {
			look(t, c, 0).snapshot() // gives the others time to connect
		}
		propose(t, node, numberedTask(first))
	}
}

func TestTwoThousandViewersAreServedAndTheNextIsRefused(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		node, u := newUI(t, func(c *Config) { c.Limits.Viewers = MaxViewers })
		c := consensustest.Serve(t, apitest.SignedIn(u)).Client()
		var since string
		node.Cluster.View(func(s *fleet.State) { since = fmt.Sprint("?since=", s.Index()) })
		heard := make(chan struct{}, MaxViewers)
		for i := range MaxViewers {
			feed := openFeed(t, c, "http://localhost", []string{"/ws", "/api/v1/events"}[i%2]+since)
			defer func() { _ = feed.Close() }()
			go func() {
				for r := bufio.NewReader(feed); ; {
					field, err := r.ReadString(',')
					if err != nil {
						return
					}
					if strings.Contains(field, `"type":"machine_deleted"`) {
						heard <- struct{}{}
					}
				}
			}()
		}
		propose(t, node, fleet.DeleteMachine{MachineID: "m-02"})
		synctest.Wait()
		if len(heard) < 2000 || len(heard) != MaxViewers || node.Cluster.Watchers() != 1 {
			t.Errorf("%d viewers got the change, through %d watchers", len(heard), node.Cluster.Watchers())
		}
		res, err := c.Get("http://localhost/api/v1/events")
		noError(t, err)
		defer func() { _ = res.Body.Close() }()
		if res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Retry-After") == "" {
			t.Fatalf("one more viewer got %s, %v", res.Status, res.Header)
		}
		if body := text(t, res); !strings.Contains(body, "at most 2048") {
			t.Errorf("the refusal does not state the limit: %s", body)
		}
	})
}

func numberedTask(n int) fleet.CreateTask {
	id := fmt.Sprint("t-n", n)
	return fleet.CreateTask{ID: id, RegionID: "dc1", TargetMAC: fmt.Sprintf("52:54:00:cc:00:%02x", n), PhoneToken: id,
		Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny", NetworkConfig: planted}}}
}

func withPatience(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	t.Cleanup(cancel)
	return ctx
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
