package fleet

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// WithReported returns the task's disks with what an agent has reported about them. Other disks are
// dropped, and impossible figures are clamped: no erase should fail over them.
func (t *Task) WithReported(reported []wire.DiskErasure) []wire.DiskErasure {
	const year = 365 * 24 * 60 * 60
	disks := slices.Clone(t.DiskErasures())
	for i, known := range disks {
		at := slices.IndexFunc(reported, func(d wire.DiskErasure) bool { return d.Disk == known.Disk })
		if at < 0 || known.State == wire.EraseKeptData { // that verdict stands, whatever arrives late
			continue
		}
		d := reported[at]
		if math.IsNaN(d.Percentage) {
			d.Percentage = 0
		}
		d.Percentage = max(0, min(d.Percentage, 100))
		d.SecondsLeft, d.StillSeconds = max(0, min(d.SecondsLeft, year)), max(0, min(d.StillSeconds, year))
		d.FlushedBytes = min(d.FlushedBytes, d.Disk.SizeBytes)
		disks[i] = d
	}
	return disks
}

// IsNewStep reports whether the progress differs from the task's in more than figures. A step goes into
// the log at once, since an erase continues from it after a power cut.
func (t *Task) IsNewStep(p wire.Progress) bool {
	if t.Progress == nil || t.Progress.Stage != p.Stage {
		return true
	}
	return !slices.EqualFunc(t.Progress.Disks, p.Disks, func(was, now wire.DiskErasure) bool {
		return was.State == now.State && isStuck(was) == isStuck(now)
	})
}

func isStuck(d wire.DiskErasure) bool { return d.StillSeconds > 0 }

// WantsLogged reports whether the progress is worth an entry in the log. An erase may take a week, so its
// figures are logged the more rarely the longer it has run. A power cut then repeats a sixtieth of it at most.
func (t *Task) WantsLogged(p wire.Progress, now time.Time) bool {
	if len(p.Disks) == 0 || t.IsNewStep(p) {
		return true
	}
	pause := max(5*time.Second, min(now.Sub(t.StartedAt)/60, 10*time.Minute))
	return now.Sub(t.UpdatedAt).Abs() >= pause
}

// logStuckDisks notes each disk that has come to a standstill since the former progress.
func (t *Task) logStuckDisks(former []wire.DiskErasure, at time.Time) {
	for i, d := range t.DiskErasures() {
		if isStuck(d) && !isStuck(former[i]) {
			t.log(at, fmt.Sprintf("disk %s reports no progress at %.0f %%; the erase keeps waiting, even after a reboot; if the disk stays stuck, cancel the task and destroy the disk", d.Disk, d.Percentage))
		}
	}
}

// hearDisks records when the agent last reported the erase progress of the task's disks.
func (s *State) hearDisks(t *Task, at time.Time) {
	if s.level >= LevelPlans && len(t.DiskErasures()) > 0 {
		t.DisksHeardAt = at
	}
}
