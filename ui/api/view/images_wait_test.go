package view

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

type siteNode struct {
	name, region, network string
	chunks                int // of 6
	down                  bool
}

func finderOf(t *testing.T, nodes ...siteNode) *CopyFinder {
	t.Helper()
	st := fleet.NewState()
	var status roster.Status
	for i, n := range nodes {
		record := fleet.Node{ID: n.name, Name: n.name, RegionID: n.region, Level: fleet.Level, Networks: strings.Fields(n.network)}
		if _, _, err := st.Apply(uint64(i+1), fleet.Command{At: time.Unix(1, 0), Body: fleet.PutNode{Node: record}}); err != nil {
			t.Fatal(err)
		}
		described := roster.Described{NoNetwork: n.network == "", Images: map[string]roster.Hold{"d": {Have: n.chunks, Total: 6}}}
		status.Members = append(status.Members, roster.Member{ID: n.name, Name: n.name, Region: n.region, Reachable: !n.down, Described: described})
	}
	return &CopyFinder{View: func(f func(*fleet.State)) { f(st) }, Status: func() roster.Status { return status }}
}

func TestWhichNodeHasToHoldTheImage(t *testing.T) {
	t.Parallel()
	const here, there = "10.2.0.0/24", "10.1.0.0/24"
	const copying = "image big is copied to n2 (2 of 6 chunks so far)"
	head := siteNode{"n1", "dc1", there, 6, false}
	for _, tc := range []struct {
		name, region string
		nodes        []siteNode
		want         string
	}{
		{"a node at each site", "dc2", []siteNode{head, {"n2", "dc2", here, 2, false}}, copying},
		{"the copy is complete", "dc2", []siteNode{head, {"n2", "dc2", here, 6, false}}, ""},
		{"every node in dc1", "dc1", []siteNode{head, {"n2", "dc1", here, 2, false}}, copying},
		{"two nodes on one network", "dc1", []siteNode{{"n1", "dc1", here, 6, false}, {"n2", "dc1", here, 2, false}}, ""},
		{"one subnet in two regions", "dc2", []siteNode{{"n1", "dc1", here, 6, false}, {"n2", "dc2", here, 2, false}}, copying},
		{"regions on one network, one node down", "dc2", []siteNode{{"n1", "dc1", here, 6, false}, {"n2", "dc2", here, 2, true}}, ""},
		{"a network that no node serves", "dc2", []siteNode{head, {"n2", "dc2", "10.9.0.0/24", 2, false}}, copying},
		{"a region without a node", "dc3", []siteNode{head}, ""},
		{"a region whose node serves no machines", "dc2", []siteNode{head, {"n2", "dc2", "", 2, false}}, ""},
		{"the local node is down", "dc2", []siteNode{head, {"n2", "dc2", here, 6, true}}, "the local node n2 is reachable again and has image big"},
	} {
		m := &fleet.Machine{RegionID: tc.region, AgentIP: "10.2.0.50"}
		if got := finderOf(t, tc.nodes...).LocalWait(m, fleet.ImageContent("big", "d")); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestAnIPv6MachineWaitsForTheNodeOnItsNetwork(t *testing.T) {
	t.Parallel()
	f := finderOf(t, siteNode{"n1", "dc1", "10.1.0.0/24", 6, false}, siteNode{"n2", "dc1", "10.2.0.0/24", 2, false})
	branch := fleet.Node{ID: "n2", Name: "n2", RegionID: "dc1", Level: fleet.Level, Networks6: []string{"2001:db8:2::/64"}}
	f.View(func(st *fleet.State) {
		for _, body := range []fleet.Body{fleet.RaiseLevel{Level: fleet.Level}, fleet.PutNode{Node: branch}} {
			if _, _, err := st.Apply(st.Index()+1, fleet.Command{At: time.Unix(1, 0), Body: body}); err != nil {
				t.Fatal(err)
			}
		}
	})
	m := &fleet.Machine{RegionID: "dc1", AgentIP: "2001:db8:2:0:5054:ff:fe12:3456"}
	const want = "image big is copied to n2 (2 of 6 chunks so far)"
	if got := f.LocalWait(m, fleet.ImageContent("big", "d")); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOneSubnetAtTwoSitesOfOneRegion(t *testing.T) {
	t.Parallel()
	const subnet = "10.2.0.0/24"
	f := finderOf(t, siteNode{"n1", "dc1", subnet, 6, false}, siteNode{"n2", "dc1", subnet, 2, false})
	separate := fleet.NoteSharing{NodeID: "n1", Subnet: subnet, OtherID: "n2", OtherSubnet: subnet, Sharing: fleet.SharingSeparate}
	f.View(func(st *fleet.State) {
		for _, body := range []fleet.Body{fleet.RaiseLevel{Level: fleet.Level}, separate} {
			if _, _, err := st.Apply(st.Index()+1, fleet.Command{At: time.Unix(1, 0), Body: body}); err != nil {
				t.Fatal(err)
			}
		}
	})
	for node, want := range map[string]string{"n1": "", "n2": "image big is copied to n2 (2 of 6 chunks so far)"} {
		m := &fleet.Machine{RegionID: "dc1", AgentIP: "10.2.0.50", ReportedTo: node}
		if got := f.LocalWait(m, fleet.ImageContent("big", "d")); got != want {
			t.Errorf("a machine that reported to %s: got %q, want %q", node, got, want)
		}
	}
}

func TestATaskShowsTheWaitBeforeAndAfterItsApproval(t *testing.T) {
	t.Parallel()
	l := Presenter{Copies: finderOf(t, siteNode{"n1", "dc1", "10.1.0.0/24", 6, false}, siteNode{"n2", "dc2", "10.2.0.0/24", 2, false})}
	m := &fleet.Machine{Name: "web-1", TaskID: "t", RegionID: "dc2"}
	for status, want := range map[wire.Status]string{
		wire.StatusApproved:        "approved, waiting until image big is copied to n2 (2 of 6 chunks so far)",
		wire.StatusPendingApproval: "(2 of 6 chunks so far) before you approve",
	} {
		task := &fleet.Task{ID: "t", Status: status, Consent: fleet.Consent{Plan: &wire.Plan{}}}
		task.Plan.Image.Name, task.Plan.Image.Digest = "big", "d"
		got := l.FullTask(task, m)
		if !strings.Contains(got.PhaseText, want) || l.Machine(m, task).PhaseText != got.PhaseText {
			t.Errorf("%s: got %q, want %q for task and machine", status, got.PhaseText, want)
		}
		if !strings.Contains(got.Copies.Wait, "web-1 until image big is copied to n2 (2 of 6") {
			t.Errorf("%s: got review %q, want the wait", status, got.Copies.Wait)
		}
	}
}
