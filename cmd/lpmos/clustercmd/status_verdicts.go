package clustercmd

import (
	"io"
	"maps"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// showVerdicts says nothing while all is well. The counts of tasks tell of the machines that are busy.
func showVerdicts(w io.Writer, stats types.Stats) {
	barred := map[string]int{
		"with an ID conflict":      stats.Verdicts[string(types.ObstacleIDConflict)],
		"out of service":           stats.Verdicts[string(types.ObstacleOutOfService)],
		"protected":                stats.Verdicts[string(types.ObstacleProtected)],
		"without a disk":           stats.Verdicts[string(types.ObstacleNoDisk)],
		"with unexpected hardware": stats.Verdicts[string(types.ObstacleUnexpected)],
		"blocked by policy":        stats.Verdicts[string(types.ObstaclePolicy)],
	}
	maps.DeleteFunc(barred, func(_ string, n int) bool { return n == 0 })
	if len(barred) > 0 {
		cli.Row(w, "cannot install", Counts(barred))
	}
	if stats.Bad > 0 {
		cli.Row(w, "health", plain.Count(stats.Bad, "failing machine")+"; see lpmos machine list health:bad")
	}
}
