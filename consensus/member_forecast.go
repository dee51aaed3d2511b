package consensus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// JoinWarning says how a new node changes which site has quorum on its own, and how to undo that. It is empty if
// nothing changes. The votes move only later, so it runs the leader's rules ahead, as if all nodes were healthy.
func (n *Node) JoinWarning(id, name, region string) string {
	var members []voterState
	for _, m := range n.Status().Members {
		if m.ID != id {
			members = append(members, voterState{id: m.Name, region: m.Region, voter: m.Voter, leader: m.Leader, up: true,
				standsBy: n.recordOf(m.ID).StandsBy, promoted: m.Promoted, preferred: m.Promoted})
		}
	}
	members, before := forecast(members)
	members = append(members, voterState{id: name, region: region, up: true})
	_, after := forecast(members)
	if after == before {
		return ""
	}
	var commands []string
	for i, x := range members {
		if x.voter && x.region == before && !x.promoted {
			members[i].promoted = true
			members[i].preferred = true
			commands = append(commands, "lpmos node promote "+x.id)
		}
	}
	if _, restored := forecast(members); restored != before {
		commands = append(commands, "lpmos node demote "+name)
	}
	return fmt.Sprintf("adding %s changes which site keeps working alone during a WAN outage, from %s to %s. "+
		"To undo that, run this once %[1]s is running: %[4]s",
		name, cmp.Or(before, "none"), cmp.Or(after, "none"), strings.Join(commands, " && "))
}

// forecast returns the members after all steps of the rules, and the region that then has quorum on its own, if any.
func forecast(members []voterState) (_ []voterState, quorumRegion string) {
	members = slices.Clone(members)
	for range maxSteps {
		if s, ok := nextStep(time.Now(), members, 0); ok {
			s.applyTo(members)
		}
	}
	voters := slices.DeleteFunc(slices.Clone(members), func(x voterState) bool { return !x.voter })
	for region, votes := range byRegion(voters) {
		if votes > len(voters)/2 {
			quorumRegion = region
		}
	}
	return members, quorumRegion
}

// applyTo does to the members what the leader would do.
func (s step) applyTo(members []voterState) {
	for i, x := range members {
		if s.kind == yield {
			members[i].leader = x.id == s.id
		} else if x.id == s.id {
			members[i].voter = s.kind == promote
		}
	}
}
