package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Audit returns the newest n records, newest first, with their sentences.
func (s *State) Audit(n int) []audit.Record {
	var out []audit.Record
	for _, r := range slices.Backward(s.AuditTrail()) {
		if len(out) >= n {
			break
		}
		out = append(out, r.Worded())
	}
	return out
}

// AuditTrail returns all records as they are stored, oldest first, as audit.Verify expects them.
func (s *State) AuditTrail() []*audit.Record { return slices.Concat(s.olderAudit, s.audit) }

// AuditExtent says how much of the audit is still there.
type AuditExtent struct {
	Records       int       `json:"records" doc:"Number of records retained"`
	Dropped       uint64    `json:"dropped" doc:"Number of old records deleted to make room for new records"`
	CompleteSince time.Time `json:"complete_since,omitzero" doc:"The audit log is complete from this time. Omitted if no records were deleted"`
}

// AuditExtent counts the records that are kept and those that were dropped.
func (s *State) AuditExtent() AuditExtent {
	extent := AuditExtent{Records: len(s.olderAudit) + len(s.audit)}
	if extent.Records == 0 {
		return extent
	}
	extent.Dropped = s.audit[len(s.audit)-1].Seq - uint64(extent.Records)
	if extent.Dropped > 0 {
		extent.CompleteSince = audit.Unbroken(s.AuditTrail())[0].At
	}
	return extent
}

// record adds a fact to the audit. r has the fields by which it is found.
func (s *State) record(c Command, r audit.Record, f audit.Fact) {
	r.By = c.by(r.By)
	if s.level < LevelConsent {
		r.What = s.wording().OfRecord(&r, f)
	} else {
		r.Kind, r.Args = f.Kind, f.Args.Stored()
	}
	s.appendRecord(c, r)
}

// tokenOwner names the user whose API token has sent the command, or is "".
func (s *State) tokenOwner(c Command) string {
	owner := s.User(c.ActorID)
	if s.level < LevelDefaults || !c.ByToken || owner == nil {
		return ""
	}
	return owner.Name
}

// recordTask adds a fact about a task to the audit.
func (s *State) recordTask(c Command, t *Task, by string, f audit.Fact) {
	r := audit.Record{By: by, Machine: t.MachineID, Task: t.ID, Result: string(t.Status), Batch: t.BatchID}
	name := t.TargetMAC
	if m := s.machines[t.MachineID]; m != nil {
		name, r.Serial = m.Name, m.IDs.Serial
	}
	if t.Plan != nil {
		r.Disks, r.PlanHash, r.Image = t.Plan.DiskNames(), t.PlanHash, t.Plan.Image.Digest
	}
	s.record(c, r, f.With("machine", name))
}

// recordMachine adds a fact about a machine to the audit.
func (s *State) recordMachine(c Command, m *Machine, f audit.Fact) {
	s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial}, f.With("machine", m.Name))
}

// appendRecord gives a record the command's index and time, and its place in the chain.
func (s *State) appendRecord(c Command, r audit.Record) {
	r.Index, r.At, r.Seq = s.index, c.At, 1
	r.What, r.By, r.From = plain.Cut(r.What), plain.Cut(r.By), plain.Cut(cmp.Or(r.From, c.From))
	if len(s.audit) > 0 {
		last := s.audit[len(s.audit)-1]
		r.Seq, r.Prev = last.Seq+1, last.Hash
		if s.level >= LevelConsent {
			r.Anchor = last.NextAnchor()
		}
	}
	r.Hash = r.Sum()
	s.audit = append(s.audit, &r)
	s.dropOldestRecord()
	s.events = append(s.events, Event{Type: EventAudit, Audit: &r})
}

// dropOldestRecord keeps the newest MaxRecords records, and before them the newest MaxOlder that are lasting.
func (s *State) dropOldestRecord() {
	if len(s.audit) <= audit.MaxRecords {
		return
	}
	oldest := s.audit[0]
	s.audit = s.audit[1:]
	if s.level >= LevelConsent && oldest.Lasting() {
		s.olderAudit = append(s.olderAudit, oldest)
	}
	if len(s.olderAudit) > audit.MaxOlder {
		s.olderAudit = s.olderAudit[1:]
	}
}

// auditRestored checks the records of a snapshot, which are intact, and sets the older ones apart.
func (s *State) auditRestored() error {
	limit := audit.MaxRecords
	if s.level >= LevelConsent {
		limit += audit.MaxOlder
	}
	if len(s.audit) > limit {
		return fmt.Errorf("read snapshot: more than %d audit records", limit)
	}
	if err := audit.VerifyLinks(s.audit); err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	if older := len(s.audit) - audit.MaxRecords; older > 0 {
		s.olderAudit, s.audit = s.audit[:older:older], s.audit[older:]
	}
	return nil
}

// wording returns the words that rules write with. Below LevelConsent they are hashed, and so frozen.
// From LevelHosts on they depend on the build, so store them only in fields that the digest leaves out.
func (s *State) wording() *audit.Wording {
	switch {
	case s.level < LevelRacks:
		return &audit.Level0Wording
	case s.level < LevelConsent:
		return &audit.Level3Wording
	case s.level < LevelHosts:
		return &audit.StoredWording
	}
	return &audit.CurrentWording
}

// word puts a fact or phrase into words for the state's free text, such as the log of a task.
func (s *State) word(f audit.Fact) string { return s.wording().OfFact(f) }

// wordPhrase is word for a phrase.
func (s *State) wordPhrase(p audit.Phrase) string { return s.wording().OfPhrase(p) }
