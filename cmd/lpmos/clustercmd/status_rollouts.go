package clustercmd

import (
	"context"
	"io"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// stoppedRollouts returns the rollouts that do not continue without a person.
func stoppedRollouts(ctx context.Context, c *client.Client) ([]types.Batch, error) {
	all, err := c.Batches(ctx)
	if client.StatusOf(err) == http.StatusNotFound { // the first release has no batches
		return nil, nil
	}
	return slices.DeleteFunc(all, func(b types.Batch) bool { return b.Roll == nil || !b.Roll.Paused }), err
}

func showStoppedRollouts(w io.Writer, stopped []types.Batch) {
	for _, b := range stopped {
		text := "rollout " + b.ID + " is paused"
		if b.Roll.Failure != "" {
			text = "rollout " + b.ID + " at " + b.Roll.Failure
		}
		if b.Roll.Advice != "" {
			text += "; " + b.Roll.Advice
		}
		cli.Row(w, "STOPPED", text)
	}
}
