package machinecmd

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestBurnInStopsAMachineOnlyForAReason(t *testing.T) {
	t.Parallel()
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	tested := start.Add(time.Minute)
	for name, c := range map[string]struct {
		row                       types.Checkup
		after                     time.Duration
		retested, stopped, failed bool
	}{
		"still testing":       {row: types.Checkup{Testing: shared.TestingRunning}, after: 9 * time.Hour},
		"healthy":             {row: types.Checkup{TestedAt: tested, StaysInAgent: new(true), NotTested: "not in the latest test"}, retested: true},
		"only different":      {row: types.Checkup{TestedAt: tested, StaysInAgent: new(true), Differences: []string{"BIOS"}}, retested: true},
		"done":                {row: types.Checkup{TestedAt: tested, StaysInAgent: new(true)}, after: 8 * time.Hour, stopped: true},
		"failing":             {row: types.Checkup{TestedAt: tested, StaysInAgent: new(true), Result: "bad", Faults: []string{"memory"}}, stopped: true, failed: true},
		"vanished last":       {row: types.Checkup{TestedAt: start, StaysInAgent: new(true), Result: "good"}, after: 8 * time.Hour, stopped: true, failed: true},
		"turns out not blank": {row: types.Checkup{TestedAt: tested, StaysInAgent: new(false), Result: "good"}, stopped: true, failed: true},
	} {
		b := oneMachineBurnIn(start)
		c.row.MachineID = "m"
		if c.row.Result == "" {
			c.row.Result = "good"
		}
		idle := b.update(types.CheckTable{Machines: []types.Checkup{c.row}}, start.Add(c.after))
		got := []bool{len(idle) > 0, len(b.running()) == 0, checkStatus(b.table) != nil, b.table.Machines[0].Result != "good"}
		if want := []bool{c.retested, c.stopped, c.failed, c.failed}; !slices.Equal(got, want) {
			t.Errorf("%s: retested, stopped, exits with an error, not good: got %v, want %v", name, got, want)
		}
	}
}

func TestBurnInDoesNotCountTheWaitForABoot(t *testing.T) {
	t.Parallel()
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	b := oneMachineBurnIn(start)
	b.update(types.CheckTable{Machines: []types.Checkup{{MachineID: "m", Testing: shared.TestingAfterNetboot}}}, start.Add(time.Hour))
	end := start.Add(8 * time.Hour)
	if idle := b.update(types.CheckTable{Machines: []types.Checkup{{MachineID: "m", TestedAt: end, StaysInAgent: new(true)}}}, end); len(idle) != 1 {
		t.Errorf("got %v after seven hours of tests, want another test", idle)
	}
}

func TestBurnInBlamesOnlyAMachineThatDied(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		neverTested, hasTask, isOff, nodeFailed bool
		want                                    string
	}{
		"silent":                  {want: "hung or rebooted"},
		"off":                     {isOff: true, nodeFailed: true, want: "lost power"},
		"silent in a node outage": {nodeFailed: true},
		"never started":           {neverTested: true, isOff: true},
		"being installed":         {hasTask: true},
	} {
		m := &burnInMachine{row: &types.Checkup{StaysInAgent: new(!c.hasTask)}}
		if !c.neverTested {
			m.noteStart(types.Checkup{Testing: shared.TestingRunning}, time.Now())
		}
		if got := m.causeOfDeath(c.isOff, c.nodeFailed); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyARecentNodeFailureExcusesAMachine(t *testing.T) {
	t.Parallel()
	began := time.Now()
	for seen, want := range map[time.Duration]bool{time.Minute: true, -time.Minute: true, -time.Hour: false} {
		var dead types.Member
		dead.SeenAt = began.Add(seen)
		if got := hasLostANode([]types.Member{dead}, began); got != want {
			t.Errorf("a node last seen %v after the test began: got %t, want %t", seen, got, want)
		}
	}
}

func oneMachineBurnIn(start time.Time) *burnIn {
	rows := []types.Checkup{{MachineID: "m", Result: "good", TestedAt: start}}
	return &burnIn{length: 8 * time.Hour, log: io.Discard, table: types.CheckTable{Machines: rows},
		machines: map[string]*burnInMachine{"m": {row: &rows[0], until: start.Add(8 * time.Hour)}}}
}
