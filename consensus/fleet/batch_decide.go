package fleet

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// DecideBatch settles what is open in a batch. The result is a *Batch.
type DecideBatch struct {
	ID      string
	Action  string
	Plans   []BatchPlan `json:",omitempty"` // to approve
	Confirm int         `json:",omitempty"` // as in CreateBatch
	Restart bool        `json:",omitempty"`
}

// The actions of DecideBatch.
const (
	BatchApprove = "approve"
	BatchCancel  = "cancel"
	batchGiveUp  = "give_up" // on written systems that are overdue
)

// batchEntry is one machine on its way through an approval. Nothing is stored until all are judged.
type batchEntry struct {
	BatchPlan
	place   int
	task    *Task
	machine *Machine // to store, if the task is new
	err     error    // why it falls out
}

func (d DecideBatch) apply(s *State, c Command) (any, error) {
	old := s.batches[d.ID]
	switch {
	case s.level < LevelRacks:
		return nil, errUpgrading()
	case old == nil:
		return nil, refuse(NotFound, "there is no batch %.70s", d.ID)
	case d.Action == BatchApprove:
		return d.approve(s, old.clone(), c)
	case d.Action == BatchCancel && s.Cancellable(old):
		return s.cancelBatch(old.clone(), c), nil
	case d.Action == batchGiveUp && old.overdue(c.At):
		return s.giveUp(old.clone(), c), nil
	case d.Action == BatchCancel || d.Action == batchGiveUp:
		return old, nil
	}
	return nil, invalid("action", "a batch has no action %.70q", d.Action)
}

func (d DecideBatch) approve(s *State, b *Batch, c Command) (*Batch, error) {
	if err := CheckPlans(d.Plans, d.Confirm); err != nil {
		return nil, err
	}
	if d.Confirm == 0 {
		return nil, invalid("plans", "nothing was approved: give the plan_hash of each plan that you reviewed")
	}
	places := make(map[string]int, len(b.Items))
	for i, item := range b.Items {
		places[item.MachineID] = i
	}
	var entries []*batchEntry
	for _, p := range d.Plans {
		place, ok := places[p.MachineID]
		if !ok || b.Step(place) == StepLeftOut {
			return nil, invalid("plans", "machine %.70s has no task in batch %s", p.MachineID, b.ID)
		}
		if p.PlanHash == "" {
			continue
		}
		e := &batchEntry{BatchPlan: p, place: place}
		if e.task = s.Approvable(b.Items[place], d.Restart); e.task != nil {
			e.err = s.checkEntry(e)
		} else {
			e.err = refuse(Conflict, "machine %s is not waiting for an approval", b.Items[place].Name)
		}
		entries = append(entries, e)
	}
	if err := s.signAll(entries, c); err != nil {
		return nil, err
	}
	b.Items = slices.Clone(b.Items)
	s.storeEntries(b, entries, c)
	return b, nil
}

// Approvable returns a copy of the item's task with its current plan, or nil unless it can be decided now.
func (s *State) Approvable(item BatchItem, restart bool) *Task {
	t := s.tasks[item.TaskID]
	if t == nil || t.MachineID != item.MachineID {
		return nil
	}
	if restart {
		t = s.WithRestart(t)
	}
	if !t.Undecided() {
		return nil
	}
	return s.Replanned(t)
}

// CheckPlans refuses an approval whose list or typed count is wrong.
func CheckPlans(plans []BatchPlan, confirm int) error {
	if len(plans) == 0 || len(plans) > MaxBatch {
		return invalid("plans", "a batch has 1 to %d machines, not %d", MaxBatch, len(plans))
	}
	seen, disks := make(map[string]bool, len(plans)), 0
	for _, p := range plans {
		if seen[p.MachineID] {
			return invalid("plans", "machine %.70s is listed twice", p.MachineID)
		}
		seen[p.MachineID] = true
		if p.PlanHash != "" {
			disks++
		}
	}
	if confirm != disks {
		return invalid("confirm", "nothing was approved: this erases %s, and you confirmed %d", howMany(disks, "disk"), confirm)
	}
	return nil
}

// checkEntry compares a task with what the person has approved.
func (s *State) checkEntry(e *batchEntry) error {
	t, m := e.task, s.machines[e.MachineID]
	switch {
	case e.Problem != "":
		return refuse(Precondition, "%s", e.Problem)
	case e.PlanHash == "":
		return nil
	case !t.Undecided():
		return refuse(Precondition, "machine %s is not running the agent; netboot it and review it again", m.Name)
	case t.Plan == nil:
		return refuse(Precondition, "machine %s has no plan to approve: %s", m.Name, t.Problem)
	case e.PlanHash != t.PlanHash:
		return PlanChanged(m.Name, nil)
	case !e.HasData && !t.Plan.Erase.Contents.Blank():
		return refuse(Precondition, "disk %s of machine %s holds data, and erasing it was not confirmed (has_data)", t.Plan.Erase, m.Name)
	}
	return cmp.Or(m.CheckIdentity(), erasable(m, "approved for"))
}

