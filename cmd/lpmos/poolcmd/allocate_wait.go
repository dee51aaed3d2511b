package poolcmd

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// longestPause limits how often a waiting request adds a refused command to the cluster's log.
const longestPause = 10 * time.Second

// allocateWhenFree repeats a request, which is idempotent, while the pool has too few free machines.
func allocateWhenFree(cmd *cobra.Command, c *client.Client, pool string, req types.AllocationRequest, limit cli.Span) (types.Allocated, error) {
	ctx, deadline := cmd.Context(), time.Now().Add(limit.Duration)
	got, err := c.Allocate(ctx, pool, req)
	if !isConflict(err, types.ErrorPoolBusy) {
		return got, err
	}
	if limit.Duration == 0 {
		return got, &cli.Hinted{Err: err, Hint: "to wait for free machines, add --wait-for-machines 1h"}
	}
	cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("%v; waiting up to %s", err, &limit))
	for pause := time.Second; time.Now().Before(deadline); pause = min(2*pause, longestPause) {
		select {
		case <-ctx.Done():
			return got, ctx.Err()
		case <-time.After(min(pause, time.Until(deadline))):
		}
		got, err = c.Allocate(ctx, pool, req)
		status := client.StatusOf(err)
		isOutage := err != nil && (status == 0 || status >= http.StatusInternalServerError)
		if !isOutage && !isConflict(err, types.ErrorPoolBusy) {
			return got, err
		}
	}
	return got, fmt.Errorf("gave up after %s: %w", &limit, err)
}

func isConflict(err error, kind string) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Status == http.StatusConflict && refused.Kind == kind
}
