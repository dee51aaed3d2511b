package clustercmd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestStatusCountsProblemsAndAlarms(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	showStatus(&out, nodeStatus{Stats: types.Stats{NeedsYou: 4}, Cluster: &types.ClusterView{Alarms: []string{"fire"}}}, []string{"n2", "n3"})
	if !regexp.MustCompile(`needs you\s+7`).MatchString(out.String()) {
		t.Error(out.String())
	}
}
