package cluster

import (
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

func TestNodesFindOutWhetherTheyShareANetwork(t *testing.T) {
	consensustest.Bubble(t, func(t *testing.T) {
		var wires [2]atomic.Pointer[netboot.Listening]
		var watchers [2]*SharingWatcher
		for i := range watchers {
			wires[i].Store(&netboot.Listening{Subnet: rack})
			listening := func() []netboot.Listening { return []netboot.Listening{*wires[i].Load()} }
			watchers[i] = &SharingWatcher{listening: listening, log: slog.New(slog.DiscardHandler), asked: map[string]peerAsked{}}
		}
		c := consensustest.NewCluster(t, 2, func(i int, cfg *consensus.Config) { cfg.Calls = http.Handler(watchers[i]) })
		if _, err := c.Nodes[0].Propose(t.Context(), fleet.RaiseLevel{Level: fleet.Level}); err != nil {
			t.Fatal(err)
		}
		var nodes []*rackNode
		for i, w := range watchers {
			w.cluster = c.Nodes[i]
			nodes = append(nodes, newRackNode(t, c.Nodes[i], i, netboot.ModeDHCP))
			consensustest.Propose[*fleet.Node](t, c.Nodes[i], fleet.PutNode{Node: fleet.Node{
				ID: c.Nodes[i].ID(), Name: c.Nodes[i].ID(), Networks: []string{rack.String()}, BootURLs: []string{"http://10.77.0.1:80"},
			}})
			nodes[i].keeper.reconcile(t.Context())
		}
		self, other := c.Nodes[0].ID(), c.Nodes[1].ID()
		c.Until("the nodes reach each other", func() bool {
			nodes[0].setAlive(c.Nodes[0].Status())
			return nodes[0].isAlive(other) && c.Nodes[0].Verify(t.Context()) == nil
		})
		nodes[0].keeper.reconcile(t.Context())
		theirs := netip.MustParseAddr("10.77.0.150")
		consensustest.Propose[any](t, c.Nodes[0], fleet.ReportMachine{
			NewID: "m1", NodeID: other, BootID: "b", SessionHash: "s", MAC: "52:54:00:00:00:01", IP: theirs.String(),
			Inventory: wire.Inventory{NICs: []wire.NIC{{Name: "eth0", MAC: "52:54:00:00:00:01"}}},
		})
		heard := []netboot.Neighbor{{NodeID: other, Subnet: rack, Present: true}}
		gone := []netboot.Neighbor{{NodeID: other, Subnet: rack}}
		for _, step := range []struct {
			name        string
			own, theirs netboot.Listening
			want        fleet.Sharing
		}{
			{"the peer is starting", netboot.Listening{For: time.Hour}, netboot.Listening{For: time.Second}, fleet.SharingUnknown},
			{"this node has no carrier", netboot.Listening{}, netboot.Listening{For: time.Hour}, fleet.SharingUnknown},
			{"the peer is behind a relay", netboot.Listening{For: time.Hour}, netboot.Listening{For: time.Hour, Relayed: true}, fleet.SharingUnknown},
			{"both listen", netboot.Listening{For: separateAfter}, netboot.Listening{For: separateAfter}, fleet.SharingSeparate},
			{"a cable is plugged in", netboot.Listening{Neighbors: heard}, netboot.Listening{}, fleet.SharingSame},
			{"a switch fails", netboot.Listening{For: time.Hour, Neighbors: gone}, netboot.Listening{For: time.Hour}, fleet.SharingSame},
			{"this node restarts", netboot.Listening{For: time.Minute}, netboot.Listening{For: time.Hour}, fleet.SharingSame},
			{"it has moved", netboot.Listening{For: movedAfter}, netboot.Listening{For: time.Hour}, fleet.SharingSeparate},
		} {
			step.own.Subnet = rack
			step.theirs.Subnet = rack
			wires[0].Store(&step.own)
			wires[1].Store(&step.theirs)
			watchers[0].check(t.Context())
			var got fleet.Sharing
			c.Nodes[0].View(func(st *fleet.State) { got = st.Sharing(self, other, rack) })
			if got != step.want {
				t.Fatalf("%s: got %q, want %q", step.name, got, step.want)
			}

			separate := step.want == fleet.SharingSeparate
			alarm := ""
			for _, report := range nodes[0].Alarms() {
				alarm += report.Problem + "\n"
			}
			if names := strings.Contains(alarm, rack.String()) && strings.Contains(alarm, self) && strings.Contains(alarm, other); names != separate {
				t.Errorf("%s: got the alarm %q, want one: %v", step.name, alarm, separate)
			}
			if share := nodes[0].Share(rack); (len(share.Spare) > 0) != separate || share.Sole == (step.want == fleet.SharingSame) {
				t.Errorf("%s: got the share %+v, want spare addresses: %v", step.name, share, separate)
			}
			if got := nodes[0].AtOtherSite(theirs); got != separate {
				t.Errorf("%s: the peer's machine is at another site: got %v, want %v", step.name, got, separate)
			}
			_, alive := nodes[0].Answering(rack, netboot.ModeDHCP)
			urls := nodes[0].Nodes(netip.MustParseAddrPort("10.77.0.1:80"))
			if (len(alive) == 1) != separate || (len(urls) == 0) != separate {
				t.Errorf("%s: %v answer and machines are sent to %v, want the peer left out: %v", step.name, alive, urls, separate)
			}
		}
	})
}
