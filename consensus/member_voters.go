package consensus

import (
	"cmp"
	"slices"
	"time"
)

// The rules by which the leader chooses voters, one step at a time. They are pure functions:
// member_reconcile.go carries them out.
//
//   - There are one, three or five voters. An even number would need
//     a larger majority without surviving more failures.
//   - They are spread over regions, so that losing one loses as few as possible.
//   - A node votes once it has been in reach for a while and has caught up. A
//     voter that is out of reach or lagging is replaced when there is somebody to replace it.
//   - No node is ever removed: its site may only be disconnected.
//   - A person's choice overrides these rules. A demoted node does not vote. A healthy promoted node takes the vote of
//     one that is not promoted, and the leadership too. A promotion does not change the number of voters.

// voterState is a member as the rules see it.
type voterState struct {
	id, region string
	voter      bool
	leader     bool
	up         bool      // it answers, and is not lagging
	since      time.Time // since when it does or does not
	behind     uint64    // entries its log lacks
	filling    bool      // it is catching up and refuses to vote
	standsBy   bool      // a person wants it not to vote
	promoted   bool      // a person wants it to vote
	preferred  bool      // it is promoted, and nothing is known that would keep it from leading
	stays      bool      // it leads, and does not hand over to a preferred node for now
}

type stepKind string

const (
	promote stepKind = "promote"
	demote  stepKind = "demote"
	yield   stepKind = "hand over to"
)

type step struct {
	kind stepKind
	id   string
	why  string // half a sentence
}

const (
	maxVoters = 5
	// caughtUpWithin is how many entries a node may lack and still be made a voter.
	caughtUpWithin = 512
	// maxSteps is more than the rules need to put any members in order.
	maxSteps = 25
)

// votersFor is how many of n nodes are to vote.
func votersFor(n int) int {
	switch {
	case n >= maxVoters:
		return maxVoters
	case n >= 3:
		return 3
	}
	return 1
}

// nextStep is what to do now; ok is false when the members are in order.
func nextStep(now time.Time, members []voterState, settle time.Duration) (s step, ok bool) {
	var voters, candidates []voterState
	isReady := func(x voterState) bool {
		return x.up && now.Sub(x.since) >= settle && x.behind <= caughtUpWithin && !x.filling
	}
	willing := 0
	for _, x := range members {
		if x.voter {
			voters = append(voters, x)
		}
		if x.standsBy {
			continue
		}
		willing++
		if !x.voter && isReady(x) {
			candidates = append(candidates, x)
		}
	}
	in := byRegion(voters)
	want := votersFor(willing)
	// The leader is never demoted, so it hands over first.
	if i := slices.IndexFunc(members, func(x voterState) bool { return x.leader && x.standsBy }); i >= 0 {
		for _, v := range voters {
			if !v.leader && v.up && !v.standsBy {
				return step{yield, v.id, "the leader was demoted to standby"}, true
			}
		}
	}
	if slices.ContainsFunc(voters, func(v voterState) bool { return v.leader && v.givesWay() }) {
		for _, v := range voters {
			if v.preferred && isReady(v) {
				return step{yield, v.id, "it was promoted, and the leader was not"}, true
			}
		}
	}
	switch {
	case len(voters) > want || len(voters) > 1 && len(voters)%2 == 0 && len(candidates) == 0:
		if x, ok := leastNeeded(voters, in); ok && enough(voters, x.id) {
			return step{demote, x.id, "the cluster has more voters than it needs"}, true
		}
	case len(candidates) == 0:
	case len(voters) < want && (len(voters)%2 == 0 || len(candidates) > 1):
		return step{promote, mostNeeded(candidates, in).id, "it has caught up"}, true
	case mostNeeded(candidates, in).preferred && slices.ContainsFunc(voters, voterState.givesWay):
		return step{promote, mostNeeded(candidates, in).id, "it was promoted"}, true
	case len(voters) == want:
		best := mostNeeded(candidates, in)
		for _, v := range voters {
			switch {
			case !v.up && now.Sub(v.since) >= settle:
				return step{promote, best.id, "it replaces a voter that is unreachable or lagging"}, true
			case in[v.region]-in[best.region] >= 2 && !v.promoted && !v.leader:
				return step{promote, best.id, "its region has fewer voters"}, true
			case v.standsBy:
				return step{promote, best.id, "it replaces a voter that was demoted to standby"}, true
			}
		}
	}
	return step{}, false
}

// givesWay reports whether a voter gives up its vote or the leadership to a preferred node.
func (x voterState) givesWay() bool { return !x.promoted && !x.stays }

func byRegion(voters []voterState) map[string]int {
	in := map[string]int{}
	for _, v := range voters {
		in[v.region]++
	}
	return in
}

// enough reports whether the voters in reach are a majority without this one.
func enough(voters []voterState, without string) bool {
	left, up := 0, 0
	for _, v := range voters {
		if v.id == without {
			continue
		}
		left++
		if v.up {
			up++
		}
	}
	return left > 0 && up > left/2
}

// leastNeeded is the voter to demote: an unreachable one, one chosen as a standby, or one in the most
// crowded region. Promoted voters go last, unless they are unreachable. It is never the leader.
func leastNeeded(voters []voterState, in map[string]int) (voterState, bool) {
	var others []voterState
	for _, v := range voters {
		if !v.leader {
			others = append(others, v)
		}
	}
	if len(others) == 0 {
		return voterState{}, false
	}
	return slices.MinFunc(others, func(a, b voterState) int {
		return cmp.Or(compareBool(a.up, b.up), compareBool(b.standsBy, a.standsBy), compareBool(a.promoted, b.promoted),
			-cmp.Compare(in[a.region], in[b.region]), -cmp.Compare(a.id, b.id))
	}), true
}

// mostNeeded is a preferred candidate, or else the one whose region has the fewest voters.
func mostNeeded(candidates []voterState, in map[string]int) voterState {
	return slices.MinFunc(candidates, func(a, b voterState) int {
		return cmp.Or(compareBool(b.preferred, a.preferred), cmp.Compare(in[a.region], in[b.region]), cmp.Compare(a.id, b.id))
	})
}

// compareBool orders false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
