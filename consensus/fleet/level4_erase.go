package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// withoutHidden removes what nodes at LevelConsent would drop of what an inventory says about erasing.
func withoutHidden(inv wire.Inventory) wire.Inventory {
	inv.Hidden, inv.Disks = nil, slices.Clone(inv.Disks)
	for i, d := range inv.Disks {
		if d.Erasing != nil {
			offer := *d.Erasing
			offer.TCG, offer.Zoned, offer.WriteAfter = false, false, nil
			inv.Disks[i].Erasing = &offer
		}
	}
	return inv
}

// adoptErasesOfLevel4 works out what was not stored below LevelPlans, as far as the state still shows it: the
// caveats of certificates, and how far each disk of an erased machine has got.
func (s *State) adoptErasesOfLevel4() {
	for _, m := range s.Machines() {
		for _, e := range s.certificatesNear(m) {
			s.addCaveat(e, s.caveatInRecord(e, m))
			if m.Erased != nil && m.Erased.TaskID == e.TaskID && m.Erased.At.Equal(e.EndedAt) {
				s.adoptErasedDisks(m, e)
			}
		}
	}
	for _, r := range s.AuditTrail() {
		if r.Kind == "cluster.epoch_started" {
			s.adoptRestore(r)
		}
	}
	// Records of installs are there for forgotten machines too.
	installs := map[string][]*Evidence{}
	for _, e := range s.certificates {
		id := e.Machine.ID
		if installs[id] == nil {
			installs[id] = s.Evidence(id)
		}
		for _, install := range installs[id] {
			if install.Image != "" && install.StartedAt.After(e.EndedAt) {
				s.addCaveat(e, &Caveat{Kind: CaveatInstalled, At: install.StartedAt, Machine: e.Machine.Name})
			}
		}
	}
}

// adoptRestore also covers an old backup that this build restores, since the level is raised only after that.
func (s *State) adoptRestore(r *audit.Record) {
	for _, e := range s.certificates {
		if e.AuditSeq < r.Seq {
			s.addCaveat(e, &Caveat{Kind: CaveatRestored, At: r.At})
		}
	}
}

func (s *State) adoptErasedDisks(old *Machine, e *EraseCertificate) {
	var disks []ErasedDisk
	for _, d := range e.Erased {
		disks = append(disks, ErasedDisk{DiskID: d.DiskID, Method: d.Achieved, Command: d.Command, At: e.EndedAt})
	}
	m := *old
	m.listErasedDisks(disks)
	s.putMachine(&m, EventMachine)
}
