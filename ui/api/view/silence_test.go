package view

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestWhichSilenceNeedsAttention(t *testing.T) {
	t.Parallel()
	now := time.Now()
	type change = func(*fleet.Machine, *fleet.Task)
	down := func(cause fleet.DownCause) change {
		return func(m *fleet.Machine, _ *fleet.Task) { m.Monitoring = fleet.Monitoring{Down: cause, DownSince: now} }
	}
	off := down(fleet.DownOrdered)
	userData := func(runsFor time.Duration) change {
		return func(m *fleet.Machine, task *fleet.Task) {
			task.FirstBoot = &fleet.FirstBootStatus{Result: fleet.UserDataRunning, StartedAt: now.Add(-runsFor)}
			m.Installed.FirstBoot = task.FirstBoot
		}
	}
	accepted := func(m *fleet.Machine, _ *fleet.Task) { m.Installed.SilenceAccepted = true }
	overdue := func(m *fleet.Machine, task *fleet.Task) {
		task.CameUp = &fleet.CameUp{}
		m.Installed = &fleet.Installed{CameUp: now, Storage: &fleet.Storage{ChangedAt: now}, StorageOverdue: true}
	}
	for name, c := range map[string]struct {
		changes []change
		want    string
	}{
		"never booted":                   {nil, "[stalled]"},
		"just written":                   {[]change{func(_ *fleet.Machine, task *fleet.Task) { task.FinishedAt = now }}, "[]"},
		"cannot report":                  {[]change{func(_ *fleet.Machine, task *fleet.Task) { task.Silent = true }}, "[]"},
		"slow user data":                 {[]change{userData(14 * time.Minute)}, "[]"},
		"endless user data":              {[]change{userData(16 * time.Minute)}, "[stalled]"},
		"endless and accepted":           {[]change{userData(16 * time.Minute), accepted}, "[]"},
		"never booted, then a power cut": {[]change{down(fleet.DownOff)}, "[stalled]"},
		"overdue, then an outage":        {[]change{overdue, down(fleet.DownOutage)}, "[unreachable unreported]"},
		"powered off":                    {[]change{off}, "[]"},
		"accepted":                       {[]change{accepted}, "[]"},
		"overdue":                        {[]change{overdue}, "[unreported]"},
		"overdue and off":                {[]change{overdue, off}, "[]"},
		"overdue and accepted":           {[]change{overdue, accepted}, "[]"},
	} {
		m := &fleet.Machine{ID: "m1", TaskID: "t1", AgentDone: true, Installed: &fleet.Installed{TaskID: "t1"}}
		task := &fleet.Task{ID: "t1", Status: wire.StatusCompleted, FinishedAt: now.AddDate(0, 0, -3)}
		task.Plan = &wire.Plan{}
		for _, change := range c.changes {
			change(m, task)
		}
		l := Presenter{Now: now}
		var kinds []types.ProblemKind
		for _, group := range l.Count(&Picture{Machines: []*fleet.Machine{m}, task: map[string]*fleet.Task{"t1": task}}).Problems {
			kinds = append(kinds, group.Kind)
		}
		v := l.Machine(m, task)
		if fmt.Sprint(kinds) != c.want || v.Silent != (len(kinds) > 0) {
			t.Errorf("%s: got %v and silent=%t, want %s", name, kinds, v.Silent, c.want)
		}
		if v.Storage != nil && v.Storage.State != types.StorageUnreported {
			t.Errorf("%s: the storage is %s, want unreported", name, v.Storage.State)
		}
	}
}
