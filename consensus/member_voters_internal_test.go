package consensus

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// carryOut does to the seats what the leader would do to the members.
func carryOut(members []voterState, s step) []voterState {
	at := slices.IndexFunc(members, func(x voterState) bool { return x.id == s.id })
	switch s.kind {
	case promote:
		members[at].voter = true
	case demote:
		members[at].voter = false
	case yield:
		for i := range members {
			members[i].leader = i == at
		}
	}
	return members
}

// For any membership, the rules terminate, keep a majority reachable and never demote the leader.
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
			if len(steps) > 25 {
				t.Fatalf("no end from %s: %+v", first, steps)
			}
			members = carryOut(members, s)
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
	}
}
