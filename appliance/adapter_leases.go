package appliance

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot/lease"
)

// endLeaseTime is the timeout for the proposal that ends a lease. A failed proposal is retried at the NIC's next renewal.
const endLeaseTime = 5 * time.Second

// longLeases keeps netboot's leases of days in the log.
type longLeases struct {
	cluster  *consensus.Node
	now      func() time.Time
	underWay singleflight.Group // by address: a repeated packet waits for the proposal of the first
}

func (l *longLeases) Until(mac string, addr netip.Addr) (until time.Time) {
	l.cluster.View(func(s *fleet.State) {
		kept := s.LongLease(addr.String(), l.now())
		if kept != nil && slices.Contains(bondOf(s, mac), kept.MAC) {
			until = kept.Until
		}
	})
	return until
}

func (l *longLeases) Extend(ctx context.Context, wanted lease.Lease) error {
	extend := fleet.ExtendLease{MAC: wanted.MAC, Address: wanted.Addr.String(), Until: wanted.Until}
	inRecord := false
	l.cluster.View(func(s *fleet.State) {
		inRecord = s.IsRenewed(&fleet.LongLease{MAC: extend.MAC, Address: extend.Address})
	})
	if !inRecord {
		return nil
	}
	return l.propose(ctx, extend.Address, extend)
}

func (l *longLeases) Took(mac string, addr netip.Prefix) {
	var former []*fleet.LongLease
	l.cluster.View(func(s *fleet.State) {
		for _, port := range bondOf(s, mac) {
			for _, kept := range s.LongLeasesOf(port) {
				// VLAN interfaces share their NIC's MAC, so an address in another network may still be in use.
				was, _ := netip.ParseAddr(kept.Address) // the rules have checked it
				if was != addr.Addr() && addr.Contains(was) && !s.IsRenewed(kept) {
					former = append(former, kept)
				}
			}
		}
	})
	for _, kept := range former {
		go l.end(kept.MAC, kept.Address)
	}
}

// bondOf returns the NICs that share their leases with this one, including itself.
func bondOf(s *fleet.State, mac string) []string {
	if m := s.MachineByMAC(mac); m != nil {
		return m.BondOf(mac)
	}
	return []string{mac}
}

func (l *longLeases) end(mac, ip string) {
	// A disconnected node still has the old record, and could lease the old address to the NIC again.
	if slices.ContainsFunc(l.cluster.Status().Members, func(m roster.Member) bool { return !m.Reachable }) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), endLeaseTime)
	defer cancel()
	_ = l.propose(ctx, ip, fleet.EndLease{MAC: mac, Address: ip})
}

func (l *longLeases) propose(ctx context.Context, ip string, body fleet.Body) error {
	_, err, _ := l.underWay.Do(ip, func() (any, error) { return l.cluster.Propose(ctx, body) })
	return err
}

// addressOf returns the address that DHCP assigns to a NIC, or "". A forgotten machine keeps its address until its long
// lease expires, unless another record claims the address. The same applies to a registered BMC.
func addressOf(s *fleet.State, mac string, now time.Time) (ip string) {
	if m := s.MachineByMAC(mac); m != nil {
		if s.LeaseOfAnother(m.AddressOf(mac), m, now) != nil {
			return ""
		}
		return s.ServedAddress(m, mac)
	}
	for _, kept := range s.LongLeasesOf(mac) {
		isFirstRunning := ip == "" && now.Before(kept.Until)
		if (kept.BMC || isFirstRunning) && s.MachineByAddress(kept.Address) == nil {
			ip = kept.Address
		}
	}
	return ip
}
