package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// DHCP withholds an address from its machine while another may still be using it. An OS that is installed meanwhile
// would boot with a different address, or with a duplicate one, so the install is refused.

// CheckAddressesAreFree refuses an install on a machine whose record has an address that another machine may still
// be using.
func (s *State) CheckAddressesAreFree(m *Machine, at time.Time) error {
	if s.level < LevelHistory {
		return nil
	}
	addresses := []string{m.IP()}
	for _, mac := range m.IDs.MACs {
		addresses = append(addresses, m.furtherAddress(mac))
	}
	for _, ip := range addresses {
		if ip == "" {
			continue
		}
		if l := s.LeaseOfAnother(ip, m, at); l != nil {
			return refuse(Conflict, "machine %s cannot get its IP address yet: %s", m.Name, l.waitText())
		}
		if other := s.leftBy(ip, m, at); other != nil {
			return refuse(Conflict, "machine %s cannot get its IP address yet: machine %s may have a lease on %s until %s; "+
				"if the address is no longer in use, run lpmos lease release %[3]s",
				m.Name, other.Name, ip, other.Left[ip].Add(leaseGrace).UTC().Format("15:04 MST"))
		}
	}
	return nil
}

// recordedAddressesAreFree is a guard of approvals, since an address can change after its task was created.
func recordedAddressesAreFree(s *State, a *candidate) error {
	if a.machine == nil || !a.consent.Plan.Installs() {
		return nil
	}
	return s.CheckAddressesAreFree(a.machine, s.now)
}

// FormerUser returns a machine that has lost the address and may still have a short lease on it, or nil.
func (s *State) FormerUser(ip string, now time.Time) *Machine {
	owner := s.MachineByAddress(ip)
	if owner == nil {
		owner = &Machine{}
	}
	return s.leftBy(ip, owner, now)
}

// endShortLease takes a user's word that the FormerUser of an address no longer uses it.
func (s *State) endShortLease(ip string, c Command) {
	m := s.FormerUser(ip, c.At)
	if m == nil {
		return
	}
	s.forgetLeft(m, ip)
	s.record(c, audit.Record{By: c.Actor}, audit.Fact{Kind: "machine.lease_released", Args: audit.Args{"address": ip, "mac": m.TargetMAC()}})
}

// LongLeasesOfOS returns the long leases that the machine's OS may hold, also those that have just run out.
func (s *State) LongLeasesOfOS(m *Machine) (leases []*LongLease) {
	for _, mac := range m.IDs.MACs {
		leases = append(leases, s.LongLeasesOf(mac)...)
	}
	return slices.DeleteFunc(leases, func(l *LongLease) bool { return l.BMC })
}

// endLeasesOfErased follows an erase that has taken the machine's OS. Another OS on a disk that was kept may be the
// one that holds the leases, so they stay in that case.
func (s *State) endLeasesOfErased(m *Machine, t *Task) {
	byDisksAlone := m.ForPlanner()
	byDisksAlone.Erased = false
	if byDisksAlone.KeepsSystem(t.Plan) {
		return
	}
	for _, l := range s.LongLeasesOfOS(m) {
		s.dropLease(l)
	}
}
