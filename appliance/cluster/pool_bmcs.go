package cluster

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// KeepBMCAddresses reserves the addresses that this node has leased to registered BMCs, until ctx ends. hostOf returns
// the host in a BMC's address, and holder is netboot.Server.LeaseHolder.
func (k *PoolKeeper) KeepBMCAddresses(ctx context.Context, hostOf func(string) string, holder func(netip.Addr) string) error {
	for plain.Sleep(ctx, 5*time.Second) == nil {
		if changes := k.bmcAddressChanges(hostOf, holder); len(changes) > 0 && k.cluster.Status().Quorum {
			k.propose(ctx, "BMC addresses", fleet.KeepBMCAddresses{MACs: changes})
		}
	}
	return nil
}

func (k *PoolKeeper) bmcAddressChanges(hostOf func(string) string, holder func(netip.Addr) string) map[string]string {
	var machines []*fleet.Machine
	k.cluster.View(func(st *fleet.State) { machines = st.Machines() })
	registered := map[string]string{} // address → the MAC that has a lease on it, if any
	for _, m := range machines {
		if m.BMC == "" {
			continue
		}
		if addr, err := netip.ParseAddr(hostOf(m.BMC)); err == nil {
			registered[addr.String()] = holder(addr)
		}
	}
	// A disconnected node would keep serving a reservation after it has ended.
	mayEnd := !slices.ContainsFunc(k.cluster.Status().Members, func(m roster.Member) bool { return !m.Reachable })
	changes := map[string]string{}
	k.cluster.View(func(st *fleet.State) {
		for _, l := range st.LongLeases() {
			if _, isRegistered := registered[l.Address]; isRegistered {
				registered[l.Address] = cmp.Or(registered[l.Address], l.MAC) // it may have been registered again
			} else if l.BMC && mayEnd {
				changes[l.Address] = ""
			}
		}
		for ip, mac := range registered {
			if mac != "" && len(changes) < fleet.MaxEdits && st.MayKeepForBMC(ip, mac, k.now()) {
				changes[ip] = mac
			}
		}
	})
	return changes
}
