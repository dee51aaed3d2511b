package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// checkRange reads the range a node claims. It is empty on a network that serves only reservations.
func (b ClaimPool) checkRange(level int) (span, error) {
	network, err := parseSubnet("network", b.Network)
	if err != nil {
		return span{}, err
	}
	if level >= LevelHosts && b.First == "" && b.Last == "" {
		return emptySpan(), nil
	}
	first, err := netip.ParseAddr(b.First)
	if err != nil || !network.Contains(first) {
		return span{}, invalid("first", "%q is not an address in %s", b.First, network)
	}
	last, err := netip.ParseAddr(b.Last)
	if err != nil || !network.Contains(last) {
		return span{}, invalid("last", "%q is not an address in %s", b.Last, network)
	}
	if last.Less(first) {
		return span{}, invalid("last", "%s comes before %s, the start of the range", last, first)
	}
	return span{number(first), number(last)}, nil
}

// apply creates the pool, or fits the node's blocks to its range and requests its share. Other nodes
// keep their blocks until they yield them.
func (b ClaimPool) apply(s *State, c Command) (any, error) {
	if s.nodes[b.NodeID] == nil {
		return nil, refuse(Conflict, "node %s is not a cluster member and cannot serve DHCP", b.NodeID)
	}
	r, err := b.checkRange(s.level)
	if err != nil {
		return nil, err
	}
	s.dropExpiredLeases(c.At) // a node claims once an hour
	p := &Pool{Network: b.Network}
	old := s.pools[b.Network]
	if old != nil {
		p = old.clone()
	}
	p.First, p.Last = b.First, b.Last
	p.Retired = false
	p.fit(b.NodeID, r, c.At)
	for _, gap := range p.gaps(r, s.level) {
		for _, piece := range gap.pieces(r) {
			p.Blocks = append(p.Blocks, piece.block(b.NodeID))
		}
	}
	p.share(b.NodeID, r, s.level)
	if old != nil && old.equal(p) {
		return old, nil
	}
	s.putPool(p)
	return p, nil
}

func (p *Pool) clone() *Pool {
	out := *p
	out.Blocks = slices.Clone(p.Blocks)
	return &out
}

func (p *Pool) equal(o *Pool) bool {
	return p.Network == o.Network && p.First == o.First && p.Last == o.Last && p.Retired == o.Retired &&
		slices.Equal(p.Blocks, o.Blocks)
}

func (s *State) putPool(p *Pool) {
	s.pools[p.Network] = p
	s.events = append(s.events, Event{Type: EventPool, Name: p.Network, Pool: p})
}

// fit frees the owner's blocks outside its range, and reclaims those inside it that no other node
// has taken.
func (p *Pool) fit(owner string, r span, at time.Time) {
	for i := range p.Blocks {
		b := &p.Blocks[i]
		if b.Owner != owner {
			continue
		}
		in, rest := b.span().cut(r)
		if in.isEmpty() {
			b.free(at)
			continue
		}
		outside := *b
		outside.free(at)
		b.First, b.Last, b.FreedAt = address(in.first), address(in.last), time.Time{}
		for _, part := range rest {
			p.Blocks = append(p.Blocks, outside.between(part.first, part.last))
		}
	}
}

func (b *PoolBlock) free(at time.Time) {
	b.Wanted = ""
	if b.FreedAt.IsZero() {
		b.FreedAt = at
	}
}

func (b PoolBlock) between(first, last uint32) PoolBlock {
	b.First, b.Last = address(first), address(last)
	return b
}

