package cluster

import (
	"context"
	"maps"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// proposalsAtOnce lets the commands for thousands of networks share log entries and disk writes.
const proposalsAtOnce = 128

// rangeClaim is this node's last committed claim on a network.
type rangeClaim struct {
	addresses lease.Range
	at        time.Time
}

// claimRanges claims the ranges that are new, have changed, or were last claimed long ago.
func (k *PoolKeeper) claimRanges(ctx context.Context) {
	leasing := k.peers.served.Load().leasing
	maps.DeleteFunc(k.claimed, func(network netip.Prefix, _ rangeClaim) bool { return leasing[network] == nil })
	now := k.boot.LeaseTime()
	var due []*netboot.ServedNetwork
	for _, s := range leasing {
		if !k.isClaimed(s) || now.Sub(k.claimed[s.Prefix].at) >= claimEvery {
			due = append(due, s)
		}
	}
	committed := make([]bool, len(due))
	var proposals errgroup.Group
	proposals.SetLimit(proposalsAtOnce)
	for i, s := range due {
		proposals.Go(func() error {
			committed[i] = k.claim(ctx, s)
			return nil
		})
	}
	_ = proposals.Wait() // none fails
	for i, s := range due {
		delete(k.claimed, s.Prefix) // a claim whose reply was lost may have replaced the last one
		if committed[i] {
			k.claimed[s.Prefix] = rangeClaim{s.Range, now}
		}
	}
}

func (k *PoolKeeper) claim(ctx context.Context, s *netboot.ServedNetwork) bool {
	claim := fleet.ClaimPool{NodeID: k.cluster.ID(), Network: s.Prefix.String()}
	if s.Range.First.IsValid() {
		claim.First = s.Range.First.String()
		claim.Last = s.Range.Last.String()
	}
	return k.propose(ctx, "claim", claim)
}

func (k *PoolKeeper) isClaimed(s *netboot.ServedNetwork) bool {
	last, ok := k.claimed[s.Prefix]
	return ok && last.addresses == s.Range
}

func (k *PoolKeeper) allClaimed() bool {
	for _, s := range k.peers.served.Load().leasing {
		if !k.isClaimed(s) {
			return false
		}
	}
	return true
}
