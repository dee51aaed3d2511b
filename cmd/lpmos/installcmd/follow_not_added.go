package installcmd

import (
	"context"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// offerToAdd says once how to add each unknown machine that needs shim, since it cannot arrive before that.
func (f *follower) offerToAdd(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	stats, _ := f.nodes.Asked().Stats(ctx) // the next poll tries again
	for _, group := range stats.Problems {
		for _, example := range group.Examples {
			if group.Kind == types.ProblemNotAdded && !f.offered[example.Name] {
				f.offered[example.Name] = true
				f.note(example.Name + ": " + example.Text + "; " + example.Fix)
			}
		}
	}
}
