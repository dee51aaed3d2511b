package netboot

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/lease"
)

const (
	helloTick        = time.Second
	helloFirstTick   = 300 * time.Millisecond // during listenFirst, in case a packet is lost
	helloQueryFor    = 5 * time.Second        // after a start, and when the carrier is back
	helloEvery       = 2 * time.Second        // while another node is present
	helloAloneEvery  = 30 * time.Second
	helloRelistEvery = time.Minute // all leases again, in case a packet was lost
	helloAnswers     = 20          // per second and subnet, because queries can be forged
	helloBurst       = 8           // packets between pauses, so that receive buffers do not overflow
	helloBurstPause  = 2 * time.Millisecond
	askHolds         = time.Second // one query serves all offers of this time
	askWait          = arpWait     // for its answers, alongside the address probe
)

// announcer is what a node has sent about one subnet. neighbors.mu guards it.
type announcer struct {
	sent, listed, asked time.Time
	told                map[netip.Addr]lease.Lease
	toldVersion         uint64
	answers             limits.RateLimit
}

// run sends hellos until ctx ends.
func (n *neighbors) run(ctx context.Context) {
	for ctx.Err() == nil {
		n.tick()
		pause := helloTick
		if n.leases.Now().Sub(n.started) < listenFirst {
			pause = helloFirstTick
		}
		sleepFor(ctx, pause)
	}
}

// tick sends the hellos that are due.
func (n *neighbors) tick() {
	now := n.leases.Now()
	carrier := n.carrier()
	n.mu.Lock()
	if !carrier {
		n.upSince = time.Time{}
	} else if n.upSince.IsZero() {
		n.upSince = now
	}
	upFor := now.Sub(n.upSince)
	n.mu.Unlock()
	if carrier && upFor < listenFirst {
		n.queryOldNodes()
	}
	out := n.newSender(now)
	defer out.flush()
	pausedAt := 0
	for _, seg := range n.segments.Load().all {
		if out.packets-pausedAt >= helloBurst && seg.behind {
			n.sleep(context.Background(), helloBurstPause)
			pausedAt = out.packets
		}
		version := n.leases.VersionIn(seg.subnet)
		n.mu.Lock()
		if seg.started.IsZero() {
			seg.started = now
		}
		upFor := min(upFor, now.Sub(seg.started))
		accompanied := n.isAccompanied(seg, now)
		silentFor := now.Sub(seg.sent)
		relist := now.Sub(seg.listed) >= helloRelistEvery
		changed := version != seg.toldVersion
		n.mu.Unlock()
		switch {
		case !carrier:
		case upFor < listenFirst:
			n.announce(out, seg, helloQuery|helloWantsLeases, n.leaseNews(seg, true, now), now)
		case accompanied && (relist || changed):
			n.announce(out, seg, 0, n.leaseNews(seg, relist, now), now)
		case accompanied && silentFor >= helloEvery-helloTick/2:
			n.announce(out, seg, 0, nil, now)
		case !accompanied && (upFor < helloQueryFor || silentFor >= helloAloneEvery):
			n.announce(out, seg, helloQuery|helloWantsLeases, nil, now)
		}
	}
}

// isAccompanied reports whether any other node is present, which then needs regular hellos. n.mu is held.
func (n *neighbors) isAccompanied(seg *segment, now time.Time) bool {
	for _, o := range seg.signed {
		if o.isPresent(now) {
			return true
		}
	}
	return now.Before(seg.shared)
}

// answer responds to another node's hello.
func (n *neighbors) answer(out *helloSender, seg *segment, withLeases bool, now time.Time) {
	if !seg.answers.Allow(now, time.Second, helloAnswers) {
		return
	}
	var leases []lease.Lease
	if withLeases {
		leases = n.leaseNews(seg, true, now)
	}
	n.announce(out, seg, 0, leases, now)
}

// ask makes every node on the wire show itself, since one may have appeared after the last hello. The returned
// function waits for the answers. n may be nil.
func (n *neighbors) ask(subnet netip.Prefix) (wait func(context.Context)) {
	if n == nil {
		return func(context.Context) {}
	}
	seg := n.segment(subnet)
	if seg == nil {
		return func(context.Context) {}
	}
	now := n.leases.Now()
	n.mu.Lock()
	due := now.Sub(seg.asked) >= askHolds
	if due {
		seg.asked = now
	}
	answered := seg.asked.Add(askWait)
	flags := byte(helloQuery)
	if !n.isAccompanied(seg, now) {
		flags |= helloWantsLeases
	}
	n.mu.Unlock()
	if due {
		out := n.newSender(now)
		n.announce(out, seg, flags, nil, now)
		out.flush()
		n.queryOldNodes()
	}
	return func(ctx context.Context) {
		if left := answered.Sub(n.leases.Now()); left > 0 {
			n.sleep(ctx, min(left, askWait))
		}
	}
}

// leaseNews returns the leases that neighbors have not been told, or all. Those that ended early are included.
func (n *neighbors) leaseNews(seg *segment, all bool, now time.Time) (news []lease.Lease) {
	version := n.leases.VersionIn(seg.subnet)
	active := n.leases.ActiveIn(seg.subnet)
	n.mu.Lock()
	defer n.mu.Unlock()
	for addr, old := range seg.told {
		if _, lasts := active[addr]; !lasts && now.Before(old.Until) {
			old.Until = now
			news = append(news, old)
		}
	}
	for addr, l := range active {
		if all || seg.told[addr] != l {
			news = append(news, l)
		}
	}
	seg.told = active
	seg.toldVersion = version
	if all {
		seg.listed = now
	}
	return news
}

// announce broadcasts one hello, or as many as the leases need.
func (n *neighbors) announce(out *helloSender, seg *segment, flags byte, leases []lease.Lease, now time.Time) {
	h := hello{flags: flags | helloReadsBundles, node: n.self, addr: seg.addr, subnet: seg.subnet}
	share := n.peers.Share(seg.subnet)
	if now.Sub(share.Heard) < quorumWithin {
		h.flags |= helloQuorum
	}
	if n.poolOf(seg).IsValid() {
		h.flags |= helloLeasing
		h.claims = joinRanges(append(share.Open(), n.leases.LastResort(share)...))
		if !share.Stale(now) {
			h.flags |= helloFresh
		}
	}
	n.mu.Lock()
	seg.sent = now
	n.mu.Unlock()
	for {
		count := min(len(leases), helloMaxLeases)
		h.leases = leases[:count]
		leases = leases[count:]
		out.add(h, seg.behind)
		if len(leases) == 0 {
			return
		}
		h.flags &^= helloQuery | helloWantsLeases
	}
}

// joinRanges merges adjacent ranges. Beyond helloMaxClaims, the last one also covers the gaps.
func joinRanges(ranges []lease.Range) (out []lease.Range) {
	slices.SortFunc(ranges, func(a, b lease.Range) int { return a.First.Compare(b.First) })
	for _, r := range ranges {
		last := len(out) - 1
		if last >= 0 && (out[last].Last.Next() == r.First || len(out) == helloMaxClaims) {
			out[last].Last = r.Last
			continue
		}
		out = append(out, r)
	}
	return out
}
