package imagesync

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/view"
)

// copyFinder takes one look at where the cluster's images are.
func copyFinder(cluster *consensus.Node) *view.CopyFinder {
	return &view.CopyFinder{View: cluster.View, Status: sync.OnceValue(cluster.Status)}
}

// ImageCheck returns the check that comes before a disk is erased: the install has to survive the loss of a node, and
// of the WAN link. The machine's console gets the same sentence as the dashboard.
func ImageCheck(cluster *consensus.Node, replica *images.Replicator) func(context.Context, *fleet.Machine, fleet.Content) error {
	return func(ctx context.Context, m *fleet.Machine, c fleet.Content) error {
		copies := copyFinder(cluster)
		err := replica.Ready(ctx, c.Digest) // first, so that its timeout runs during the other waits
		if err != nil && !errors.Is(err, images.ErrVerifying) {
			if problem := view.CopiesOf(copies.Status(), c).Problem; problem != "" {
				return errors.New(problem)
			}
		}
		if wait := copies.LocalWait(m, c); wait != "" {
			return errors.New("waiting until " + wait)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", c.Title, err)
		}
		// The machine fetches from this node, and a node that looks local may be at another site with the same subnet.
		// A node with a full disk never gets its copy, so it passes on the other nodes' chunks.
		for _, node := range copies.Status().Members {
			if node.ID == cluster.ID() && !view.Holds(node, c.Digest) && !replica.LacksSpace(c.Digest) {
				return errors.New("waiting until " + c.Title + " is copied to " + view.CopyProgress(node, c.Digest))
			}
		}
		return nil
	}
}
