package cluster

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Times of the loop that looks after this node's share of addresses.
const (
	statusEvery    = time.Second      // who is alive
	syncEvery      = 10 * time.Second // catch up with the leader
	syncTime       = 5 * time.Second
	claimEvery     = time.Hour // a claim that changes nothing costs a log entry
	yieldTime      = 10 * time.Second
	beginEvery     = 100 * time.Millisecond
	firstClaimTime = 3 * time.Second // how long DHCP waits for the first claim
)

// poolCluster is what the loop needs of the cluster.
type poolCluster interface {
	ID() string
	View(func(*fleet.State))
	Propose(ctx context.Context, body fleet.Body) (any, error)
	Verify(ctx context.Context) error
	Status() roster.Status
}

// poolServer is what it needs of netboot.Server.
type poolServer interface {
	Yield(self string, pool []lease.PoolBlock) []int
	Contested(subnet netip.Prefix, block lease.Range) bool
	Vouches(ctx context.Context, addr netip.Addr, macs []string) bool
	LeaseTime() time.Time
}

// PoolKeeper claims this node's share of the addresses on each network where it is the DHCP server,
// yields blocks to nodes that want them, and takes over those of removed nodes. The fleet has the
// rules; it decides when. Without shares, a node cut off from the majority could not lease addresses
// to unknown clients.
type PoolKeeper struct {
	cluster poolCluster
	boot    poolServer
	peers   *Peers
	now     func() time.Time // for times of the log
	log     *slog.Logger

	// Refresh, if set, brings the served networks up to date with the log, so that no outdated range is claimed.
	Refresh func()

	claimed map[netip.Prefix]rangeClaim
}

// NewPoolKeeper returns a keeper for the networks that this node serves.
func NewPoolKeeper(cluster *consensus.Node, boot *netboot.Server, n *Peers, log *slog.Logger) *PoolKeeper {
	return &PoolKeeper{cluster: cluster, boot: boot, peers: n, now: cluster.Now, log: log, claimed: map[netip.Prefix]rangeClaim{}}
}

// Claim makes the first claims as soon as this node is registered. It gives up after a moment, because
// a node without a majority still has known machines to serve.
func (k *PoolKeeper) Claim(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstClaimTime)
	defer cancel()
	for {
		k.peers.setAlive(k.cluster.Status())
		if k.reconcile(ctx); k.allClaimed() {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(beginEvery):
		}
	}
}

// Run maintains the shares until ctx ends. Call Claim first.
func (k *PoolKeeper) Run(ctx context.Context) error {
	look := time.NewTicker(statusEvery)
	defer look.Stop()
	kept, soon := time.Now(), false
	var served *servedNetworks // a change of these is claimed at once
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
		case <-k.peers.soon:
			soon = true
			if time.Since(kept) < statusEvery && k.peers.served.Load() == served {
				continue // unknown clients may ask for it with every packet; the next tick is near
			}
		}
		served = k.peers.served.Load()
		k.peers.setAlive(k.cluster.Status())
		if since := time.Since(kept); since >= syncEvery || soon && since >= statusEvery || !k.allClaimed() {
			k.reconcile(ctx)
			kept, soon = time.Now(), false
		}
	}
}

// reconcile catches up with the leader, then claims, yields and takes blocks. Whatever fails is
// retried next time.
func (k *PoolKeeper) reconcile(ctx context.Context) {
	began := k.boot.LeaseTime()
	verify, cancel := context.WithTimeout(ctx, syncTime)
	err := k.cluster.Verify(verify)
	cancel()
	if err != nil {
		return // disconnected: nothing changes hands
	}
	if k.Refresh != nil {
		k.Refresh()
	}
	k.peers.setSynced(began)
	var recorded, awaitsUpgrade bool
	k.cluster.View(func(st *fleet.State) {
		recorded = st.Node(k.cluster.ID()) != nil
		awaitsUpgrade = st.AwaitsUpgrade()
	})
	if awaitsUpgrade {
		return // every proposal would fail
	}
	if recorded {
		k.claimRanges(ctx)
	}
	var pools []*fleet.Pool
	k.cluster.View(func(st *fleet.State) { pools = st.Pools() })
	var proposals errgroup.Group
	proposals.SetLimit(proposalsAtOnce)
	for _, p := range pools {
		for _, command := range k.handovers(p) {
			proposals.Go(func() error {
				k.propose(ctx, "handover", command)
				return nil
			})
		}
	}
	_ = proposals.Wait() // none fails
}

// handovers returns the commands that give up, yield and take blocks of a pool.
func (k *PoolKeeper) handovers(p *fleet.Pool) (commands []fleet.Body) {
	self := k.cluster.ID()
	if places := k.boot.Yield(self, poolBlocks(p)); len(places) > 0 {
		commands = append(commands, fleet.YieldPool{NodeID: self, Network: p.Network, Blocks: places})
	}
	if places := k.takable(p); len(places) > 0 {
		commands = append(commands, fleet.TakePool{NodeID: self, Network: p.Network, Blocks: places})
	}
	network, _ := netip.ParsePrefix(p.Network) // an invalid one is not served
	if p.Retired {
		delete(k.claimed, network) // if the network has moved into this node's file, a new claim revives the pool
	}
	hasBlocks := slices.ContainsFunc(p.Blocks, func(b fleet.PoolBlock) bool { return b.Lends(self) || b.Wanted == self })
	if hasBlocks && k.peers.leasing(network) == nil {
		delete(k.claimed, network)
		commands = append(commands, fleet.LeavePool{NodeID: self, Network: p.Network})
	}
	return commands
}

// takable returns the blocks of the range that are now free and fall to this node.
func (k *PoolKeeper) takable(p *fleet.Pool) (places []int) {
	network, _ := netip.ParsePrefix(p.Network) // an invalid one is not served
	served := k.peers.leasing(network)
	if served == nil {
		return nil
	}
	now := k.now()
	for i, b := range p.Blocks {
		if !b.Free(now) || !rangeOf(b).Overlaps(served.Range) {
			continue
		}
		self, alive := k.peers.Answering(network, netboot.ModeDHCP)
		if netboot.Chosen(b.First, alive) == self && !k.boot.Contested(network, rangeOf(b)) {
			places = append(places, i)
		}
	}
	return places
}

func (k *PoolKeeper) propose(ctx context.Context, what string, body fleet.Body) bool {
	ctx, cancel := context.WithTimeout(ctx, yieldTime)
	defer cancel()
	if _, err := k.cluster.Propose(ctx, body); err != nil {
		if ctx.Err() == nil {
			k.log.Warn("failed to update how the DHCP range is split between nodes; will retry", "what", what, "err", err)
		}
		return false
	}
	return true
}
