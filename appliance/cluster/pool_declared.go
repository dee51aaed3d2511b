package cluster

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// probesAtOnce leaves most of netboot's probes to DHCP clients.
const probesAtOnce = 16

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
	var waiting []fleet.DeclaredAddress
	k.cluster.View(func(st *fleet.State) { waiting = st.AwaitingAddress(cmd.NodeID, k.now()) })
	isFree := make([]bool, len(waiting))
	var probes errgroup.Group
	probes.SetLimit(probesAtOnce)
	for i, m := range waiting {
		addr, err := netip.ParseAddr(m.Address)
		if err != nil || conflict(addr, m.IDs.MACs, []string{m.IDs.UUID, m.IDs.Serial}) != "" {
			continue
		}
		if !k.isOrphaned(addr) {
			isFree[i] = true
			continue
		}
		probes.Go(func() error {
			isFree[i] = k.boot.Vouches(ctx, addr, m.IDs.MACs)
			return nil
		})
	}
	_ = probes.Wait() // none fails
	for i, m := range waiting {
		if isFree[i] {
			cmd.Addresses = append(cmd.Addresses, m.Address)
		}
	}
	for cmd.Addresses = range slices.Chunk(cmd.Addresses, fleet.MaxEdits) {
		if !k.propose(ctx, "serve", cmd) {
			return
		}
	}
}

// isOrphaned reports whether an address lies in a block in which another node, its former owner, may still have leases.
func (k *PoolKeeper) isOrphaned(addr netip.Addr) bool {
	var pools []*fleet.Pool
	k.cluster.View(func(st *fleet.State) { pools = st.PoolsAt(addr) })
	for _, p := range pools {
		for _, b := range p.Blocks {
			if b.FreedAt.IsZero() || b.Free(k.now()) || b.Owner == k.cluster.ID() {
				continue
			}
			if rangeOf(b).Contains(addr) {
				return true
			}
		}
	}
	return false
}
