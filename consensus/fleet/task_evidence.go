package fleet

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Evidence records one install: which disk was erased, who approved it, what was written and how it
// ended. It outlives the audit's records.
type Evidence struct {
	MachineID  string   `json:"machine_id"`
	TaskID     string   `json:"task_id"`
	Generation uint64   `json:"generation"`
	Serial     string   `json:"serial,omitempty"` // of the machine, then
	Disks      []string `json:"disks"`            // serial, else WWN, of those that were erased
	Held       string   `json:"held,omitempty"`   // the previous operating system, if known
	PlanHash   string   `json:"plan_hash"`

	ApprovedBy   string    `json:"approved_by,omitempty"`
	ApprovedFrom string    `json:"approved_from,omitempty"` // address, or "socket"
	ApprovedAt   time.Time `json:"approved_at,omitzero"`

	Image  string `json:"image"` // name
	Digest string `json:"digest"`
	// Method is how disks were emptied, if any were.
	Method wire.EraseMethod `json:"method,omitempty"`

	StartedAt time.Time       `json:"started_at"` // first destructive byte allowed
	EndedAt   time.Time       `json:"ended_at,omitzero"`
	Result    wire.Status     `json:"result"`
	Error     *wire.TaskError `json:"error,omitempty"`
	CameUp    *CameUp         `json:"came_up,omitempty"`
}

// evidenceTasks is how many of a machine's tasks are searched; some never erased anything.
const evidenceTasks = 200

// evidenceOf returns what a task did to its disk, or nil if it never started.
func (s *State) evidenceOf(t *Task) *Evidence {
	if t.StartedAt.IsZero() || t.Plan == nil {
		return nil
	}
	e := &Evidence{MachineID: t.MachineID, TaskID: t.ID, Generation: t.Generation, Serial: t.Plan.SystemSerial,
		Disks: t.Plan.DiskNames(), Held: t.Plan.Erase.Contents.OS, PlanHash: t.PlanHash, Image: t.Plan.Image.Name, Digest: t.Plan.Image.Digest,
		Method: methodOf(t.Plan), StartedAt: t.StartedAt, EndedAt: t.FinishedAt, Result: t.Status, Error: t.Error, CameUp: t.CameUp}
	if t.Spec.Profile != "" && t.Silent {
		e.Result = ResultHandedOver
	}
	if a := t.Approval; a != nil {
		e.ApprovedBy, e.ApprovedFrom, e.ApprovedAt = a.By, a.From, a.At
		if s.level >= LevelConsent {
			e.ApprovedBy = a.People()
		}
	}
	return e
}

// keepEvidence saves a task's evidence before a rule discards it. All other evidence is derived from
// the tasks.
func (s *State) keepEvidence(t *Task) {
	if e := s.evidenceOf(t); e != nil {
		s.addEvidence(e)
	}
}

// addEvidence stores evidence within the limits per machine and overall.
func (s *State) addEvidence(e *Evidence) {
	s.evidence = append(s.evidence, e)
	mine := 0
	for _, old := range s.evidence {
		if old.MachineID == e.MachineID {
			mine++
		}
	}
	if mine > maxEvidence {
		i := slices.IndexFunc(s.evidence, func(old *Evidence) bool { return old.MachineID == e.MachineID })
		s.evidence = slices.Delete(slices.Clone(s.evidence), i, i+1)
	}
	if n := len(s.evidence) - maxKeptEvidence; n > 0 {
		s.evidence = s.evidence[n:]
	}
	s.events = append(s.events, Event{Type: EventEvidence, ID: e.TaskID, Evidence: e})
}

// Evidence returns the newest installs of a machine, newest first, also of one
// that was forgotten.
func (s *State) Evidence(machineID string) []*Evidence {
	var out []*Evidence
	for _, e := range s.evidence {
		if e.MachineID == machineID {
			out = append(out, e)
		}
	}
	for _, t := range s.TaskPage(TaskQuery{MachineID: machineID, Limit: evidenceTasks}).Tasks() {
		if e := s.evidenceOf(t); e != nil {
			out = append(out, e)
		}
	}
	slices.SortStableFunc(out, func(a, b *Evidence) int {
		return cmp.Or(b.StartedAt.Compare(a.StartedAt), cmp.Compare(b.TaskID, a.TaskID), cmp.Compare(b.Generation, a.Generation))
	})
	return out[:min(len(out), maxEvidence)]
}

func (s *State) restoreEvidence(e *Evidence) error {
	switch {
	case e.MachineID == "" || e.TaskID == "" || e.StartedAt.IsZero() || len(e.Disks) == 0:
		return errors.New("an install record is missing its machine, task, start time or disks")
	case len(s.evidence) == maxKeptEvidence:
		return errors.New("too many install records")
	}
	s.evidence = append(s.evidence, e)
	return nil
}
