package relay

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	checkRecordEvery    = time.Second
	readInterfacesEvery = 15 * time.Second
)

// reportSubnets keeps this node's subnets in its record until ctx ends. A single node has no choice to make, and
// reports none.
func (r *Router) reportSubnets(ctx context.Context) {
	var subnets []string
	var readAt time.Time
	for plain.Sleep(ctx, checkRecordEvery) == nil {
		var record *fleet.Node
		r.state.View(func(s *fleet.State) {
			if len(s.Nodes()) > 1 {
				record = s.Node(r.state.ID())
			}
		})
		if record == nil {
			continue
		}
		if time.Since(readAt) >= readInterfacesEvery {
			subnets = listSubnets(r.cfg.Subnets())
			readAt = time.Now()
		}
		if !slices.Equal(subnets, record.Subnets) {
			_, _ = r.cfg.Cluster.Propose(ctx, fleet.NoteSubnets{NodeID: record.ID, Subnets: subnets}) // the next round tries again
		}
	}
}

// listSubnets keeps the first address of each subnet, which leaves out floating addresses. Of IPv6 it keeps only the
// subnet, since temporary addresses change daily.
func listSubnets(addresses []netip.Prefix) (texts []string) {
	var kept []netip.Prefix
	for _, own := range addresses {
		isRepeat := slices.ContainsFunc(kept, func(other netip.Prefix) bool { return other.Masked() == own.Masked() })
		if isRepeat || !own.Addr().IsGlobalUnicast() || own.IsSingleIP() {
			continue
		}
		if own.Addr().Is6() {
			own = own.Masked()
		}
		kept = append(kept, own)
	}
	slices.SortFunc(kept, func(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) })
	for _, own := range kept[:min(len(kept), fleet.MaxSubnets)] {
		texts = append(texts, own.String())
	}
	return texts
}

// hostSubnets includes interfaces that are down: their subnet still exists at this site.
func hostSubnets() (subnets []netip.Prefix) {
	addrs, _ := net.InterfaceAddrs() // none after an error
	for _, addr := range addrs {
		subnet, err := netip.ParsePrefix(addr.String())
		if err == nil {
			subnets = append(subnets, subnet)
		}
	}
	return subnets
}
