package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Once anything may have written to a machine, it is free only with a clear or purge certificate that has no warning.

// IsErasedOnApproval reports whether a member has to be erased before anybody gets it.
func (s *State) IsErasedOnApproval(m *Machine) bool {
	switch {
	case m.PoolState() != PoolListed:
		return m.PoolState() != PoolHeld
	case s.level < LevelHosts:
		return m.needsEraseAtLevel5()
	case m.Expected(), m.IsUsed(), len(m.MissingDisks) > 0:
		return true
	case !m.RunsAgent() && !m.IsOff(): // whatever runs there can write
		return true
	}
	return slices.ContainsFunc(m.localDisks(), func(d wire.Disk) bool { return !s.isClean(m, d) })
}

// isClean reports whether a disk is either certified or new.
func (s *State) isClean(m *Machine, d wire.Disk) bool {
	isListFull := len(s.writtenDisks) >= maxWrittenDisks
	return !isListFull && !s.isWritten(m, d.ID()) && s.isCertifiedOrNew(m, d)
}

// isCertifiedOrNew is isClean without regard to the list of written disks.
func (s *State) isCertifiedOrNew(m *Machine, d wire.Disk) bool {
	e, erased := s.lastEraseOf(m, d)
	switch {
	case erased != nil:
		// A report is planned for before it gives the certificate its warning.
		return s.vouchesFor(e, erased) && (s.level < LevelHistory || !erased.isContradictedBy(d))
	case s.latestCertificate(m) != nil, !d.Contents.Blank():
		return false
	case s.level >= LevelEvidence && mediaOf(d) == MediaRAID: // it has a new ID, but its drives may be used
		return false
	}
	return s.level < LevelHistory || (m.Sampled && d.Residue == "")
}

// lastEraseOf returns the newest certificate that lists a disk as erased, and its entry. Both may be nil.
func (s *State) lastEraseOf(m *Machine, d wire.Disk) (*EraseCertificate, *CertifiedDisk) {
	for _, e := range slices.Backward(s.certificatesNear(m)) {
		erased := findCertified(e.Erased, d.ID(), s.IsCertificateOf(e, m))
		if erased != nil {
			return e, erased
		}
	}
	return nil, nil
}

func (s *State) wasNeverErased(m *Machine, d wire.Disk) bool {
	_, erased := s.lastEraseOf(m, d)
	return erased == nil
}

// vouchesFor reports whether a certificate still shows that one of its erased disks is empty. d may be nil.
func (s *State) vouchesFor(e *EraseCertificate, d *CertifiedDisk) bool {
	if d == nil || d.Achieved == wire.EraseQuick {
		return false
	}
	return s.level < LevelHosts || s.CaveatOf(e) == nil
}

// latestCertificate returns the machine's newest certificate, or nil.
func (s *State) latestCertificate(m *Machine) *EraseCertificate {
	for _, e := range slices.Backward(s.certificatesNear(m)) {
		if s.IsCertificateOf(e, m) {
			return e
		}
	}
	return nil
}

// requireErase stops a free machine from being handed out. It starts no erase, since an admin may be at work there.
func (s *State) requireErase(old *Machine) {
	if old.PoolState() != PoolFree || old.HoldersData {
		return
	}
	m := *old
	m.HoldersData = true
	s.putMachine(&m, EventMachine)
}

// followWarning calls requireErase for the machine that is free because of a certificate that has just got a warning.
func (s *State) followWarning(e *EraseCertificate) {
	m := s.machines[e.Machine.ID]
	if m == nil {
		m = s.MachineByMAC(e.Machine.MAC)
	}
	if s.level >= LevelHosts && m.PoolState() == PoolFree && s.latestCertificate(m) == e {
		s.requireErase(m)
	}
}

// awaitsCertificate reports whether a certificate would make the machine free.
func (s *State) awaitsCertificate(m *Machine) bool {
	if m.PoolState() == PoolFree {
		return s.level >= LevelHosts && m.HoldersData
	}
	return m.PoolState() == PoolReturning
}

// followCertificate frees a member, whoever has had it erased, if no more is left than the admin has accepted.
func (s *State) followCertificate(e *EraseCertificate, t *Task, old *Machine, c Command) {
	if !s.awaitsCertificate(old) || t.Status != wire.StatusCompleted || !t.Spec.OnlyErases() {
		return
	}
	if !t.isEndedByAgent() || !s.frees(e, old) {
		s.recordAllocation(c, old, audit.Fact{Kind: "allocation.not_freed", Args: audit.Args{"number": e.Number}})
		return
	}
	s.free(old, e, c)
}

// followAcceptedLoss frees a returned machine whose erase lacked only that, which saves a second erase.
func (s *State) followAcceptedLoss(m *Machine, c Command) {
	if s.level < LevelHosts || m.PoolState() != PoolReturning {
		return
	}
	e, t := s.latestCertificate(m), s.tasks[m.Membership.EraseTask]
	if e == nil || t == nil || t.Status != wire.StatusCompleted {
		return
	}
	if s.frees(e, m) {
		s.free(m, e, c)
	}
}

// frees reports whether a certificate covers everything that was approved for a member.
func (s *State) frees(e *EraseCertificate, m *Machine) bool {
	if m.NeedsPoolApproval() || len(e.NotReached) > m.Membership.NotReached {
		return false
	}
	if s.level >= LevelHosts && len(m.MissingDisks) > 0 {
		return false
	}
	isLeft := func(id wire.DiskID) bool { return !s.vouchesFor(e, findCertified(e.Erased, id, true)) }
	return !slices.ContainsFunc(m.Membership.Disks, isLeft)
}

func (s *State) free(old *Machine, e *EraseCertificate, c Command) {
	s.recordAllocation(c, old, audit.Fact{Kind: "allocation.freed", Args: audit.Args{"number": e.Number}})
	m := old.memberCopy()
	m.Membership.State, m.Membership.Allocation, m.Membership.EraseTask = PoolFree, nil, ""
	m.HoldersData = false
	s.putMachine(m, EventMachine)
}
