package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Machines are forgotten and come back with new ids, and disks move. This file finds their certificates again.

// IsCertificateOf reports whether the certificate is of that machine, under its present id or an earlier one.
func (s *State) IsCertificateOf(e *EraseCertificate, m *Machine) bool {
	was, now := e.Machine, m.IDs
	switch {
	case was.ID == m.ID:
		return true
	case s.machines[was.ID] != nil, differ(was.UUID, now.UUID) && was.UUID != swapUUID(now.UUID), differ(was.Serial, now.Serial):
		return false
	case slices.Contains(now.MACs, was.MAC):
		return true
	}
	return len(m.Shared) == 0 && (agree(was.UUID, now.UUID) || agree(was.Serial, now.Serial))
}

// agree and differ are both false if one of two ids is not known.
func agree(a, b string) bool  { return a != "" && a == b }
func differ(a, b string) bool { return a != "" && b != "" && a != b }

// findCertified returns the disk's entry, or nil. Another controller may hide its serial or its WWN, and the
// place of a disk that has neither means something in its own machine only.
func findCertified(disks []CertifiedDisk, id wire.DiskID, inOwnMachine bool) *CertifiedDisk {
	i := slices.IndexFunc(disks, func(d CertifiedDisk) bool {
		if inOwnMachine {
			return d.DiskID == id
		}
		return agree(d.WWN, id.WWN) || agree(d.Serial, id.Serial) && !differ(d.WWN, id.WWN)
	})
	if i < 0 {
		return nil
	}
	return &disks[i]
}

// certificatesNear returns those that share any id with the machine or its disks, oldest first.
func (s *State) certificatesNear(m *Machine) (found []*EraseCertificate) {
	ids := append([]string{m.ID, m.IDs.UUID, m.IDs.Serial}, m.IDs.MACs...)
	if m.Inventory != nil {
		for _, d := range m.Inventory.Disks {
			ids = append(ids, d.Serial, d.WWN)
		}
	}
	for _, id := range ids {
		found = append(found, s.byCertified[id]...)
	}
	slices.SortFunc(found, func(a, b *EraseCertificate) int { return cmp.Compare(a.Number, b.Number) })
	return slices.Compact(found)
}

func (e *EraseCertificate) lookupIDs() []string {
	ids := []string{e.Machine.ID, e.Machine.UUID, e.Machine.Serial, e.Machine.MAC}
	for _, d := range e.Erased {
		ids = append(ids, d.Serial, d.WWN)
	}
	return without(ids, "")
}

// indexCertificate replaces the lists that it changes, as does unindexCertificate, since clones share them.
func (s *State) indexCertificate(e *EraseCertificate) {
	for _, id := range e.lookupIDs() {
		s.byCertified[id] = append(slices.Clip(s.byCertified[id]), e)
	}
}

func (s *State) unindexCertificate(e *EraseCertificate) {
	for _, id := range e.lookupIDs() {
		s.byCertified[id] = slices.DeleteFunc(slices.Clone(s.byCertified[id]), func(other *EraseCertificate) bool { return other == e })
		if len(s.byCertified[id]) == 0 {
			delete(s.byCertified, id)
		}
	}
}
