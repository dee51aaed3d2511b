package ui

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// listed is any frame of the list view, read as the full views whose shapes it has.
type listed struct {
	types.Frame
	Machines []types.Machine
	Tasks    []types.Task
	Coming   int
	Items    []struct {
		At       time.Time
		Progress wire.Progress
	} `json:"items"`
}

// lookAtList returns a function that reads on to the next frame of one of the given types.
func lookAtList(t *testing.T, url string) func(types ...string) listed {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	t.Cleanup(cancel)
	conn, res, err := dialAsPage(ctx, url, "/ws?view=list")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.CloseNow() })
	if !strings.Contains(res.Header.Get("Sec-WebSocket-Extensions"), "permessage-deflate") {
		t.Error("the list is not compressed")
	}
	conn.SetReadLimit(155_000)
	return func(types ...string) listed {
		t.Helper()
		for {
			var f listed
			if err := wsjson.Read(ctx, conn, &f); err != nil {
				t.Fatal(err)
			}
			if slices.Contains(types, f.Type) {
				return f
			}
		}
	}
}

func dialAsPage(ctx context.Context, url, path string) (*websocket.Conn, *http.Response, error) {
	return websocket.Dial(ctx, url+path, &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {url}}, CompressionMode: websocket.CompressionContextTakeover})
}

func TestTheListComesInSlimParts(t *testing.T) {
	t.Parallel()
	node, _, c, url := newNode(t)
	installing(t, node.Cluster, 150)
	whole, until := look(t, c, 0).snapshot(), lookAtList(t, url)
	var machines []types.Machine
	var tasks []types.Task
	for f := until("snapshot_part"); f.Type != "snapshot"; f = until("snapshot_part", "snapshot") {
		machines, tasks = append(machines, f.Machines...), append(tasks, f.Tasks...)
		if len(machines)+f.Coming != len(whole.Machines) {
			t.Errorf("%d machines have come and %d are announced, of %d", len(machines), f.Coming, len(whole.Machines))
		}
	}
	if len(machines) != len(whole.Machines) || len(tasks) != len(whole.Tasks) || machines[len(machines)-1].Phase != types.PhaseInstalled {
		t.Errorf("%d machines and %d tasks came, the last machine %s", len(machines), len(tasks), machines[len(machines)-1].Phase)
	}
	node.Cluster.Progress("t-09", wire.Progress{Stage: wire.StageDownloading, Percentage: 50.12345, Message: "chunk 7"})
	if i := until("progress_batch").Items[0]; !i.At.Equal(node.Clock.Now()) || !i.Progress.Equal(wire.Progress{Stage: wire.StageDownloading, Percentage: 50.12}) {
		t.Errorf("the progress is %+v", i)
	}
	propose(t, node, fleet.CancelTask{TaskID: "t-03", By: "me"})
	f := until("status")
	if f.Task.Status != wire.StatusCancelled || f.Task.Logs != nil || f.Machine.Summary.Disks[0].ID != "S4EVNX0M902114" {
		t.Errorf("the frame has %+v and %+v", f.Task, f.Machine)
	}
	if _, res, _ := dialAsPage(t.Context(), url, "/ws?view=lost"); res.StatusCode != http.StatusBadRequest {
		t.Errorf("an unknown view is answered %d", res.StatusCode)
	}
}
