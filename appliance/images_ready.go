package appliance

import (
	"context"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/view"
)

// imageCheck returns the check that comes before a disk is erased. The replicator decides, and the
// machine's console gets the same sentence as the dashboard.
func imageCheck(cluster *consensus.Node, replica *images.Replicator) func(context.Context, fleet.Content) error {
	return func(ctx context.Context, c fleet.Content) error {
		err := replica.Ready(ctx, c.Digest)
		if err == nil {
			return nil
		}
		if problem := view.CopiesOf(cluster.Status(), c).Problem; problem != "" {
			return errors.New(problem)
		}
		return fmt.Errorf("%s: %w", c.Title, err)
	}
}
