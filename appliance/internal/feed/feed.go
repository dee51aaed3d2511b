// Package feed follows the events of the replicated log.
package feed

import (
	"context"
	"errors"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Follow passes the log's events to handle until ctx ends. It passes nil at the start, and
// whenever it has fallen behind and missed some.
func Follow(ctx context.Context, n *consensus.Node, handle func([]fleet.Event)) error {
	for {
		w := n.SnapshotAndWatch(func(*fleet.State) {})
		var events []fleet.Event
		var err error
		for err == nil && ctx.Err() == nil {
			handle(events)
			events, err = w.Next(ctx)
		}
		w.Close()
		if ctx.Err() != nil || errors.Is(err, consensus.ErrClosed) {
			return nil
		}
	}
}
