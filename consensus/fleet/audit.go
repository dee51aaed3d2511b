package fleet

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// AuditRecord says who did what. From LevelConsent on it is stored as a kind and its arguments, and
// Worded makes the sentence. An older record has a sentence and no kind.
//
// Empty fields are omitted, so fields can be added. audit_chain.go says how records are hashed.
type AuditRecord struct {
	Index   uint64          `json:"index"`
	At      time.Time       `json:"at"`
	By      string          `json:"by,omitempty"` // a person; empty when a node or machine did it
	What    string          `json:"what,omitempty" required:"true" doc:"A sentence for people. If the record has a kind, a later version may word it differently"`
	Kind    string          `json:"kind,omitempty" doc:"Such as user.created; absent in records from before the cluster had kinds"`
	Args    json.RawMessage `json:"args,omitempty" doc:"An object with the named arguments of the kind"`
	Node    string          `json:"node,omitempty"`    // id
	Machine string          `json:"machine,omitempty"` // id
	Task    string          `json:"task,omitempty"`    // id

	Seq      uint64   `json:"seq,omitempty"`    // counts from 1
	From     string   `json:"from,omitempty"`   // the client's address, or "socket"
	User     string   `json:"user,omitempty"`   // the name of the user it was done to
	Serial   string   `json:"serial,omitempty"` // of the machine
	Disks    []string `json:"disks,omitempty"`  // serial, else WWN, of those that are erased
	PlanHash string   `json:"plan_hash,omitempty"`
	Image    string   `json:"image,omitempty"`  // digest
	Result   string   `json:"result,omitempty"` // the task's resulting status, or the outcome
	Batch    string   `json:"batch,omitempty"`  // id
	Anchor   string   `json:"anchor,omitempty" doc:"The hash of the last record before this one that is kept longer"`
	Prev     string   `json:"prev,omitempty"`
	Hash     string   `json:"hash,omitempty"` // must stay the last field
}

// Audit returns the newest n records, newest first, with their sentences.
func (s *State) Audit(n int) []AuditRecord {
	var out []AuditRecord
	for _, r := range slices.Backward(s.AuditTrail()) {
		if len(out) >= n {
			break
		}
		out = append(out, r.Worded())
	}
	return out
}

// AuditTrail returns all records as they are stored, oldest first, as VerifyAudit expects them.
func (s *State) AuditTrail() []*AuditRecord { return slices.Concat(s.olderAudit, s.audit) }

// AuditExtent says how much of the audit is still there.
type AuditExtent struct {
	Records       int       `json:"records" doc:"How many are kept"`
	Dropped       uint64    `json:"dropped" doc:"How many old ones have made room for newer ones"`
	CompleteSince time.Time `json:"complete_since,omitzero" doc:"No record after this time was dropped; absent if none was"`
}

// AuditExtent counts the records that are kept and those that were dropped.
func (s *State) AuditExtent() AuditExtent {
	extent := AuditExtent{Records: len(s.olderAudit) + len(s.audit)}
	if extent.Records == 0 {
		return extent
	}
	extent.Dropped = s.audit[len(s.audit)-1].Seq - uint64(extent.Records)
	if extent.Dropped > 0 {
		extent.CompleteSince = UnbrokenAudit(s.AuditTrail())[0].At
	}
	return extent
}

// record adds a fact to the audit. r has the fields by which it is found.
func (s *State) record(c Command, r AuditRecord, f fact) {
	r.By = c.by(r.By)
	if s.level < LevelConsent {
		r.What = s.wording().sentence(&r, f.kind, f.args.quoted())
	} else {
		r.Kind, r.Args = f.kind, f.args.stored()
	}
	s.appendRecord(c, r)
}

// recordTask adds a fact about a task to the audit.
func (s *State) recordTask(c Command, t *Task, by string, f fact) {
	r := AuditRecord{By: by, Machine: t.MachineID, Task: t.ID, Result: string(t.Status), Batch: t.BatchID}
	name := t.TargetMAC
	if m := s.machines[t.MachineID]; m != nil {
		name, r.Serial = m.Name, m.IDs.Serial
	}
	if t.Plan != nil {
		r.Disks, r.PlanHash, r.Image = t.Plan.DiskNames(), t.PlanHash, t.Plan.Image.Digest
	}
	s.record(c, r, f.with("machine", name))
}

// recordMachine adds a fact about a machine to the audit.
func (s *State) recordMachine(c Command, m *Machine, f fact) {
	s.record(c, AuditRecord{Machine: m.ID, Serial: m.IDs.Serial}, f.with("machine", m.Name))
}

// appendRecord gives a record the command's index and time, and its place in the chain.
func (s *State) appendRecord(c Command, r AuditRecord) {
	r.Index, r.At, r.Seq = s.index, c.At, 1
	r.What, r.By, r.From = cut(r.What), cut(r.By), cut(cmp.Or(r.From, c.From))
	if len(s.audit) > 0 {
		last := s.audit[len(s.audit)-1]
		r.Seq, r.Prev = last.Seq+1, last.Hash
		if s.level >= LevelConsent {
			r.Anchor = last.nextAnchor()
		}
	}
	r.Hash = r.sum()
	s.audit = append(s.audit, &r)
	s.dropOldestRecord()
	s.events = append(s.events, Event{Type: EventAudit, Audit: &r})
}

// dropOldestRecord keeps the newest maxAudit records, and before them the newest maxOlderAudit that are lasting.
func (s *State) dropOldestRecord() {
	if len(s.audit) <= maxAudit {
		return
	}
	oldest := s.audit[0]
	s.audit = s.audit[1:]
	if s.level >= LevelConsent && oldest.lasting() {
		s.olderAudit = append(s.olderAudit, oldest)
	}
	if len(s.olderAudit) > maxOlderAudit {
		s.olderAudit = s.olderAudit[1:]
	}
}

// lasting reports whether the record has the allowance that installs and power do not use up. So has
// every record from before LevelConsent: it has no anchor, so it could not be verified across a gap.
func (r *AuditRecord) lasting() bool {
	if r.Anchor == "" {
		return true
	}
	subject, _, _ := strings.Cut(r.Kind, ".")
	return slices.Contains(lastingSubjects, subject)
}
