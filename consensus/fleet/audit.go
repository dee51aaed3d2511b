package fleet

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"
)

// AuditRecord says who did what, as a sentence and as searchable fields.
//
// Records form a chain: each holds its predecessor's hash and its own. The hash is the SHA-256 of
// the record's JSON from json.Marshal, without the last member, "hash". Empty fields are omitted, so
// fields can be added. One hash kept elsewhere proves that nothing before it was changed.
type AuditRecord struct {
	Index   uint64    `json:"index"`
	At      time.Time `json:"at"`
	By      string    `json:"by,omitempty"` // a person; empty when a node or machine did it
	What    string    `json:"what"`
	Node    string    `json:"node,omitempty"`    // id
	Machine string    `json:"machine,omitempty"` // id
	Task    string    `json:"task,omitempty"`    // id

	Seq      uint64   `json:"seq,omitempty"`    // counts from 1
	From     string   `json:"from,omitempty"`   // the client's address, or "socket"
	User     string   `json:"user,omitempty"`   // the name of the user it was done to
	Serial   string   `json:"serial,omitempty"` // of the machine
	Disks    []string `json:"disks,omitempty"`  // serial, else WWN, of those that are erased
	PlanHash string   `json:"plan_hash,omitempty"`
	Image    string   `json:"image,omitempty"`  // digest
	Result   string   `json:"result,omitempty"` // the task's resulting status, or the outcome
	Batch    string   `json:"batch,omitempty"`  // id
	Prev     string   `json:"prev,omitempty"`
	Hash     string   `json:"hash,omitempty"` // must stay the last field
}

// Audit returns the newest n records, newest first.
func (s *State) Audit(n int) []AuditRecord {
	n = max(0, min(n, len(s.audit)))
	out := make([]AuditRecord, 0, n)
	for i := len(s.audit) - 1; len(out) < n; i-- {
		out = append(out, *s.audit[i])
	}
	return out
}

// AuditTrail returns all records, oldest first, as VerifyAudit expects them. Prev of the first is
// the hash of the last record that was dropped.
func (s *State) AuditTrail() []*AuditRecord { return slices.Clone(s.audit) }

// note appends an audit record with the command's index and time.
func (s *State) note(c Command, r AuditRecord) {
	r.Index, r.At, r.What, r.By = s.index, c.At, cut(r.What), cut(c.by(r.By))
	if r.From == "" {
		r.From = c.From
	}
	r.From = cut(r.From)
	r.Seq = 1
	if len(s.audit) > 0 {
		last := s.audit[len(s.audit)-1]
		r.Seq, r.Prev = last.Seq+1, last.Hash
	}
	r.Hash = r.sum()
	s.audit = append(s.audit, &r)
	if n := len(s.audit) - maxAudit; n > 0 {
		s.audit = s.audit[n:]
	}
	s.events = append(s.events, Event{Type: EventAudit, Audit: &r})
}

// noteTask adds an audit record about a task.
func (s *State) noteTask(c Command, t *Task, by, did string) {
	name := t.TargetMAC
	m := s.machines[t.MachineID]
	if m != nil {
		name = m.Name
	}
	r := AuditRecord{By: by, Machine: t.MachineID, Task: t.ID, What: s.say("%[3]s (machine %[1]s, task %[2]s)", name, t.ID, did)}
	r.Result, r.Batch = string(t.Status), t.BatchID
	if m != nil {
		r.Serial = m.IDs.Serial
	}
	if t.Plan != nil {
		r.Disks, r.PlanHash, r.Image = []string{t.Plan.Erase.String()}, t.PlanHash, t.Plan.Image.Digest
	}
	s.note(c, r)
}

// noteMachine records what a person did to a machine.
func (s *State) noteMachine(c Command, m *Machine, did string) {
	s.note(c, AuditRecord{Machine: m.ID, Serial: m.IDs.Serial, What: s.say("%[2]s%[3]s (machine %[1]s)", m.Name, who(c.Actor), did)})
}

// answered says how a person resolved an id conflict.
func (s *State) answered(yes bool) string {
	if yes {
		return s.say(" confirmed that the conflicting report came from this machine")
	}
	return s.say(" said that the conflicting report came from another machine")
}

// sum computes the record's Hash.
func (r AuditRecord) sum() string {
	r.Hash = ""
	sum := sha256.Sum256([]byte(asJSON(r)))
	return hex.EncodeToString(sum[:])
}

// VerifyAudit checks records, oldest first, and names the first that was altered or moved. The list
// may start in the middle of the chain.
func VerifyAudit(records []*AuditRecord) error {
	var last *AuditRecord
	for _, r := range records {
		if err := r.intact(); err != nil {
			return err
		}
		if err := r.follows(last); err != nil {
			return err
		}
		last = r
	}
	return nil
}

func (r *AuditRecord) broken(why string) error {
	return fmt.Errorf("the audit is broken at record %d (%s, log entry %d, %.100q): %s", r.Seq, r.At.Format(time.RFC3339), r.Index, r.What, why)
}

// intact checks a record by itself. That is most of the work, and can run in parallel.
func (r *AuditRecord) intact() error {
	switch {
	case r.Seq == 0:
		return r.broken("it has no number")
	case r.Hash != r.sum():
		return r.broken("it has been altered")
	case r.Seq == 1 && r.Prev != "":
		return r.broken("it is the first but names a predecessor")
	case r.Seq > 1 && r.Prev == "":
		return r.broken("it names no predecessor")
	}
	return nil
}

// follows checks a record against the one before it, nil if that is not known.
func (r *AuditRecord) follows(last *AuditRecord) error {
	switch {
	case last == nil:
		return nil
	case r.Seq != last.Seq+1:
		return r.broken(fmt.Sprintf("it follows record %d", last.Seq))
	case r.Prev != last.Hash:
		return r.broken("it names a different predecessor")
	}
	return nil
}

// who begins a sentence about what a person did.
func who(by string) string { return cmp.Or(by, "somebody") }
