package consensus_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var nodeActions = map[string]func(n *consensus.Node, ctx context.Context, id, by string) error{
	"remove": (*consensus.Node).Remove, "demote": (*consensus.Node).Demote, "promote": (*consensus.Node).Promote,
	"clear": (*consensus.Node).ClearPromotion, "transfer": (*consensus.Node).TransferLeadership,
}

func TestNoNodeActionLosesTheLeaderWhileANodeIsDead(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5} {
		for action := range nodeActions {
			for _, target := range []string{"leader", "follower", "dead", "anybody"} {
				if target == "anybody" && action != "transfer" {
					continue
				}
				// At first, the leader has not noticed the death.
				for _, deadFor := range []time.Duration{0, 5 * time.Second} {
					t.Run(fmt.Sprint(size, " nodes/", action, " ", target, " after ", deadFor), func(t *testing.T) {
						withCompany(t, strings.Repeat("hq ", size), func(_ *testing.T, c company) {
							c.actWithADeadNode(action, target, deadFor)
						})
					})
				}
			}
		}
	}
}

func (c company) actWithADeadNode(action, target string, deadFor time.Duration) {
	size, leader := len(c.Nodes), c.Leader()
	dead, follower, bystander := (leader+1)%size, (leader+2)%size, (leader+size-1)%size
	ids := map[string]string{"leader": consensustest.Name(leader), "follower": consensustest.Name(follower), "dead": consensustest.Name(dead)}
	c.must(c.Stop(dead))
	time.Sleep(deadFor) // simulated

	err := nodeActions[action](c.Nodes[bystander], c.t.Context(), ids[target], "ann")
	leaves := action == "remove" || action == "demote"
	switch {
	case leaves && size == 3 && target != "dead":
		if fleet.ErrorCode(err) != fleet.Conflict || !strings.Contains(err.Error(), ids["dead"]+" is unreachable") {
			c.t.Errorf("got %v, want a refusal that names %s", err, ids["dead"])
		}
	case action == "transfer" && (target == "dead" || target == "anybody"): // it may fail
	default:
		c.must(err)
	}
	c.settle()
	consensustest.Propose[any](c.t, c.Nodes[bystander], putNode("afterward"))
}

func TestAStandbyThatHasJustDiedIsNotPromoted(t *testing.T) {
	withCompany(t, "hq hq", func(t *testing.T, c company) {
		c.must(c.Stop(1))
		if err := c.Nodes[0].Promote(t.Context(), "n2", "ann"); err == nil || !strings.Contains(err.Error(), "n2 is unreachable") {
			t.Errorf("got %v, want a refusal that names n2", err)
		}
		consensustest.Propose[any](t, c.Nodes[0], putNode("afterward"))
	})
}
