package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api"
)

func TestStatusCountsProblemsAndAlarms(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	showStatus(&out, nodeStatus{Stats: api.Stats{NeedsYou: 4}, Cluster: &api.ClusterView{Alarms: []string{"fire"}}}, []string{"n2", "n3"})
	if !regexp.MustCompile(`needs you\s+7`).MatchString(out.String()) {
		t.Error(out.String())
	}
}
