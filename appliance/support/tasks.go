package support

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// taskStatuses are in the order in which a task has them, so that one that moves on meanwhile is not missed.
var taskStatuses = []wire.Status{wire.StatusPending, wire.StatusReady, wire.StatusBooting, wire.StatusPendingApproval,
	wire.StatusApproved, wire.StatusNeedsReview, wire.StatusInstalling, wire.StatusInterrupted, wire.StatusCompleted,
	wire.StatusFailed, wire.StatusRejected, wire.StatusCancelled}

// The history grows with the cluster's age, so a report has only the newest of the tasks that have ended.
const endedTasksPerStatus = 200

// relevantTasks returns all open tasks, and the newest of each other status, so that successes do not crowd out
// failures. The newest task comes first.
func relevantTasks(ctx context.Context, c *client.Client) ([]types.Task, error) {
	byID := map[string]types.Task{} // a task may change its status between two requests
	for _, status := range taskStatuses {
		limit := endedTasksPerStatus
		if (&fleet.Task{Status: status}).Open() {
			limit = math.MaxInt
		}
		tasks, _, err := c.NewestTasks(ctx, client.TaskFilter{Status: string(status)}, limit)
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			byID[t.ID] = t
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b types.Task) int { return strings.Compare(b.ID, a.ID) }), nil
}
