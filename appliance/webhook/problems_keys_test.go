package webhook

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// changeN2 changes how the leader sees node n2.
func (r *problemRig) changeN2(change func(*roster.Member)) {
	r.members.Set(func(s *roster.Status) { change(&s.Members[1]) })
}

func (r *problemRig) setAlarms(alarms ...roster.NodeProblem) {
	r.changeN2(func(m *roster.Member) { m.Described.Problems = alarms })
}

func netbootAlarm(state, cause, text string) roster.NodeProblem {
	return roster.NodeProblem{Kind: "alarm", Service: "netboot", State: state, Cause: cause, Text: text}
}

func (r *problemRig) expectText(want string) {
	r.t.Helper()
	r.wait(promptly)
	got := ""
	r.View(func(s *fleet.State) {
		for _, c := range s.ChangesAfter(r.read) {
			r.read = c.Seq
			got += c.Text + "\n"
		}
	})
	if !strings.Contains(got, want) {
		r.t.Fatalf("got the events %q, want one with %q", got, want)
	}
}

func TestNodeProblemDoesNotHideAnother(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		r.changeN2(func(m *roster.Member) { m.ClockOff = 3 })
		r.expectText("clock is 3.0 s ahead")
		r.changeN2(func(m *roster.Member) { m.ClockOff = 4 })
		r.expect(10*time.Minute, "")
		r.changeN2(func(m *roster.Member) { m.Lagging, m.Cause, m.Problem = true, "lagging", "it is lagging" })
		r.expectText("it is lagging")
		r.expect(10*time.Minute, "")
		r.changeN2(func(m *roster.Member) { m.Cause, m.Problem = "", "its disk is full" })
		r.expectText("its disk is full")
		r.setReachable(false)
		r.expectText("unreachable")
	})
}

func TestAlarmDoesNotHideAnother(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		noMAC := netbootAlarm("warning", "no MAC", "a NIC has no MAC")
		r.setAlarms(noMAC)
		r.expectText(noMAC.Text)
		r.setAlarms(netbootAlarm("warning", "range", "4 addresses are leased"), noMAC)
		r.expectText("4 addresses are leased")
		r.setAlarms(noMAC, netbootAlarm("warning", "range", "5 addresses are leased"))
		r.expect(10*time.Minute, "")
		r.setAlarms(noMAC, netbootAlarm("down", "range", "nothing is served"))
		r.expectText("nothing is served")
		r.expect(10*time.Minute, "")
	})
}

func TestUpgradeClearsNoOpenProblem(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		var n2 string
		r.changeN2(func(m *roster.Member) {
			n2 = m.ID
			m.Problem = "its disk is full"
		})
		// As a leader of version 0.7.0 stored them.
		for kind, keys := range map[string][]string{
			"node":  {n2 + "/1"},
			"alarm": {n2 + "/alarm netboot  1", n2 + "/alarm netboot  2"},
		} {
			stored := fleet.ReportedProblem{Summary: fleet.ProblemSummary{Kind: kind, Count: len(keys)}, Keys: keys}
			if _, err := r.Propose(r.t.Context(), fleet.ReportProblem{Problem: stored}); err != nil {
				r.t.Fatal(err)
			}
		}
		r.setAlarms(netbootAlarm("", "", "first"), netbootAlarm("", "", "second")) // n2 still runs 0.7.0
		r.expect(15*time.Minute, "node 1")
		r.setAlarms(netbootAlarm("warning", "a", "first"), netbootAlarm("warning", "b", "second"))
		r.expect(15*time.Minute, "alarm 2")
		r.setAlarms()
		r.expect(promptly, "alarm 0")
	})
}
