package presence

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TestAnswerAfterANetbootCountsBeforeTheBootTimeEnds(t *testing.T) {
	t.Parallel()
	w := &Watcher{Asked: func(string, time.Time) (firmware, system bool) { return false, false }}
	m := &fleet.Machine{Netboots: 1, Monitoring: fleet.Monitoring{BootedAt: time.Now()}}
	for after, isDoubted := range map[time.Duration]bool{time.Minute: true, view.BootTime - 2*interval: false} {
		if got := w.mayBeNetbooting(m, m.Monitoring.BootedAt.Add(after)); got != isDoubted {
			t.Errorf("after %s: got %t, want %t", after, got, isDoubted)
		}
	}
}
