package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// followErasures issues a certificate for each erase that a command has ended, in whichever way.
func (s *State) followErasures(c Command, events []Event) {
	if s.level < LevelConsent {
		return
	}
	for _, ev := range events {
		t := ev.Task
		if ev.Type != EventStatus || t == nil || t.Plan == nil || t.Plan.Erasure == nil {
			continue
		}
		justEnded := !t.Open() && !t.StartedAt.IsZero() && t.FinishedAt.Equal(c.At)
		m := s.machines[t.MachineID]
		if justEnded && m != nil && !s.certified(t) {
			s.issueCertificate(t, m, c)
		}
	}
}

// certified reports whether this end of the task has its certificate.
func (s *State) certified(t *Task) bool {
	return slices.ContainsFunc(s.byCertified[t.MachineID], func(e *EraseCertificate) bool {
		return e.TaskID == t.ID && e.EndedAt.Equal(t.FinishedAt)
	})
}

func (s *State) issueCertificate(t *Task, m *Machine, c Command) {
	e := s.certificateOf(t, m)
	e.Number = s.CertificatesIssued() + 1
	if s.level >= LevelPlans && !t.isEndedByAgent() {
		for i := range e.Erased {
			e.Erased[i].LastSeen = t.lastHeard().UTC()
		}
	}
	s.recordTask(c, t, "", audit.Fact{Kind: "task.certified", Args: audit.Args{"number": e.Number, "digest": e.Digest(), "sanitized": e.Sanitizes(),
		"whole": e.Result == ResultSanitized}})
	record := s.audit[len(s.audit)-1]
	e.AuditSeq, e.AuditHash = record.Seq, record.Hash
	if len(s.certificates) >= MaxCertificates {
		s.dropCertificate(c)
	}
	s.certificates = append(s.certificates, e)
	s.indexCertificate(e)
	if s.level >= LevelPlans {
		s.addFirstCaveats(e, t, m)
	}
	s.events = append(s.events, Event{Type: EventCertificate, ID: t.ID, Certificate: e})
	s.markSanitized(e, m)
	s.followCertificate(e, t, s.machines[m.ID], c)
}

// isEndedByAgent reports whether the end of a task is the word of the agent that carried it out.
func (t *Task) isEndedByAgent() bool {
	wasStopped := t.Status == wire.StatusCancelled || t.Status == wire.StatusInterrupted
	return !wasStopped && t.DisksHeardAt.Equal(t.FinishedAt)
}

// lastHeard is when the agent last said how far the task's disks are.
func (t *Task) lastHeard() time.Time {
	if t.DisksHeardAt.After(t.StartedAt) {
		return t.DisksHeardAt
	}
	return t.StartedAt
}

// dropCertificate makes room.
func (s *State) dropCertificate(c Command) {
	i := s.certificateToDrop()
	e := s.certificates[i]
	s.certificates = slices.Delete(s.certificates, i, i+1)
	s.unindexCertificate(e)
	delete(s.caveats, caveatKey(e.Number))
	s.record(c, audit.Record{Machine: e.Machine.ID, Serial: e.Machine.Serial},
		audit.Fact{Kind: "machine.certificate_dropped", Args: audit.Args{"machine": e.Machine.Name, "number": e.Number, "limit": MaxCertificates}})
}

func (s *State) certificateOf(t *Task, m *Machine) *EraseCertificate {
	var inv wire.Inventory
	if m.Inventory != nil {
		inv = *m.Inventory
	}
	e := &EraseCertificate{
		Method: t.Plan.Erasure.Method, NotReached: t.Plan.Erasure.NotReached,
		Machine: CertifiedMachine{ID: m.ID, Name: m.Name, Vendor: inv.System.Vendor, Product: inv.System.Product,
			Serial: m.IDs.Serial, UUID: m.IDs.UUID, MAC: t.TargetMAC},
		TaskID: t.ID, BatchID: t.BatchID, PlanHash: t.PlanHash, Image: t.Plan.Image.Name, AgentVersion: m.AgentVersion,
		StartedAt: t.StartedAt.UTC(), EndedAt: t.FinishedAt.UTC(),
	}
	if s.hasAssetTag(m) {
		e.Machine.AssetTag = inv.System.AssetTag
	}
	if a := t.Approval; a != nil {
		e.ApprovedBy, e.ApprovedAt = a.approvers(), a.At.UTC()
	}
	listed := map[wire.DiskID]bool{}
	for _, planned := range t.Plan.Disks() {
		listed[planned.DiskID] = true
		d := describeDisk(planned, inv)
		d.judge(planned, t.Progress)
		if d.Why == "" {
			e.Erased = append(e.Erased, d)
		} else {
			e.NotErased = append(e.NotErased, d)
		}
	}
	// The latest report may have disks that the plan did not know, and lack others.
	others := slices.Clone(t.Plan.Untouched)
	for _, d := range inv.Disks {
		others = append(others, wire.PlanDisk{DiskID: d.ID()})
	}
	for _, other := range others {
		if !listed[other.DiskID] {
			listed[other.DiskID] = true
			d := describeDisk(other, inv)
			d.Why = WhyNotInPlan
			e.NotErased = append(e.NotErased, d)
		}
	}
	if s.level >= LevelPlans {
		e.NotReached = slices.Concat(e.NotReached, e.placesBeyondPlan(inv))
	}
	if s.level >= LevelHosts {
		e.addMissingDisks(m)
		e.Machine.useAssetLabel(m.Labels)
	}
	e.Result = e.sumUp(t.Status == wire.StatusCompleted && !inv.Truncated)
	return e
}

