package cluster

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

// Times of the loop that looks after this node's share of addresses.
const (
	statusEvery    = time.Second      // who is alive
	syncEvery      = 10 * time.Second // what was agreed on
	syncTime       = 5 * time.Second
	claimEvery     = time.Hour        // a claim that changes nothing costs a log entry
	maxClockSkew   = 10 * time.Minute // off another node's, for this one to judge what has run out
	yieldTime      = 10 * time.Second
	beginEvery     = 100 * time.Millisecond
	firstClaimTime = 3 * time.Second // so that a node which can lend does so from its first packet
)

// poolCluster is what the loop needs of the cluster.
type poolCluster interface {
	ID() string
	View(func(*fleet.State))
	Propose(ctx context.Context, body fleet.Body) (any, error)
	Verify(ctx context.Context) error
	Status() consensus.Status
}

// PoolKeeper claims this node's share of the addresses of each network where it is
// the DHCP server, gives blocks to nodes that wait for them, and takes over
// what a removed node has left. The rules are the fleet's; it says when.
type PoolKeeper struct {
	cluster poolCluster
	boot    interface {
		Yield(self string, pool []netboot.PoolBlock) []int
	}
	peers *Peers
	now   func() time.Time
	log   *slog.Logger

	claimed map[netip.Prefix]time.Time
}

// NewPoolKeeper returns a keeper for the networks that this node serves.
func NewPoolKeeper(cluster *consensus.Node, boot *netboot.Server, n *Peers, log *slog.Logger) *PoolKeeper {
	return &PoolKeeper{cluster: cluster, boot: boot, peers: n, now: time.Now, log: log, claimed: map[netip.Prefix]time.Time{}}
}

// begin claims as soon as this node is on record. One that is cut off does not
// wait for the others: it has known machines to serve.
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

// run keeps until ctx ends. Packets are answered once begun is closed.
func (k *PoolKeeper) Run(ctx context.Context) error {
	look := time.NewTicker(statusEvery)
	defer look.Stop()
	kept, soon := k.now(), false
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
		case <-k.peers.soon:
			soon = true
			if k.now().Sub(kept) < statusEvery {
				continue // unknown clients may ask for it with every packet; the next look is near
			}
		}
		k.peers.setAlive(k.cluster.Status())
		if since := k.now().Sub(kept); since >= syncEvery || soon && since >= statusEvery || !k.allClaimed() {
			k.reconcile(ctx)
			kept, soon = k.now(), false
		}
	}
}

// keep makes sure of what was agreed on and does what follows from it. Whatever
// fails is tried again at the next turn.
func (k *PoolKeeper) reconcile(ctx context.Context) {
	began := k.now()
	verify, cancel := context.WithTimeout(ctx, syncTime)
	err := k.cluster.Verify(verify)
	cancel()
	if err != nil {
		return // cut off: what is known is lent for a day, and nothing changes hands
	}
	k.peers.setSynced(began)
	recorded := false
	k.cluster.View(func(st *fleet.State) { recorded = st.Node(k.cluster.ID()) != nil })
	for _, s := range k.peers.served {
		if recorded && s.Mode == netboot.ModeDHCP && k.now().Sub(k.claimed[s.Prefix]) >= claimEvery {
			if k.propose(ctx, "claim", fleet.ClaimPool{NodeID: k.cluster.ID(), Network: s.Prefix.String(), First: s.Range.First.String(), Last: s.Range.Last.String()}) {
				k.claimed[s.Prefix] = k.now()
			}
		}
	}
	var pools []*fleet.Pool
	k.cluster.View(func(st *fleet.State) { pools = st.Pools() })
	for _, p := range pools {
		if places := k.boot.Yield(k.cluster.ID(), poolBlocks(p)); len(places) > 0 {
			k.propose(ctx, "yield", fleet.YieldPool{NodeID: k.cluster.ID(), Network: p.Network, Blocks: places})
		}
		if places := k.takable(p); len(places) > 0 {
			k.propose(ctx, "take", fleet.TakePool{NodeID: k.cluster.ID(), Network: p.Network, Blocks: places})
		}
	}
}

// takable are the blocks that are free by now and fall to this node, of all that
// lend there.
func (k *PoolKeeper) takable(p *fleet.Pool) (places []int) {
	network, err := netip.ParsePrefix(p.Network)
	if err != nil || !k.leasesOn(network) || !k.clockIsRight() {
		return nil
	}
	self, alive := k.peers.Answering(network, netboot.ModeDHCP)
	for i, b := range p.Blocks {
		if by := netboot.Chosen(b.First, alive); b.Free(k.now()) && (by == self || by == "") {
			places = append(places, i)
		}
	}
	return places
}

func (k *PoolKeeper) leasesOn(network netip.Prefix) bool {
	for _, s := range k.peers.served {
		if s.Prefix == network && s.Mode == netboot.ModeDHCP {
			return true
		}
	}
	return false
}

// clockIsRight compares this node's clock with the others': whether a lease has run
// out somewhere must not be judged by one that has jumped.
func (k *PoolKeeper) clockIsRight() bool {
	for _, m := range k.cluster.Status().Members {
		if off := time.Duration(m.ClockOff * float64(time.Second)); m.Reachable && m.ID != k.cluster.ID() && off.Abs() > maxClockSkew {
			return false
		}
	}
	return true
}

func (k *PoolKeeper) allClaimed() bool {
	for _, s := range k.peers.served {
		if s.Mode == netboot.ModeDHCP && k.claimed[s.Prefix].IsZero() {
			return false
		}
	}
	return true
}

func (k *PoolKeeper) propose(ctx context.Context, what string, body fleet.Body) bool {
	ctx, cancel := context.WithTimeout(ctx, yieldTime)
	defer cancel()
	if _, err := k.cluster.Propose(ctx, body); err != nil {
		if ctx.Err() == nil {
			k.log.Warn("could not change who lends which addresses; trying again", "what", what, "err", err)
		}
		return false
	}
	return true
}
