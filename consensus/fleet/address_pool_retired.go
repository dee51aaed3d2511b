package fleet

import "net/netip"

// A relayed network that is removed may come back with another prefix length while its leases still run. Only the
// owner of a block knows the leases in it, so blocks move to the new network with their owners.

// retirePool marks the pool of a removed network.
func (s *State) retirePool(network string) {
	old := s.pools[network]
	if old == nil {
		return
	}
	p := old.clone()
	p.Retired = true
	s.putPool(p)
}

// inheritBlocks moves the addresses of an added network out of retired pools and into its own.
func (s *State) inheritBlocks(subnet netip.Prefix) {
	heir := &Pool{Network: subnet.String()}
	own := s.pools[heir.Network]
	if own != nil {
		heir = own.clone()
		heir.Retired = false
	}
	retired := map[string]*Pool{}
	for name, p := range s.pools {
		if p.Retired && p != own && p.subnet().Overlaps(subnet) {
			retired[name] = p
		}
	}
	first := number(subnet.Addr())
	whole := span{first, first | ^uint32(0)>>subnet.Bits()}
	for _, old := range sorted(retired) {
		rest := old.clone()
		rest.Blocks = nil
		for _, b := range old.Blocks {
			b.Wanted = "" // indexes change, so a yield that is under way must find nothing to do
			inside, outside := b.span().cut(whole)
			for _, gap := range heir.gaps(inside, s.level) {
				heir.Blocks = append(heir.Blocks, b.between(gap.first, gap.last))
			}
			for _, part := range outside {
				rest.Blocks = append(rest.Blocks, b.between(part.first, part.last))
			}
		}
		if len(rest.Blocks) > 0 {
			s.putPool(rest)
			continue
		}
		delete(s.pools, old.Network)
		s.events = append(s.events, Event{Type: EventPool, Name: old.Network})
	}
	if own != nil || len(heir.Blocks) > 0 {
		s.putPool(heir)
	}
}
