package cluster

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// ShareReservations keeps the records of known machines in step with this node's reservations, which
// are by MAC, until ctx ends.
func (k *PoolKeeper) ShareReservations(ctx context.Context, configured func() map[string]fleet.Reservation, conflict addressConflict) error {
	look := time.NewTicker(statusEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
			k.shareReservations(ctx, configured(), conflict)
		}
	}
}

func (k *PoolKeeper) shareReservations(ctx context.Context, configured map[string]fleet.Reservation, conflict addressConflict) {
	var changes []fleet.Reservation
	k.cluster.View(func(st *fleet.State) { changes = st.ReservationChanges(k.cluster.ID(), configured, k.now()) })
	// The other nodes cannot know that this one has leased the address to another client.
	changes = slices.DeleteFunc(changes, func(r fleet.Reservation) bool {
		addr, err := netip.ParseAddr(r.Address)
		return err == nil && conflict(addr, []string{r.MAC}, nil) != ""
	})
	for part := range slices.Chunk(changes, fleet.MaxEdits) {
		if !k.propose(ctx, "reservations", fleet.PutReservations{NodeID: k.cluster.ID(), Changes: part}) {
			return
		}
	}
}
