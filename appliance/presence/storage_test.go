package presence

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestOverdueStorageReports(t *testing.T) {
	t.Parallel()
	// Each character is an hour: a report (r), silence (-), powered off (o), or silence and a node restart (n).
	for hours, want := range map[string]string{
		"rrrrrr":    "......",
		"r-----r":   "....!!.",
		"-----":     "....!",
		"rooooo--r": ".........",
		"r----n-r":  "....!!!.",
		"rrrrrn--r": ".........",
	} {
		now := time.Now()
		var last time.Time
		w := StorageWatcher{LastReport: func(string) time.Time { return last }}
		m := &fleet.Machine{AgentDone: true, Installed: &fleet.Installed{CameUp: now, Storage: &fleet.Storage{}}}
		got := ""
		for _, hour := range hours {
			now = now.Add(time.Hour)
			m.Power.State = fleet.PowerOn
			switch hour {
			case 'r':
				last = now
			case 'o':
				m.Power.State = fleet.PowerOff
			case 'n':
				last = time.Time{}
				w.expectedSince = nil
			}
			for _, change := range w.changes([]*fleet.Machine{m}, now) {
				m.Installed.StorageOverdue = *change.StorageOverdue
			}
			got += map[bool]string{false: ".", true: "!"}[m.Installed.StorageOverdue]
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", hours, got, want)
		}
	}
}
