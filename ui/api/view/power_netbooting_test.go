package view

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAnEarlierNetworkBootIsNotThisTasks(t *testing.T) {
	t.Parallel()
	began := time.Date(2027, 1, 8, 10, 0, 0, 0, time.UTC)
	before, after := began.Add(-time.Minute), began.Add(time.Minute)
	for name, c := range map[string]struct {
		created, reported time.Time
		want              bool
	}{
		"on its way to the agent":     {before, before, true},
		"before the task":             {after, before, false},
		"before the task was retried": {before, after, false},
	} {
		m := &fleet.Machine{ReportedAt: c.reported, Power: fleet.Power{Logs: []fleet.LogLine{{At: began, Text: fleet.NetbootBegun}}}}
		if text := startText(m, &fleet.Task{CreatedAt: c.created}); (text == "netbooting") != c.want {
			t.Errorf("%s: got %q", name, text)
		}
	}
}
