package clustercmd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TestOnlyAServiceThatIsDownFailsStatus(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]bool{"ok": false, "warning": false, "down": true} {
		s := nodeStatus{Cluster: &types.ClusterView{Services: []types.ServiceHealth{{State: "ok"}, {State: state}}}}
		if got := s.hasServiceDown(); got != want {
			t.Errorf("%s: got %t, want %t", state, got, want)
		}
	}
}

func TestStatusOffersToAddAnUnknownMachineWithoutNeedingAttention(t *testing.T) {
	t.Parallel()
	const fix = "run lpmos machine add NAME --mac 52:54:00:00:00:01 --bootloader shim"
	var s nodeStatus
	view.AddProblem(&s.Stats, types.ProblemNotAdded, func() types.ProblemExample { return types.ProblemExample{Fix: fix} })
	var out strings.Builder
	showStatus(&out, s, nil)
	if !strings.Contains(out.String(), fix) || !regexp.MustCompile(`needs attention\s+0`).MatchString(out.String()) {
		t.Errorf("want the command, and nothing that needs attention, got:\n%s", &out)
	}
}

func TestStatusCountsProblemsAndAlarms(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	groups := []types.ProblemGroup{{Kind: types.ProblemNode, Count: 2}, {Kind: types.ProblemAlarm, Count: 1}}
	showStatus(&out, nodeStatus{Stats: types.Stats{NeedsYou: 4, Problems: groups}, Cluster: &types.ClusterView{Alarms: []string{"fire"}}}, []string{"n2", "n3"})
	if !regexp.MustCompile(`needs attention\s+7`).MatchString(out.String()) {
		t.Error(out.String())
	}
}
