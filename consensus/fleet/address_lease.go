package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// An ordinary lease ends within leaseGrace, so the log need not know of it. A lease of days is in the log before
// a node gives it, and no node gives one that ends later. It keeps its address from other machines whatever
// becomes of the record, of the machine, or of that node.

// LongLease records how long a NIC may use an address without renewing its DHCP lease.
type LongLease struct {
	Address string    `json:"address"`
	MAC     string    `json:"mac"`
	Until   time.Time `json:"until"`
	// Length is how far it was last extended.
	Length time.Duration `json:"length"`
	BMC    bool          `json:"bmc,omitempty"` // the address of a registered BMC, which is kept beyond Until
}

// FreeAt is when another machine may have the address. It allows for clocks that differ, and for an ordinary
// lease that was given at the last moment.
func (l *LongLease) FreeAt() time.Time { return l.Until.Add(leaseGrace) }

// ExtendLease allows nodes to lease a NIC's reserved address until the given time.
type ExtendLease struct {
	MAC, Address string
	Until        time.Time
}

func (b ExtendLease) apply(s *State, c Command) (any, error) {
	m := s.MachineByMAC(b.MAC)
	if m == nil || b.Address == "" || m.AddressOf(b.MAC) != b.Address || s.LeaseOfAnother(b.Address, m, c.At) != nil {
		return nil, refuse(Conflict, "%.40s is not reserved for %.40s", b.Address, b.MAC)
	}
	l := &LongLease{Address: b.Address, MAC: b.MAC, Until: b.Until.UTC(), Length: b.Until.Sub(c.At)}
	if old := s.longLeases[b.Address]; old != nil {
		if old.Until.After(l.Until) {
			l.Until = old.Until
		}
		s.dropLease(old)
	}
	return nil, s.putLease(l)
}

// EndLease frees an address before its long lease expires. Either the NIC has taken another address, or a user has
// confirmed that the NIC no longer uses this address. From LevelHistory, a user can also end a short lease.
type EndLease struct {
	MAC, Address string
	ByHand       bool `json:",omitempty"`
}

func (b EndLease) apply(s *State, c Command) (any, error) {
	l := s.longLeases[b.Address]
	if l == nil && b.ByHand && s.level >= LevelHistory {
		s.endShortLease(b.Address, c)
	}
	if l == nil || l.MAC != b.MAC {
		return nil, nil
	}
	if s.IsRenewed(l) || (l.BMC && b.ByHand) {
		return nil, refuse(Conflict, "%s is still assigned to %s", l.Address, l.MAC)
	}
	s.dropLease(l)
	if m := s.MachineByMAC(l.MAC); m != nil && !m.Left[l.Address].IsZero() { // it has no short lease either
		s.forgetLeft(m, l.Address)
	}
	if b.ByHand {
		s.record(c, audit.Record{By: c.Actor}, audit.Fact{Kind: "machine.lease_released", Args: audit.Args{"address": l.Address, "mac": l.MAC}})
	}
	return nil, nil
}

// forgetLeft notes that a machine no longer uses an address that it has lost.
func (s *State) forgetLeft(m *Machine, ip string) {
	next := *m
	next.Left = maps.Clone(m.Left)
	delete(next.Left, ip)
	if len(next.Left) == 0 {
		next.Left = nil
	}
	s.putMachine(&next, EventMachine)
}

// KeepBMCAddresses reserves the leased addresses of registered BMCs, so that every node serves them.
type KeepBMCAddresses struct {
	// MACs has each address's client. An empty MAC ends the reservation, in a day, in case the BMC is registered again.
	MACs map[string]string
}

func (b KeepBMCAddresses) apply(s *State, c Command) (any, error) {
	for _, ip := range slices.Sorted(maps.Keys(b.MACs)) {
		mac, old := b.MACs[ip], s.longLeases[ip]
		l := *cmp.Or(old, &LongLease{Address: ip})
		switch {
		case mac == "" && l.BMC:
			if end := c.At.Add(24 * time.Hour).UTC(); end.After(l.Until) {
				l.Until = end
			}
		case mac != "" && s.MayKeepForBMC(ip, mac, c.At):
			l.MAC = mac
		default:
			continue
		}
		l.BMC = mac != ""
		if old != nil {
			s.dropLease(old)
		}
		_ = s.putLease(&l) // it only refuses an invalid address
	}
	return nil, nil
}

// MayKeepForBMC reports whether an address can be newly reserved for a BMC with this MAC. An address that exists at
// two sites cannot, because the other site's client would lose it.
func (s *State) MayKeepForBMC(ip, mac string, now time.Time) bool {
	addr, _ := netip.ParseAddr(ip) // an invalid one is in no subnet
	isTwice := slices.ContainsFunc(s.Overlaps(), func(o Overlap) bool { return o.Subnet.Contains(addr) && o.OtherSubnet.Contains(addr) })
	hasOne := slices.ContainsFunc(s.LongLeasesOf(mac), func(l *LongLease) bool { return l.BMC })
	isOfMachine := s.MachineByAddress(ip) != nil || s.MachineByMAC(mac) != nil
	l := s.LongLease(ip, now)
	return !isTwice && !hasOne && !isOfMachine && (l == nil || l.MAC == mac)
}

