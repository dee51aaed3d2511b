package installcmd

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestASilentInstallerEndsTheWaitForARollout(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, test := range map[string]struct {
		stall   *types.Stall
		started time.Time
		ends    bool
	}{
		"no stall":                  {nil, now, false},
		"silent":                    {&types.Stall{ID: "installer-silent", At: now}, now, true},
		"another new stall":         {&types.Stall{ID: "answers-not-asked", At: now}, now, false},
		"another lasting stall":     {&types.Stall{ID: "answers-not-asked", At: now.Add(-time.Hour)}, now, true},
		"an image after installers": {&types.Stall{ID: "agent-silent", At: now.Add(-time.Hour)}, now.Add(-48 * time.Hour), false},
	} {
		b := types.Batch{State: "running", Roll: &types.RollState{}, CreatedAt: now.Add(-2 * time.Hour),
			Machines: []types.BatchItem{{MachineID: "m-1", State: "running"}, {MachineID: "m-2", State: "running"}}}
		markSilentInstallers(&b, []types.Machine{{ID: "m-1", Phase: types.PhaseInstalling, Stall: test.stall,
			LastBoot: &types.LastBoot{Erases: true, At: test.started}}})
		if got := needsPerson(b); got != test.ends {
			t.Errorf("%s: the wait ends: got %t, want %t", name, got, test.ends)
		}
	}
}
