package consensus_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A bad entry from another node never reaches the log, and the leader keeps answering.
func TestALeaderIsGivenNonsenseToPropose(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 2, nil)
		leader, follower := c.Nodes[0], c.Nodes[1]
		address := leader.Status().Members[0].Address
		for entry, want := range map[string]string{
			"":        "decode log entry",
			"rubbish": "decode log entry",
			`{"v":3,"id":"x","at":"2026-01-01T00:00:00Z","type":"burn","data":{}}`: "burn",
		} {
			status, err := follower.ForwardTo(t.Context(), address, []byte(entry))
			if status != http.StatusConflict || !strings.Contains(err.Error(), want) {
				t.Errorf("entry %q: got %d (%v), want a conflict with %q", entry, status, err, want)
			}
		}
		if _, err := follower.Propose(t.Context(), putNode("good")); err != nil {
			t.Errorf("the leader no longer accepts a valid entry: %v", err)
		}
	})
}

func TestOnlyTheLeaderAcceptsAForwardedEntry(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 2, nil)
		leader, follower := c.Nodes[0], c.Nodes[1]
		members := leader.Status().Members
		entry, err := fleet.Command{ID: "once", At: time.Now(), Body: putNode("forwarded")}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if status, err := leader.ForwardTo(t.Context(), members[1].Address, entry); status != http.StatusConflict {
			t.Errorf("a follower answers %d (%v)", status, err)
		}
		if _, err := follower.ForwardTo(t.Context(), members[0].Address, entry); err != nil {
			t.Fatal(err)
		}
		leader.View(func(s *fleet.State) {
			if s.Node("forwarded") == nil {
				t.Error("the entry was acknowledged and not applied")
			}
		})
	})
}