// PlanChanged is the reason why a machine falls out whose plan is not the reviewed one.
func PlanChanged(machine string, changes []string) error {
	how := ""
	if len(changes) > 0 {
		how = " (" + strings.Join(changes, "; ") + ")"
	}
	return refuse(Precondition, "the plan of machine %s has changed since the review%s; review it again", machine, how)
}

// signAll approves the entries that are still in. The policy is asked once, for all of them. It is an
// error if none is left.
func (s *State) signAll(entries []*batchEntry, c Command) error {
	var tasks []*Task
	for _, e := range entries {
		if e.err == nil && e.PlanHash != "" {
			tasks = append(tasks, e.task)
		}
	}
	whySecond := s.SecondNeeded(tasks, c.At)
	var reasons []string
	for _, e := range entries {
		if e.err == nil && e.PlanHash != "" {
			e.err = s.sign("this batch", e.task, Decision{PlanHash: e.PlanHash, By: c.Actor}, whySecond, c)
		}
		if e.err != nil {
			reasons = append(reasons, e.err.Error())
		}
	}
	if len(reasons) < len(entries) {
		return nil
	}
	if reasons = slices.Compact(reasons); len(reasons) == 1 {
		return entries[0].err
	}
	const shown = 5
	return &Error{Code: Precondition, Changed: reasons[:min(len(reasons), shown)],
		Message: fmt.Sprintf("none of the %d machines can be installed as reviewed; review them again", len(entries))}
}

// storeEntries stores the tasks and the batch. The audit gets a record for each disk and one for all.
func (s *State) storeEntries(b *Batch, entries []*batchEntry, c Command) {
	var stored, signed, approved int
	for _, e := range entries {
		if e.err != nil {
			b.Items[e.place].Reason = cut(e.err.Error())
			continue
		}
		stored++
		t := e.task
		t.BatchID, t.BatchPlace, b.Items[e.place].Reason = b.ID, e.place, ""
		if e.machine != nil {
			s.putMachine(e.machine, EventMachine)
			s.putTask(t, EventTaskCreated)
		} else {
			s.putTask(t, EventStatus)
		}
		b.follow(t, c.At)
		if e.PlanHash == "" {
			s.noteTask(c, t, "", who(c.Actor)+" asked to install "+t.Spec.ImageName())
			continue
		}
		s.noteApproval(c, t, "")
		signed++
		if t.Status == wire.StatusApproved {
			approved++
		}
	}
	s.countApprovals(approved, c.At)
	what := fmt.Sprintf("%s approved erasing %s and installing %s", who(c.Actor), howMany(signed, "disk"), b.Image)
	if signed == 0 {
		what = fmt.Sprintf("%s asked to install %s on %s", who(c.Actor), b.Image, howMany(stored, "machine"))
	}
	if approved < signed {
		what += "; a second person has to approve it too"
	}
	if stored < len(entries) {
		what += fmt.Sprintf("; %d left out", len(entries)-stored)
	}
	s.note(c, AuditRecord{Batch: b.ID, What: what + " (batch " + b.ID + ")"})
	s.putBatch(b, c)
}

// Cancellable reports whether anything in the batch is open. In a finished one, that is the task of a
// machine that could not be started.
func (s *State) Cancellable(b *Batch) bool {
	return b.FinishedAt.IsZero() || slices.ContainsFunc(b.Items, func(item BatchItem) bool {
		t := s.tasks[item.TaskID]
		return t != nil && t.Open()
	})
}

// cancelBatch cancels every open task, running installs too, and ends the batch.
func (s *State) cancelBatch(b *Batch, c Command) *Batch {
	for _, item := range b.Items {
		if old := s.tasks[item.TaskID]; old != nil && old.Open() {
			t := old.clone()
			s.cancel(t, who(c.Actor), c)
			b.follow(t, c.At)
		}
	}
	s.note(c, AuditRecord{Batch: b.ID, What: who(c.Actor) + " cancelled batch " + b.ID})
	return s.giveUp(b, c)
}

// giveUp stops waiting for written systems to report.
func (s *State) giveUp(b *Batch, c Command) *Batch {
	b.Steps = bytes.ReplaceAll(b.Steps, []byte{byte(StepWritten)}, []byte{byte(StepSilent)})
	s.putBatch(b, c)
	return b
}

func (b *Batch) overdue(at time.Time) bool {
	return b.Count(StepWritten) > 0 && at.Sub(b.LastAt) >= firstBootWait
}

// OverdueBatches returns the commands that end the wait for systems that have not reported in time.
func (s *State) OverdueBatches(at time.Time) (commands []Body) {
	for _, b := range s.Batches() {
		if b.overdue(at) {
			commands = append(commands, DecideBatch{ID: b.ID, Action: batchGiveUp})
		}
	}
	return commands
}
