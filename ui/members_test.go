package ui

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// quick makes a viewer's second short.
func quick(c *Config) { c.Limits.Fast, c.Limits.Slow = 10*time.Millisecond, 20*time.Millisecond }

// TestClusterIsToldWhenItChanges: actionable changes are sent at once, with the message on what cannot
// be done.
func TestClusterIsToldWhenItChanges(t *testing.T) {
	t.Parallel()
	node, _, c, _ := newNode(t, quick)
	e := look(t, c, 0)
	if snap := e.snapshot(); snap.Cluster.Leader != "n-1" || len(snap.Cluster.Members[0].Actions) == 0 {
		t.Fatalf("the snapshot tells %+v", snap.Cluster)
	}
	node.Membership.Silence()
	node.Clock.Tick()
	for {
		if f := e.until(types.FrameCluster); !f.Cluster.Members[2].Reachable {
			if w := f.Cluster.Members[2].Warnings; len(w) != 1 || !strings.Contains(w[0], "3.2 s ahead") {
				t.Errorf("the silent node's warnings are %q", w)
			}
			break
		}
	}
	node.Membership.CutOff()
	node.Clock.Tick()
	for {
		if f := e.until(types.FrameCluster); !f.Cluster.Quorum {
			if f.Cluster.Problem == "" || f.Cluster.Leader != "" {
				t.Errorf("cut off, and told %+v", f.Cluster)
			}
			return
		}
	}
}

// TestAnAlarmIsToldOnEveryPage: netboot's alarms appear in the banner's frame, and on pages opened
// later.
func TestAnAlarmIsToldOnEveryPage(t *testing.T) {
	t.Parallel()
	const alarm = "another DHCP server answers: 10.77.0.66 (card 52:54:00:66:66:66) on br0; find it and stop it"
	node, _, c, _ := newNode(t, quick)
	e := look(t, c, 0)
	if snap := e.snapshot(); len(snap.Cluster.Alarms) != 0 {
		t.Fatalf("the snapshot tells %q", snap.Cluster.Alarms)
	}
	node.Sightings.Alarm(alarm)
	node.Clock.Tick()
	for {
		if f := e.until(types.FrameCluster); len(f.Cluster.Alarms) > 0 {
			if f.Cluster.Alarms[0] != alarm {
				t.Errorf("told %q", f.Cluster.Alarms)
			}
			break
		}
	}
	if snap := look(t, c, 0).snapshot(); len(snap.Cluster.Alarms) != 1 {
		t.Errorf("a page that comes later is told %q", snap.Cluster.Alarms)
	}
}

// TestAuditAndRemovalAreTold to viewers, each record once.
func TestAuditAndRemovalAreTold(t *testing.T) {
	t.Parallel()
	_, _, c, _ := newNode(t)
	e := look(t, c, 0)
	e.snapshot()
	for range 3 {
		if _, err := c.NewToken(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	var said []string
	for len(said) < 3 {
		f := e.until("audit")
		said = append(said, f.Audit.What)
		if f.Audit.By != "anna" || f.Index == 0 || f.Audit.Index != f.Index {
			t.Errorf("the record is %+v", f.Audit)
		}
	}
	for i, s := range said {
		if want := "anna created join token j-" + string(rune('1'+i)); !strings.HasPrefix(s, want) {
			t.Errorf("record %d says %q, want %q", i, s, want)
		}
	}
	if err := c.RemoveNode(t.Context(), "n-3"); err != nil {
		t.Fatal(err)
	}
	if f := e.until("node_deleted"); f.ID != "n-3" || f.Name != "n3" || f.Node != nil {
		t.Errorf("heard %+v", f)
	}
	all, err := c.Audit(t.Context(), 2)
	if err != nil || len(all) != 2 || !strings.Contains(all[0].What, "removed node n3") {
		t.Errorf("the audit is %+v (%v)", all, err)
	}
}

// TestResumeOnAnotherNode: the index is cluster-wide, so a viewer that switches nodes gets what it
// missed, by socket or plain HTTP.
func TestResumeOnAnotherNode(t *testing.T) {
	t.Parallel()
	// Both have committed the same commands in the same order.
	first, _, c, _ := newNode(t)
	second, _, other, otherURL := newNode(t)
	e := look(t, c, 0)
	since := e.snapshot().Index
	propose(t, first, fleet.CancelTask{TaskID: "t-05", By: "me"})
	propose(t, second, fleet.CancelTask{TaskID: "t-05", By: "me"})
	if f := e.until("status"); f.Index != since+1 {
		t.Fatalf("heard index %d, want %d", f.Index, since+1)
	}
	// The first node dies here. Only the second can report what follows.
	for _, body := range []fleet.Body{fleet.DeleteTask{TaskID: "t-05"}, fleet.DeleteMachine{MachineID: "m-02"}} {
		propose(t, second, body)
	}
	e = look(t, other, since+1)
	if f := e.next().Frame; f == nil || f.Type != types.FrameHello {
		t.Fatalf("the first frame is %+v", f)
	}
	if f := e.next().Frame; f == nil || f.Type != types.FrameResumed || f.Index != since+1 {
		t.Fatalf("the second frame is %+v, want to resume", f)
	}
	want := []string{"task_deleted", "audit", "machine_deleted", "audit"}
	got := []string{e.changed(), e.changed(), e.changed(), e.changed()}
	if !slices.Equal(got, want) {
		t.Errorf("on the other node came %v, want %v", got, want)
	}
	if got := eventTypes(t, otherURL, since+1, len(want)); !slices.Equal(got, want) {
		t.Errorf("by plain HTTP came %v, want %v", got, want)
	}
	// A node that is behind what was seen elsewhere starts over.
	look(t, c, since+3).snapshot()
}

// changed is the type of the next frame of something that changed.
func (e eye) changed() string {
	e.t.Helper()
	for {
		f := e.next().Frame
		if f == nil {
			e.t.Fatal("a snapshot came")
		}
		if isChange(f.Type) {
			return f.Type
		}
	}
}

func isChange(kind string) bool {
	return !slices.Contains([]string{types.FrameHello, types.FrameResumed, types.FrameStats, types.FrameCluster, types.FrameProgressBatch, "progress", "machine"}, kind)
}

// eventTypes reads n changes after an index by server-sent events.
func eventTypes(t *testing.T, url string, since uint64, n int) (kinds []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, "GET", fmt.Sprint(url, "/api/v1/events?since=", since), nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	for len(kinds) < n && lines.Scan() {
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue
		}
		var f types.Frame
		if err := json.Unmarshal([]byte(data), &f); err != nil {
			t.Fatal(err)
		}
		if isChange(f.Type) {
			kinds = append(kinds, f.Type)
		}
	}
	return kinds
}
