package view

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAnApprovedTaskSaysWhereItsImageIs(t *testing.T) {
	t.Parallel()
	node := func(name string, answers bool, have int) roster.Member {
		m := roster.Member{Name: name, Reachable: answers}
		if have > 0 {
			m.Described.Images = map[string]roster.Hold{"d": {Have: have, Total: 9}}
		}
		return m
	}
	task := &fleet.Task{ID: "t", Status: wire.StatusApproved, Consent: fleet.Consent{Plan: &wire.Plan{}}}
	task.Plan.Image.Name, task.Plan.Image.Digest = "big", "d"
	m := &fleet.Machine{TaskID: "t", RegionID: "dc1"}
	for _, tc := range []struct {
		n1, n2 roster.Member
		phase  types.Phase
		text   string
	}{
		{node("n1", true, 9), node("n2", true, 9), types.PhaseQueued, "about to start"},
		{node("n1", true, 9), node("n2", true, 3), types.PhaseQueued, "only n1 has a copy so far"},
		{node("n1", false, 9), node("n2", true, 3), types.PhaseWaiting, "n1 (unreachable), n2 (3 of 9 chunks); start n1, or import the same file again: lpmos image import FILE --name big"},
		{node("n1", false, 0), node("n2", true, 0), types.PhaseWaiting, "start n1, or import"},
		{node("n1", true, 0), node("n2", true, 0), types.PhaseWaiting, "n2 (no copy); import"},
	} {
		l := Presenter{Copies: &CopyFinder{View: func(f func(*fleet.State)) { f(fleet.NewState()) }, Status: func() roster.Status { return roster.Status{Members: []roster.Member{tc.n1, tc.n2}} }}}
		got := l.FullTask(task, m)
		if got.Phase != tc.phase || !strings.Contains(got.PhaseText, tc.text) || l.Machine(m, task).PhaseText != got.PhaseText {
			t.Errorf("%s: %s, %q; want %s, %q", got.Copies.Text, got.Phase, got.PhaseText, tc.phase, tc.text)
		}
		if stats := l.Count(&Picture{Machines: []*fleet.Machine{m}, task: map[string]*fleet.Task{"t": task}}); stats.Machines[tc.phase] != 1 {
			t.Errorf("%s: counted as %v", got.Copies.Text, stats.Machines)
		}
	}
}
