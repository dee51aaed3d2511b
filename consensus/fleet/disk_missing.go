package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// A disk that has dropped off its controller is still in its bay, with its data. Until the loss is accepted, every
// certificate of the machine names the disk, and no pool frees the machine.

// CheckMissingDisks returns an error that names the disks that went missing with data, if there are any.
func (m *Machine) CheckMissingDisks() error {
	if len(m.MissingDisks) == 0 {
		return nil
	}
	var names []string
	for _, id := range m.MissingDisks {
		names = append(names, id.String())
	}
	return refuse(Conflict, "%s went missing without being erased and may still be in the machine; "+
		"an admin can accept the loss: lpmos machine resolve %s missing-disks", plain.Disks(names), m.Name)
}

// addMissingDisks lists the machine's missing disks as not erased, unless the erase itself has dealt with them.
func (e *EraseCertificate) addMissingDisks(m *Machine) {
	for _, id := range m.MissingDisks {
		if findCertified(e.Erased, id, true) == nil && findCertified(e.NotErased, id, true) == nil {
			e.NotErased = append(e.NotErased, CertifiedDisk{DiskID: id, Why: WhyMissing})
		}
	}
}

// openLoss holds the missing disks of a forgotten machine, so that forgetting it does not accept their loss.
type openLoss struct {
	MAC   string        `json:"mac"`
	Disks []wire.DiskID `json:"disks"`
}

func (s *State) keepOpenLoss(m *Machine) {
	mac := m.TargetMAC()
	if s.level >= LevelHosts && len(m.MissingDisks) > 0 && mac != "" && len(s.openLosses) < maxMachines {
		s.openLosses[mac] = &openLoss{MAC: mac, Disks: m.MissingDisks}
	}
}

// inheritOpenLoss gives a copy of a machine that has just reported the disks that it missed when it was forgotten.
func (s *State) inheritOpenLoss(m *Machine) {
	for _, mac := range m.IDs.MACs {
		loss := s.openLosses[mac]
		if loss == nil {
			continue
		}
		delete(s.openLosses, mac)
		for _, id := range loss.Disks {
			if findDisk(m.Inventory.Disks, id) == nil && !slices.Contains(m.MissingDisks, id) {
				m.MissingDisks = newest(m.MissingDisks, id)
			}
		}
	}
}
