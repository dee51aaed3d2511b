package live

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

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

// steppedFeed runs no goroutines: the test takes each step.
type steppedFeed struct {
	*feed
	t       *testing.T
	watcher api.Watcher
}

// manualFeed returns a feed whose viewers are up to date.
func manualFeed(t *testing.T, h *Hub, viewers ...*viewer) steppedFeed {
	f, w := h.newFeed()
	t.Cleanup(w.Close)
	h.feed.Store(f)
	for _, v := range viewers {
		f.attach(v, func(error) {})
		v.sent = tickSent{onScreen: f.live.seq, offScreen: f.live.seq, cluster: f.tick.cluster}
	}
	return steppedFeed{f, t, w}
}

func (f steppedFeed) step() {
	events, err := f.watcher.Pending()
	noError(f.t, err)
	f.record(events...)
	f.publish(false)
}

// dueFor returns the frames that a viewer is sent now.
func dueFor(t *testing.T, v *viewer) (frames [][]byte) {
	v.line = lineTo(func(_ context.Context, b []byte) error {
		frames = append(frames, b)
		return nil
	})
	noError(t, v.sendDue(t.Context()))
	return frames
}

// taskFrames returns the types of the frames that are about one task.
func taskFrames(t *testing.T, frames [][]byte, id string) (kinds []string) {
	for _, b := range frames {
		var f types.Frame
		noError(t, json.Unmarshal(b, &f))
		if f.TaskID == id {
			kinds = append(kinds, f.Type)
		}
	}
	return kinds
}

const planted = "hunter-7f3a9c"

func numberedTask(n int) fleet.CreateTask {
	id := fmt.Sprint("t-n", n)
	return fleet.CreateTask{ID: id, RegionID: "dc1", TargetMAC: fmt.Sprintf("52:54:00:cc:00:%02x", n), PhoneToken: id,
		Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny", NetworkConfig: planted}}}
}

func TestViewersShareFramesOnlyWithTheSameRights(t *testing.T) {
	t.Parallel()
	node, h := openHub(t)
	var viewers []*viewer
	for i, role := range []people.Role{people.Admin, people.Viewer, people.Operator, people.Viewer} {
		viewers = append(viewers, h.newViewer(auth.Caller{Name: fmt.Sprint("user", i), Role: role}, nil))
	}
	f := manualFeed(t, h, viewers...)
	propose(t, node, numberedTask(1))
	node.Cluster.Progress("t-09", wire.Progress{Stage: wire.StageDownloading, Percentage: 50})
	f.step()
	tasks, progress := map[*byte]bool{}, map[*byte]bool{}
	for _, v := range viewers {
		frames := dueFor(t, v)
		tasks[&frames[0][0]] = true
		progress[&frames[len(frames)-1][0]] = true
		if sees := bytes.Contains(frames[0], []byte(planted)); sees != v.caller.Role.AtLeast(people.Operator) {
			t.Errorf("role %s sees the network file: %v", v.caller.Role, sees)
		}
	}
	if len(tasks) != 2 || len(progress) != 1 {
		t.Errorf("the task was encoded %d times and the progress %d times, want 2 and 1", len(tasks), len(progress))
	}
	if viewers[2].seesSecretsOf(&fleet.Task{Holder: &fleet.Holder{Name: "someone else"}}) {
		t.Error("an operator sees the files of a holder")
	}
}

func TestAViewerThatIsBehindGetsOnlyTheNewestState(t *testing.T) {
	t.Parallel()
	node, h := openHub(t)
	quick, slow := h.newViewer(apitest.Anna, nil), h.newViewer(apitest.Anna, nil)
	f := manualFeed(t, h, quick, slow)
	var frames [][]byte
	for _, command := range []fleet.Body{numberedTask(1), fleet.CancelTask{TaskID: "t-n1", By: "me"}} {
		propose(t, node, command)
		f.step()
		frames = append(frames, dueFor(t, quick)...)
		f.trim()
	}
	if got := taskFrames(t, frames, "t-n1"); !slices.Equal(got, []string{"task_created", "status"}) {
		t.Errorf("the quick viewer got %v", got)
	}
	if got := taskFrames(t, dueFor(t, slow), "t-n1"); !slices.Equal(got, []string{"task_created"}) {
		t.Errorf("the slow viewer got %v", got)
	}
	f.trim()
	if len(f.log.updates)+len(f.log.newest) != 0 {
		t.Error("updates are kept after everyone has sent them")
	}
}

func TestOldProgressDoesNotFollowANewerStatus(t *testing.T) {
	t.Parallel()
	node, h := openHub(t)
	const id = "t-09" // it is downloading
	v := h.newViewer(apitest.Anna, nil)
	f := manualFeed(t, h, v)
	node.Cluster.Progress(id, wire.Progress{Stage: wire.StageDownloading, Percentage: 50})
	f.step()
	last := wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}
	propose(t, node, fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: id, Generation: 1, Progress: last}}})
	propose(t, node, fleet.FinishInstall{TaskID: id, Generation: 1, SessionHash: "s-9"})
	events, err := f.watcher.Pending()
	noError(t, err)
	f.record(events...) // before the next tick
	if got := taskFrames(t, dueFor(t, v), id); !slices.Equal(got, []string{"status", "machine"}) {
		t.Errorf("the viewer got %v", got)
	}
}

func TestStalledSnapshotsDelayNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, h := openHub(t)
		h.snapshots.encoders = make(chan struct{}, 1)
		c := consensustest.Serve(t, apitest.SignedIn(http.HandlerFunc(h.ServeEvents))).Client()
		began := time.Now()
		for range 3 {
			feed, err := c.Get("http://localhost/api/v1/events")
			noError(t, err)
			defer func() { _ = feed.Body.Close() }()
			_, err = io.CopyN(io.Discard, feed.Body, 2000) // into the snapshot, and no further
			noError(t, err)
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("snapshots waited %v for clients that do not read", waited)
		}
	})
}

func TestConcurrentSnapshotsAreLimitedInTotalAndByClient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limit := newSnapshotLimit()
		started, finish := make(chan struct{}, 100), make(chan struct{})
		for client, want := range []int{16, 32, 48, 64, 64} {
			for range 20 {
				go func() {
					_ = limit.run(t.Context(), owner{"script", fmt.Sprint(client)}, 10_000, func() error {
						started <- struct{}{}
						<-finish
						return nil
					})
				}()
			}
			synctest.Wait()
			if len(started) != want {
				t.Errorf("%d clients have %d snapshots, want %d", client+1, len(started), want)
			}
		}
		close(finish)
		synctest.Wait()
		if len(started) != 100 || len(limit.owners) != 0 {
			t.Errorf("%d of 100 were sent, and %d clients are still tracked", len(started), len(limit.owners))
		}
	})
}

func TestQueuedSnapshotWaitsUntilItsTurnOrDisconnect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limit := newSnapshotLimit()
		request := func(ctx context.Context, takes time.Duration) <-chan error {
			result := make(chan error, 1)
			go func() {
				result <- limit.run(ctx, owner{}, ownerSnapshotBudget, func() error {
					<-time.After(takes)
					return nil
				})
			}()
			synctest.Wait()
			return result
		}
		slow := request(t.Context(), time.Hour)
		ctx, disconnect := context.WithCancel(t.Context())
		leaving := request(ctx, 0)
		staying := request(t.Context(), 0)

		disconnect()
		if err := <-leaving; !errors.Is(err, context.Canceled) {
			t.Errorf("the snapshot of a disconnected client ended with %v", err)
		}
		if err := errors.Join(<-slow, <-staying); err != nil {
			t.Errorf("a connected client did not get its snapshot: %v", err)
		}
	})
}

func TestSharedFramesOfEveryLengthArriveIntact(t *testing.T) {
	t.Parallel()
	ctx := withPatience(t)
	var frames []outgoing
	for _, length := range []int{1, 125, 126, 127, 128, 65535, 65536, 300_000} {
		noise := make([]byte, length)
		_, _ = rand.Read(noise)
		frames = append(frames, outgoing{message: &message{text: fmt.Appendf(nil, "%x", noise)[:length]}})
	}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l := &feedSocket{socketLine: socketLine{timeout: testkit.Patience}, hub: new(Hub)}
		if l.accept(w, r, &websocket.AcceptOptions{CompressionMode: websocket.CompressionNoContextTakeover}) == nil {
			_ = l.sendAll(ctx, frames) // the client notices a failure
			_, _, _ = l.conn.Read(ctx)
			_ = l.conn.CloseNow()
		}
	}))
	defer srv.Close()
	for _, mode := range []websocket.CompressionMode{websocket.CompressionDisabled, websocket.CompressionContextTakeover} {
		conn, _, err := websocket.Dial(ctx, srv.URL, &websocket.DialOptions{CompressionMode: mode})
		noError(t, err)
		conn.SetReadLimit(-1)
		for _, want := range frames {
			if _, got, err := conn.Read(ctx); !bytes.Equal(got, want.text) {
				t.Fatalf("mode %d: a frame of %d bytes arrived with %d: %v", mode, len(want.text), len(got), err)
			}
		}
		_ = conn.CloseNow()
	}
}

func TestALargeFleetIsCountedLessOften(t *testing.T) {
	t.Parallel()
	node, h := openHub(t)
	for _, c := range []struct {
		after              time.Duration
		changed, recounted bool
	}{{10 * time.Second, false, false}, {16 * time.Second, false, true}, {3 * time.Second, true, true}} {
		h.lastCensus = nil
		first := h.census()
		first.stats.Machines[types.PhaseInstalled] = 10_000
		if c.changed {
			propose(t, node, numberedTask(1))
		}
		node.Clock.Move(c.after)
		if got := h.census() != first; got != c.recounted {
			t.Errorf("%+v: recounted is %v", c, got)
		}
	}
}
