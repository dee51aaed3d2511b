package fleet

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Caveat says why a certificate, which describes the end of its erase, may not be true of the disks now.
// It is stored, since the machine and the task that show it can be deleted. Nothing takes it back: a report
// covers only a few sectors, and a disk that was half written looks blank.
type Caveat struct {
	Number  uint64     `json:"number" doc:"Certificate number"`
	Kind    CaveatKind `json:"kind" doc:"Why the erase certificate may be out of date: installed, written, disk_added, disk_moved, disk_missing, booted, has_system, unseen or restored. More values may be added"`
	At      time.Time  `json:"at"`
	Machine string     `json:"machine,omitempty" doc:"Name of the affected machine at the time of the event"`
	Disk    string     `json:"disk,omitempty"`
	Profile string     `json:"profile,omitempty"`
}

// CaveatKind is what has happened since an erase.
type CaveatKind string

// The values are stored.
const (
	CaveatInstalled   CaveatKind = "installed"    // an install or an installer was allowed to write, however that ended
	CaveatWritten     CaveatKind = "written"      // an erased disk was reported with data
	CaveatDiskAdded   CaveatKind = "disk_added"   // the machine has a disk that the certificate does not list
	CaveatDiskMoved   CaveatKind = "disk_moved"   // an erased disk is in another machine
	CaveatDiskMissing CaveatKind = "disk_missing" // the machine has reported without an erased disk
	CaveatBooted      CaveatKind = "booted"       // it was given a profile, and nobody sees what that writes
	CaveatHasSystem   CaveatKind = "has_system"   // the task kept or installed a system beside the erased disks
	CaveatUnseen      CaveatKind = "unseen"       // the erase was ended without its agent, some time after its last word
	CaveatRestored    CaveatKind = "restored"     // the cluster has lost a part of its history
)

// weight is higher for what is known than for what is only possible. c may be nil.
func (c *Caveat) weight() int {
	if c == nil {
		return -1
	}
	return slices.Index([]CaveatKind{CaveatRestored, CaveatUnseen, CaveatHasSystem, CaveatBooted, CaveatDiskMissing,
		CaveatDiskMoved, CaveatDiskAdded, CaveatWritten, CaveatInstalled}, c.Kind)
}

// graver returns the caveat that weighs more, and else the first. Either may be nil.
func graver(a, b *Caveat) *Caveat {
	if b.weight() > a.weight() {
		return b
	}
	return a
}

func caveatKey(number uint64) string { return strconv.FormatUint(number, 10) }

// CaveatOf returns the gravest caveat of a certificate, or nil if nothing is known that speaks against it.
func (s *State) CaveatOf(e *EraseCertificate) *Caveat {
	if s.level >= LevelPlans {
		return s.caveats[caveatKey(e.Number)]
	}
	m := s.machines[e.Machine.ID]
	if m == nil {
		return nil
	}
	return s.caveatInRecord(e, m)
}

// caveatInReport compares a certificate with the last report of its machine, or of any other.
func (s *State) caveatInReport(e *EraseCertificate, m *Machine) (gravest *Caveat) {
	if len(e.Erased) == 0 {
		return nil // it claims nothing
	}
	note := func(kind CaveatKind, disk wire.DiskID) {
		gravest = graver(gravest, &Caveat{Number: e.Number, Kind: kind, At: m.ReportedAt, Machine: m.Name, Disk: disk.String()})
	}
	isOwn := s.IsCertificateOf(e, m)
	found := map[wire.DiskID]bool{}
	for _, d := range m.Inventory.Disks {
		erased := findCertified(e.Erased, d.ID(), isOwn)
		if erased == nil {
			listed := findCertified(e.NotErased, d.ID(), isOwn)
			if isOwn && !planning.Remote(d) && (listed == nil || listed.Why == WhyMissing) {
				note(CaveatDiskAdded, d.ID())
			}
			continue
		}
		found[erased.DiskID] = true
		if erased.isContradictedBy(d) {
			note(CaveatWritten, d.ID())
		}
		if !isOwn {
			note(CaveatDiskMoved, d.ID())
		}
	}
	for _, d := range e.Erased {
		if isOwn && !found[d.DiskID] {
			note(CaveatDiskMissing, d.DiskID)
		}
	}
	return gravest
}

// isContradictedBy reports whether a report shows a write after the erase. Samples count only if the erase is known
// to have left zeros.
func (d *CertifiedDisk) isContradictedBy(now wire.Disk) bool {
	command := d.Command
	if d.LeftZeros {
		command = wire.CommandOverwrite
	}
	return isWrittenAfter(command, now.Contents) || (command == wire.CommandOverwrite && now.Residue == wire.ResidueFound)
}

// caveatInRecord finds what a machine's record still shows of the time since an erase. It stands in for the
// caveats that were not stored below LevelPlans.
func (s *State) caveatInRecord(e *EraseCertificate, m *Machine) (gravest *Caveat) {
	if m.Inventory != nil && m.ReportedAt.After(e.EndedAt) {
		gravest = s.caveatInReport(e, m)
	}
	if !s.IsCertificateOf(e, m) {
		return gravest
	}
	note := func(kind CaveatKind, at time.Time, profile string) {
		gravest = graver(gravest, &Caveat{Number: e.Number, Kind: kind, At: at, Machine: m.Name, Profile: profile})
	}
	if m.Installed != nil {
		note(CaveatHasSystem, e.EndedAt, "")
	}
	if m.Installed != nil && m.Installed.At.After(e.EndedAt) {
		note(CaveatInstalled, m.Installed.At, "")
	}
	t := s.tasks[m.TaskID]
	if t != nil && !t.Spec.OnlyErases() && t.StartedAt.After(e.EndedAt) {
		note(CaveatInstalled, t.StartedAt, "")
	}
	if m.LastBoot != nil && m.LastBoot.At.After(e.EndedAt) {
		note(m.LastBoot.caveatKind(), m.LastBoot.At, m.LastBoot.Profile)
	}
	if m.EveryBoot != nil {
		note(CaveatBooted, m.EveryBoot.At, m.EveryBoot.Profile)
	}
	return gravest
}

func (b *ProfileBoot) caveatKind() CaveatKind {
	if b.Erases {
		return CaveatInstalled
	}
	return CaveatBooted
}

func (s *State) restoreCaveat(c *Caveat) error {
	if c.weight() < 0 {
		return fmt.Errorf("certificate %d has unknown caveat kind %.40q", c.Number, c.Kind)
	}
	return putOnce("caveat", s.caveats, caveatKey(c.Number), c)
}
