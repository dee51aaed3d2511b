package cluster

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// addressConflict is netboot.Server.AddressConflict.
type addressConflict func(addr netip.Addr, macs, ids []string) string

// ServeDeclared tells the cluster which declared addresses in this node's share no other client holds,
// until ctx ends. From then on, every node serves them.
func (k *PoolKeeper) ServeDeclared(ctx context.Context, conflict addressConflict) error {
	look := time.NewTicker(statusEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
			k.serveDeclared(ctx, conflict)
		}
	}
}

// serveDeclared relies on this node granting no new lease of an address once its state has reserved it.
func (k *PoolKeeper) serveDeclared(ctx context.Context, conflict addressConflict) {
	cmd := fleet.ServeAddresses{NodeID: k.cluster.ID()}
	var waiting []*fleet.Machine
	k.cluster.View(func(st *fleet.State) { waiting = st.AwaitingAddress(cmd.NodeID, k.now()) })
	for _, m := range waiting {
		if addr, err := netip.ParseAddr(m.IP()); err == nil && conflict(addr, m.IDs.MACs, []string{m.IDs.UUID, m.IDs.Serial}) == "" {
			cmd.Addresses = append(cmd.Addresses, m.IP())
		}
	}
	for cmd.Addresses = range slices.Chunk(cmd.Addresses, fleet.MaxEdits) {
		if !k.propose(ctx, "serve", cmd) {
			return
		}
	}
}