// useAssetLabel prefers the owner's asset tag to the firmware's, and keeps both if they differ.
func (c *CertifiedMachine) useAssetLabel(labels map[string]string) {
	tag := cmp.Or(labels["asset-tag"], labels["asset_tag"], labels["asset"])
	if tag != "" && tag != c.AssetTag {
		c.FirmwareAssetTag = c.AssetTag
		c.AssetTag = tag
	}
}

// describeDisk adds what the inventory knows about a disk of a plan.
func describeDisk(planned wire.PlanDisk, inv wire.Inventory) CertifiedDisk {
	out := CertifiedDisk{DiskID: planned.DiskID, Model: planned.Model, Transport: planned.Transport}
	for _, d := range inv.Disks {
		if d.ID() == planned.DiskID {
			out.Vendor, out.Model, out.Firmware = d.Vendor, cmp.Or(d.Model, planned.Model), d.Firmware
			out.Transport, out.Media = d.Transport, mediaOf(d)
		}
	}
	return out
}

func mediaOf(d wire.Disk) string {
	switch {
	case d.Erasing != nil && d.Erasing.Remote:
		return MediaRemote
	case d.Erasing != nil && d.Erasing.RAID != "":
		return MediaRAID
	case d.Transport == "virtio":
		return MediaVirtual
	case d.Transport == "usb":
		return "" // bridges call flash rotational
	case d.Rotational:
		return MediaMagnetic
	}
	return MediaFlash
}

// judge sets the disk's result from the agent's last progress report. It certifies an erase only if the approved
// command or its fallback was used and the markers were checked.
func (d *CertifiedDisk) judge(planned wire.PlanDisk, p *wire.Progress) {
	if !planned.Emptied {
		d.Why = WhyInstalled
		return
	}
	var last wire.DiskErasure
	if p != nil {
		for _, reported := range p.Disks {
			if reported.Disk == planned.DiskID {
				last = reported
			}
		}
	}
	d.Command, d.Markers, d.MarkersLeft = planned.Command, last.Markers, last.MarkersLeft
	d.Status, d.Problem = plain.Cut(last.Status), plain.Cut(last.Problem)
	if planned.Fallback != "" && last.Command == planned.Fallback {
		d.Command, d.InsteadOf = planned.Fallback, planned.Command
	}
	achieved := d.Command.Method()
	checked := last.Markers > 0 || achieved == wire.EraseQuick
	switch {
	case last.State == wire.EraseKeptData || last.MarkersLeft > 0:
		d.Why = WhyKeptData
	case last.State == wire.EraseFailed:
		d.Why = WhyFailed
	case last.State != wire.EraseDone:
		d.Why = WhyUnfinished
	case last.Command != d.Command || !checked:
		d.Why = WhyUnverified
	default:
		d.Achieved = achieved
		d.LeftZeros = last.LeftZeros
	}
}

// sumUp gives the result. sound says that the task completed, and that the report named all disks.
func (e *EraseCertificate) sumUp(sound bool) EraseResult {
	sanitized := 0
	for _, d := range e.Erased {
		if d.Achieved != wire.EraseQuick {
			sanitized++
		}
	}
	// A disk outside the machine that was left alone does not leave the building with it.
	diskLeft := slices.ContainsFunc(e.NotErased, func(d CertifiedDisk) bool { return d.Media != MediaRemote || d.Why != WhyNotInPlan })
	switch {
	case len(e.Erased) == 0:
		return ResultNone
	case sanitized == 0:
		return ResultQuick
	case sound && sanitized == len(e.Erased) && !diskLeft && len(e.NotReached) == 0:
		return ResultSanitized
	}
	return ResultPartial
}
