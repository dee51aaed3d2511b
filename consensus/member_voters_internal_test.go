package consensus

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// For any membership, the rules terminate, keep a majority reachable and never demote the leader. In the end, no
// healthy promoted node lacks a vote that another voter would give up.
func TestTheRulesForVotersComeToAnEnd(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	now := time.Now()
	r := rand.New(rand.NewPCG(1, 2))
	for range 200_000 {
		n := 1 + r.IntN(7)
		members := make([]voterState, n)
		leader := r.IntN(n)
		up, voters := 0, 0
		for i := range members {
			members[i] = voterState{id: fmt.Sprint("n", i), region: fmt.Sprint("r", r.IntN(3)), voter: i == leader || r.IntN(2) == 0, leader: i == leader,
				up: i == leader || r.IntN(4) > 0, since: now.Add(-time.Duration(r.IntN(100)) * time.Hour), standsBy: r.IntN(4) == 0}
			members[i].promoted = !members[i].standsBy && r.IntN(3) == 0
			members[i].preferred = members[i].promoted && r.IntN(4) > 0
			members[i].stays = i == leader && r.IntN(2) == 0
			if members[i].voter {
				voters++
				if members[i].up {
					up++
				}
			}
		}
		if up <= voters/2 {
			continue // nobody leads there
		}
		first := fmt.Sprintf("%+v", members)
		var steps []step
		for {
			s, ok := nextStep(now, members, 10*time.Second)
			if !ok {
				break
			}
			steps = append(steps, s)
			if len(steps) > maxSteps {
				t.Fatalf("no end from %s: %+v", first, steps)
			}
			s.applyTo(members)
			if s.kind == yield { // the new leader was not chosen by a person
				for i := range members {
					members[i].stays = false
				}
			}
			up, voters, leads := 0, 0, false
			for _, x := range members {
				leads = leads || x.leader && x.voter && x.up
				if x.voter {
					voters++
					if x.up {
						up++
					}
				}
			}
			if up <= voters/2 || !leads {
				t.Fatalf("no majority from %s after %+v", first, steps)
			}
		}
		waits := slices.ContainsFunc(members, func(x voterState) bool {
			return x.preferred && x.up && !x.voter && x.since.Before(now)
		})
		if waits && slices.ContainsFunc(members, func(x voterState) bool { return x.voter && x.givesWay() }) && !lacksSpare(members) {
			t.Fatalf("a promoted node has no vote, from %s after %+v", first, steps)
		}
	}
}

// lacksSpare reports whether a voter is down, which can keep the rules from removing another.
func lacksSpare(members []voterState) bool {
	return slices.ContainsFunc(members, func(x voterState) bool { return x.voter && !x.up })
}
