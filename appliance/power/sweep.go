package power

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/relay"
)

// The limits of a search for BMCs. Every silent address costs a broadcast, which each BMC's small processor
// has to look at.
const (
	ProbesPerSecond = 40 // of all searches of a node together; a probe is one port of one address
	maxHostBits     = 12
	MaxAddresses    = 1 << maxHostBits
)

// CanSweep reports whether a network has MaxAddresses at most.
func CanSweep(network netip.Prefix) bool {
	return network.Addr().BitLen()-network.Bits() <= maxHostBits
}

// Sweep starts probe for the numbers from 0 to n-1, at the node's pace, and waits until all have ended.
func (c *Controller) Sweep(ctx context.Context, n int, probe func(i int)) {
	var probes sync.WaitGroup
	defer probes.Wait()
	for i := 0; i < n && c.pace.Wait(ctx) == nil; i++ {
		probes.Go(func() { probe(i) })
	}
}

// AddressesOf lists where BMCs can be in a network: first the likely addresses, then those that hold a lease
// of this node, then the rest unless they are too many. subnet contains the network, and its two ends are no hosts.
func (c *Controller) AddressesOf(network, subnet netip.Prefix, likely ...netip.Addr) (addrs []netip.Addr) {
	all := slices.Clone(likely)
	if c.Leased != nil {
		all = append(all, c.Leased()...)
	}
	if CanSweep(network) {
		for addr := network.Addr(); network.Contains(addr); addr = addr.Next() {
			all = append(all, addr)
		}
	}
	listed := map[netip.Addr]bool{}
	for _, addr := range all {
		if network.Contains(addr) && isHost(addr, subnet) && !listed[addr] {
			listed[addr] = true
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// isHost leaves out link-local addresses too: they mean another host on every node.
func isHost(addr netip.Addr, subnet netip.Prefix) bool {
	if !addr.IsGlobalUnicast() && !addr.IsLoopback() {
		return false
	}
	if !addr.Is4() || subnet.Bits() >= 31 {
		return true
	}
	return addr != subnet.Addr() && subnet.Contains(addr.Next())
}

// takeTurnAt waits until none of this node's requests and polls has a session at the target.
func (c *Controller) takeTurnAt(ctx context.Context, site string, t bmc.Target) (done func(), err error) {
	stored, _ := c.queues.LoadOrStore(siteAddr{site, netip.AddrPortFrom(t.Addr, uint16(t.Port))}, make(chan struct{}, 1))
	queue := stored.(chan struct{})
	select {
	case queue <- struct{}{}:
		return func() { <-queue }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Visit gives do exclusive access to a host that an admin has agreed to, which need not be in a BMC network yet.
func (c *Controller) Visit(ctx context.Context, from *relay.Node, place bmc.Place, do func(bmc.Dialer) error) error {
	done, err := c.takeTurnAt(ctx, c.Relay.Topology().SiteKey(place.At.Addr(), from), place.Target())
	if err != nil {
		return err
	}
	defer done()
	path := c.Relay.Path(relay.ForDiscovery, from)
	err = do(path.Dial)
	if failure := path.Failure(); err != nil && failure != nil {
		return errDisconnected(failure)
	}
	return err
}