// LongLease returns the long lease that may still last on an address, or nil.
func (s *State) LongLease(ip string, now time.Time) *LongLease {
	l := s.longLeases[ip]
	if l == nil || (!l.BMC && !now.Before(l.FreeAt())) {
		return nil
	}
	return l
}

// LeaseOfAnother returns the long lease that keeps an address from a machine, or nil.
func (s *State) LeaseOfAnother(ip string, m *Machine, now time.Time) *LongLease {
	l := s.LongLease(ip, now)
	if l == nil || m.IDs.has(l.MAC) {
		return nil
	}
	return l
}

// LongLeases returns all of them, with those that have run out in the last hour.
func (s *State) LongLeases() []*LongLease { return sorted(s.longLeases) }

// LongLeasesOf returns the long leases of the NIC with this MAC.
func (s *State) LongLeasesOf(mac string) (all []*LongLease) {
	for _, ip := range s.leasedTo[mac] {
		all = append(all, s.longLeases[ip])
	}
	return all
}

// IsRenewed reports whether the leased address is still assigned to the NIC that holds the lease.
func (s *State) IsRenewed(l *LongLease) bool {
	m := s.MachineByMAC(l.MAC)
	return m != nil && m.AddressOf(l.MAC) == l.Address
}

// waitText says how an address becomes free.
func (l *LongLease) waitText() string {
	if l.BMC {
		return l.Address + " is reserved for a registered BMC (" + l.MAC + "); choose another address"
	}
	return l.MAC + " has a lease on " + l.Address + " until " + l.FreeAt().Format("2006-01-02 15:04 MST") +
		" or until it gets another address; if the address is no longer in use, run lpmos lease release " + l.Address
}

func (s *State) putLease(l *LongLease) error {
	if _, err := netip.ParseAddr(l.Address); err != nil {
		return err
	}
	if err := putOnce("long_lease", s.longLeases, l.Address, l); err != nil {
		return err
	}
	s.leasedTo[l.MAC] = slices.Sorted(slices.Values(slices.Concat(s.leasedTo[l.MAC], []string{l.Address})))
	return nil
}

func (s *State) dropLease(l *LongLease) {
	delete(s.longLeases, l.Address)
	s.leasedTo[l.MAC] = without(s.leasedTo[l.MAC], l.Address)
	if len(s.leasedTo[l.MAC]) == 0 {
		delete(s.leasedTo, l.MAC)
	}
}

func (s *State) dropExpiredLeases(now time.Time) {
	for ip, l := range s.longLeases {
		if s.LongLease(ip, now) == nil {
			s.dropLease(l)
		}
	}
}

// dropLeasesOfReplacedCards drops the leases of NICs that are missing from ids, which a user has confirmed as the
// machine's new identifiers.
func (s *State) dropLeasesOfReplacedCards(m *Machine, ids IDs) {
	for _, mac := range m.IDs.MACs {
		for _, l := range s.LongLeasesOf(mac) {
			if !ids.has(mac) {
				s.dropLease(l)
			}
		}
	}
}

// prolongLeases follows a restore, since each lease may have been renewed after the backup.
func (s *State) prolongLeases(now time.Time) {
	for ip, old := range s.longLeases {
		l := *old
		l.Until = now.Add(l.Length).UTC()
		if l.Until.After(old.Until) {
			s.longLeases[ip] = &l
		}
	}
}

// staticAddressIsFree is a guard of approvals: a static network asks no node for its address.
func staticAddressIsFree(s *State, a *candidate) error {
	if a.network == nil || !a.network.Static || a.machine == nil {
		return nil
	}
	if l := s.LeaseOfAnother(a.machine.IP(), a.machine, time.Time{}); l != nil {
		return refuse(Conflict, "machine %s cannot use its static IP address yet: %s", a.machine.Name, l.waitText())
	}
	return nil
}

// labelAddressesAreFree is the same guard for the static addresses that come from labels.
func labelAddressesAreFree(s *State, a *candidate) error {
	if a.network == nil || a.machine == nil {
		return nil
	}
	for _, n := range a.network.Networks() {
		ip, _, _ := strings.Cut(a.machine.Labels[n.Label], "/")
		l := s.LeaseOfAnother(ip, a.machine, time.Time{})
		if l == nil {
			continue
		}
		why := l.waitText()
		if s.IsRenewed(l) {
			why = ip + " is leased to machine " + s.MachineByMAC(l.MAC).Name + "; choose another address"
		}
		return refuse(Conflict, "machine %s cannot use the static IP address in label %s: %s", a.machine.Name, n.Label, why)
	}
	return nil
}
