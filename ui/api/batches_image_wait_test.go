package api_test

import (
	"context"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api"
)

func (r batchRack) with(change func(*api.Config)) batchRack {
	r.Helper()
	cfg := r.node.Config()
	change(&cfg)
	server, err := api.New(cfg)
	if err != nil {
		r.Fatal(err)
	}
	r.server = server
	return r
}

func TestAReviewShowsTheWaitForTheImage(t *testing.T) {
	local := 2 // chunks
	node := func(name, region string, have int) roster.Member {
		images := map[string]roster.Hold{strings.Repeat("a", 64): {Have: have, Total: 6}}
		return roster.Member{ID: name, Name: name, Region: region, Reachable: true, Described: roster.Described{Images: images}}
	}
	r := newBatchRack(t, 5).with(func(cfg *api.Config) {
		cfg.Holdings = func() roster.Status {
			return roster.Status{Members: []roster.Member{node("n1", "far", 6), node("n2", "", local)}}
		}
	})
	const batch, single = `{"select":"ser","settings":{"image":"tiny"}}`, `{"machine_id":"m0","settings":{"image":"tiny"}}`
	const wait = "until image tiny is copied to n2 (2 of 6 chunks so far)"
	r.ask("POST /batches/plan", batch, 200, "ser0, ser1, ser2 and 2 more "+wait)
	r.ask("POST /plan", single, 200, "ser0 "+wait)
	local = 6
	r.ask("POST /batches/plan", batch, 200, "!is copied to")
	r.ask("POST /plan", single, 200, "!is copied to")
}

// wrongClock is a node that refuses every command because of its clock.
type wrongClock struct{ api.Cluster }

func (wrongClock) Propose(context.Context, fleet.Body) (any, error) {
	return nil, consensus.ClockError{Message: "The clock of node n3 is 9 days ahead."}
}

func TestAUserIsToldOfAWrongClock(t *testing.T) {
	r := newBatchRack(t, 1).with(func(cfg *api.Config) { cfg.Cluster = wrongClock{cfg.Cluster} })
	r.ask("DELETE /images/tiny", "", 503, "nothing was changed. The clock of node n3 is 9 days ahead.")
}
