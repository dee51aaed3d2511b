package reconciler

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestReadinessChecksFollowOnlyTheNewOS(t *testing.T) {
	t.Parallel()
	task := &fleet.Task{ID: "new", CameUp: &fleet.CameUp{IP: "10.0.0.1"}}
	for installedBy, want := range map[string]string{"new": "10.0.0.2", "old": "10.0.0.1"} {
		m := &fleet.Machine{Installed: &fleet.Installed{TaskID: installedBy, Address: "10.0.0.2"}}
		if got := addressOf(m, task); got != want {
			t.Errorf("installed by task %s: got %s, want %s", installedBy, got, want)
		}
	}
}