// gaps returns the parts of the range that no block covers. Below LevelRacks, a block above the range
// hides the gap at its end.
func (p *Pool) gaps(r span, level int) []span {
	var covered []span
	for _, b := range p.Blocks {
		covered = append(covered, b.span())
	}
	slices.SortFunc(covered, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	var out []span
	next := uint64(r.first) // may pass the highest IPv4 address
	for _, c := range covered {
		if level >= LevelRacks && c.first > r.last {
			break
		}
		if uint64(c.first) > next && c.first <= r.last {
			out = append(out, span{uint32(next), c.first - 1})
		}
		next = max(next, uint64(c.last)+1)
	}
	if next <= uint64(r.last) {
		out = append(out, span{uint32(next), r.last})
	}
	return out
}

func (sp span) size() uint64 { return uint64(sp.last) - uint64(sp.first) + 1 }

// pieces cuts a part of a range into blocks as large as those the whole range
// would be cut into.
func (sp span) pieces(whole span) []span {
	n := min((sp.size()*poolBlocks+whole.size()-1)/whole.size(), sp.size())
	out := make([]span, n)
	for i := range n {
		out[i] = span{sp.first + uint32(i*sp.size()/n), sp.first + uint32((i+1)*sp.size()/n-1)}
	}
	return out
}

func (sp span) block(owner string) PoolBlock {
	return PoolBlock{First: address(sp.first), Last: address(sp.last), Owner: owner}
}

// share marks blocks of the nodes that have the most as wanted, until the claimer has or will have
// its fair share. Freed blocks have no owner to yield them.
func (p *Pool) share(claimer string, r span, level int) {
	// A node that is down still has the blocks of an earlier range, which are of no use to the claimer.
	counts := func(b PoolBlock) bool {
		inRange, _ := b.span().cut(r)
		return b.FreedAt.IsZero() && (level < LevelHosts || !inRange.isEmpty())
	}
	held, blocks := map[string]int{claimer: 0}, 0
	for _, b := range p.Blocks {
		if counts(b) {
			held[b.holder()]++
			held[b.Owner] += 0
			blocks++
		}
	}
	for fair := blocks / len(held); held[claimer] < fair; {
		richest := ""
		for node, n := range held {
			if node != claimer && (richest == "" || n > held[richest] || n == held[richest] && node < richest) {
				richest = node
			}
		}
		for i := len(p.Blocks) - 1; i >= 0; i-- {
			if b := &p.Blocks[i]; counts(*b) && b.holder() == richest {
				b.Wanted = claimer
				if b.Owner == claimer {
					b.Wanted = ""
				}
				break
			}
		}
		held[richest]--
		held[claimer]++
	}
}

// holder is the node that has the block or is about to get it.
func (b PoolBlock) holder() string { return cmp.Or(b.Wanted, b.Owner) }

// pool returns a copy of a pool after checking the block indexes.
func (s *State) pool(network string, places []int) (*Pool, error) {
	old := s.pools[network]
	if old == nil {
		return nil, refuse(NotFound, "no node serves DHCP on %s", network)
	}
	for _, i := range places {
		if i < 0 || i >= len(old.Blocks) {
			return nil, invalid("blocks", "the DHCP range for %s has %d blocks; index %d is out of range", network, len(old.Blocks), i)
		}
	}
	return old.clone(), nil
}

func (b YieldPool) apply(s *State, c Command) (any, error) {
	p, err := s.pool(b.Network, b.Blocks)
	if err != nil {
		return nil, err
	}
	yielded := map[string]int{}
	for _, i := range b.Blocks {
		if bl := &p.Blocks[i]; bl.Lends(b.NodeID) && bl.Wanted != "" {
			yielded[bl.Wanted]++
			bl.Owner, bl.Wanted = bl.Wanted, ""
		}
	}
	if len(yielded) == 0 {
		return s.pools[b.Network], nil // yielded already, or not wanted any more
	}
	s.putPool(p)
	for _, to := range slices.Sorted(maps.Keys(yielded)) {
		s.record(c, audit.Record{Node: b.NodeID}, audit.Fact{Kind: "pool.yielded",
			Args: audit.Args{"node": s.nodeName(b.NodeID), "blocks": yielded[to], "total": len(p.Blocks), "network": p.Network, "to": s.nodeName(to)}})
	}
	return p, nil
}

func (b TakePool) apply(s *State, c Command) (any, error) {
	if s.nodes[b.NodeID] == nil {
		return nil, refuse(Conflict, "node %s is not a cluster member and cannot serve DHCP", b.NodeID)
	}
	p, err := s.pool(b.Network, b.Blocks)
	if err != nil {
		return nil, err
	}
	taken := map[string]int{}
	for _, i := range b.Blocks {
		bl := &p.Blocks[i]
		switch {
		case bl.Lends(b.NodeID):
		case bl.FreedAt.IsZero():
			return nil, refuse(Conflict, "addresses %s to %s belong to node %s", bl.First, bl.Last, s.nodeName(bl.Owner))
		case !bl.Free(c.At):
			return nil, refuse(Conflict, "node %s may still have leases from %s to %s; they become free at %s",
				s.nodeName(bl.Owner), bl.First, bl.Last, bl.FreedAt.Add(blockGrace).Format(time.RFC3339))
		default:
			taken[bl.Owner]++
			*bl = PoolBlock{First: bl.First, Last: bl.Last, Owner: b.NodeID}
		}
	}
	if len(taken) == 0 {
		return s.pools[b.Network], nil
	}
	s.putPool(p)
	for _, from := range slices.Sorted(maps.Keys(taken)) {
		s.record(c, audit.Record{Node: b.NodeID}, audit.Fact{Kind: "pool.taken_over",
			Args: audit.Args{"node": s.nodeName(b.NodeID), "blocks": taken[from], "total": len(p.Blocks), "network": p.Network, "from": s.nodeName(from)}})
	}
	return p, nil
}

// LeavePool frees the blocks of a node that has stopped leasing addresses on a network.
type LeavePool struct{ NodeID, Network string }

func (b LeavePool) apply(s *State, c Command) (any, error) {
	if p := s.pools[b.Network]; p != nil {
		s.freeBlocks(p, b.NodeID, c.At)
	}
	return nil, nil
}

// freePools frees the blocks of a removed node.
func (s *State) freePools(node string, at time.Time) {
	for _, p := range s.Pools() {
		s.freeBlocks(p, node, at)
	}
}

func (s *State) freeBlocks(old *Pool, node string, at time.Time) {
	p := old.clone()
	for i := range p.Blocks {
		b := &p.Blocks[i]
		if b.Owner == node {
			b.free(at)
		} else if b.Wanted == node {
			b.Wanted = ""
		}
	}
	if !p.equal(old) {
		s.putPool(p)
	}
}
