package fleet

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// DecideBatch settles what is open in a batch. The result is a *Batch.
type DecideBatch struct {
	ID      string
	Action  string
	Plans   []BatchPlan `json:",omitempty"` // to approve
	Confirm int         `json:",omitempty"` // as in CreateBatch
	Restart bool        `json:",omitempty"`
	OverCap bool        `json:",omitempty"`

	// With SpareWriting, cancelling lets the tasks that have begun to write continue, unless Interrupt has their IDs.
	// Both are ignored below LevelHistory.
	SpareWriting bool     `json:",omitempty"`
	Interrupt    []string `json:",omitempty"`
}

// The actions of DecideBatch.
const (
	BatchApprove = "approve"
	BatchCancel  = "cancel"
	BatchReject  = "reject" // what waits for an approval
	BatchPause   = "pause"
	BatchResume  = "resume"
	BatchSkip    = "skip"    // resume without the machines that have failed
	batchGiveUp  = "give_up" // on written systems that are overdue
)

// batchEntry is one machine on its way through an approval. Nothing is stored until all are judged.
type batchEntry struct {
	BatchPlan
	place    int
	task     *Task
	machine  *Machine   // to store, if the task is new
	approval *candidate // nil if its plan is approved later
	err      error      // why it falls out
}

func (d DecideBatch) apply(s *State, c Command) (any, error) {
	old := s.batches[d.ID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "batch %.70s not found", d.ID)
	case d.Action == BatchApprove:
		return d.approve(s, old.clone(), c)
	case d.Action == BatchCancel && s.Cancellable(old):
		return s.cancelBatch(old.clone(), d, c), nil
	case d.Action == BatchReject && s.level >= LevelConsent:
		return s.rejectBatch(old.clone(), c)
	case s.level >= LevelPlans && slices.Contains([]string{BatchPause, BatchResume, BatchSkip}, d.Action):
		return s.steerRoll(old.clone(), d.Action, c)
	case d.Action == batchGiveUp && old.overdue(c.At):
		return s.giveUp(old.clone(), c), nil
	case d.Action == BatchCancel || d.Action == batchGiveUp:
		return old, nil
	}
	return nil, invalid("action", "unknown batch action %.70q", d.Action)
}

func (d DecideBatch) approve(s *State, b *Batch, c Command) (*Batch, error) {
	if err := CheckPlans(d.Plans, d.Confirm); err != nil {
		return nil, err
	}
	if d.Confirm == 0 {
		return nil, invalid("plans", "nothing was approved: specify the plan_hash of each plan that you reviewed")
	}
	places := make(map[string]int, len(b.Items))
	for i, item := range b.Items {
		places[item.MachineID] = i
	}
	var entries []*batchEntry
	for _, p := range d.Plans {
		place, ok := places[p.MachineID]
		if !ok || b.Steps[place] == StepLeftOut {
			return nil, invalid("plans", "machine %.70s has no task in batch %s", p.MachineID, b.ID)
		}
		if p.PlanHash == "" {
			continue
		}
		p.Retries = p.Retries && d.Restart
		e := &batchEntry{BatchPlan: p, place: place}
		e.task = s.Approvable(b.Items[place], d.Restart)
		if e.task != nil {
			e.err = cmp.Or(s.CheckUse(s.machines[p.MachineID], c), s.checkEntry(e))
		} else {
			e.err = refuse(Conflict, "machine %s is not waiting for approval", b.Items[place].Name)
		}
		entries = append(entries, e)
	}
	if err := s.approveEntries(entries, d.OverCap, c); err != nil {
		return nil, err
	}
	b.Items = slices.Clone(b.Items)
	s.storeEntries(b, entries, d.OverCap, c)
	return b, nil
}

// Approvable returns a copy of the item's task with its current plan, or nil unless it can be decided now.
func (s *State) Approvable(item BatchItem, restart bool) *Task {
	t := s.tasks[item.TaskID]
	if t == nil || t.MachineID != item.MachineID {
		return nil
	}
	t = s.Replanned(t)
	if restart || s.ImpliesRestart(t) {
		t = s.WithRestart(t)
	}
	if !t.Undecided() {
		return nil
	}
	return t
}

// CheckPlans refuses an approval whose list or typed count is wrong.
func CheckPlans(plans []BatchPlan, confirm int) error {
	if len(plans) == 0 || len(plans) > MaxBatch {
		return invalid("plans", "a batch must have 1 to %d machines, not %d", MaxBatch, len(plans))
	}
	seen, disks := make(map[string]bool, len(plans)), 0
	for _, p := range plans {
		if seen[p.MachineID] {
			return invalid("plans", "machine %.70s is listed twice", p.MachineID)
		}
		seen[p.MachineID] = true
		disks += p.diskCount()
	}
	if confirm != disks {
		return invalid("confirm", "nothing was approved: this erases %s, but you confirmed %d", plain.Count(disks, "disk"), confirm)
	}
	return nil
}

// checkEntry says why a machine falls out of a batch.
func (s *State) checkEntry(e *batchEntry) error {
	switch {
	case e.Problem != "":
		return refuse(Precondition, "%s", e.Problem)
	case e.task.Refusal != nil && e.task.Refusal.Kind == planMissing:
		return PlanChanged(s.machines[e.MachineID].Name, nil)
	case e.PlanHash == "":
		return nil
	case !e.task.Undecided():
		return refuse(Precondition, "machine %s is not running the agent; network boot it and review the plan again", s.machines[e.MachineID].Name)
	}
	e.approval = s.candidateOf(e.task, Decision{PlanHash: e.PlanHash, Power: e.Power})
	e.approval.subject, e.approval.row = "this batch", &e.BatchPlan
	return s.checkGuards(e.approval)
}

// approveEntries approves the entries that are still in. The policy is asked once, for all of them. It is
// an error if none is left.
func (s *State) approveEntries(entries []*batchEntry, overCap bool, c Command) error {
	var tasks []*Task
	for _, e := range entries {
		if e.err == nil && e.approval != nil && !s.IsHoldersWork(e.task.Plan, c) {
			tasks = append(tasks, e.task)
		}
	}
	whySecond := s.SecondNeeded(s.PlansAtStake(tasks...), c.At)
	if overCap && s.level >= LevelConsent {
		if err := s.checkOverCap(c); err != nil {
			return err
		}
		whySecond = ""
	}
	var reasons []string
	for _, e := range entries {
		if e.err == nil {
			e.err = s.approveEntry(e, whySecond, c)
		}
		if e.err == nil && e.Retries {
			s.allowRetries(e.task, c.At)
		}
		if e.err != nil {
			reasons = append(reasons, e.err.Error())
		}
	}
	if len(reasons) < len(entries) {
		return nil
	}
	reasons = slices.Compact(reasons)
	if len(reasons) == 1 {
		return entries[0].err
	}
	const shown = 5
	done := "installed"
	if slices.ContainsFunc(entries, func(e *batchEntry) bool { return e.task != nil && e.task.Spec.OnlyErases() }) {
		done = "erased"
	}
	return &Error{Code: Precondition, Changed: reasons[:min(len(reasons), shown)],
		Message: fmt.Sprintf("none of the %d machines can be %s as reviewed; review them again", len(entries), done)}
}

func (s *State) approveEntry(e *batchEntry, whySecond string, c Command) error {
	if e.approval == nil {
		s.allowStart(e.task, e.Power, c)
		return nil
	}
	if err := s.signWork(e.approval, whySecond, c); err != nil {
		return err
	}
	e.task.followApproval(whySecond, c.At)
	return nil
}

// PlansAtStake is the number by which the policy judges an approval of these tasks, of one batch or of
// none. All that wait for a second person in the batch count too, so that the first cannot let them
// through a few at a time.
func (s *State) PlansAtStake(tasks ...*Task) int {
	if len(tasks) == 0 || s.batches[tasks[0].BatchID] == nil {
		return len(tasks)
	}
	b := s.batches[tasks[0].BatchID]
	n := b.Count(StepSecond)
	for _, t := range tasks {
		if b.Steps[t.BatchPlace] != StepSecond {
			n++
		}
	}
	return n
}

// checkOverCap lets an admin, who could change the cap anyway, lift it for one approval.
func (s *State) checkOverCap(c Command) error {
	if !s.byAdmin(c) {
		return refuse(Conflict, "only an admin can override the approval cap, and %s is not an admin", plain.Who(c.Actor))
	}
	if s.Policy().SecondApprover == SecondAlways {
		return refuse(Conflict, "%s", s.SecondNeeded(1, c.At))
	}
	return nil
}

// storeEntries stores the tasks and the batch. The audit gets a record for each disk and one for all.
func (s *State) storeEntries(b *Batch, entries []*batchEntry, overCap bool, c Command) {
	var stored, signed, approved, counted, disks int
	for _, e := range entries {
		if e.err != nil {
			b.Items[e.place].Reason = plain.Cut(e.err.Error())
			continue
		}
		stored++
		t := e.task
		t.BatchID, t.BatchPlace, b.Items[e.place].Reason = b.ID, e.place, ""
		s.joinRoll(t, b)
		if e.machine != nil {
			if replaced := s.Replaced(s.machines[e.MachineID], e.BatchPlan); replaced != nil {
				s.cancel(replaced.clone(), plain.Who(c.Actor), c)
			}
			s.putMachine(e.machine, EventMachine)
			s.putTask(t, EventTaskCreated)
		} else {
			s.putTask(t, EventStatus)
		}
		b.follow(t, c.At, s.level)
		if e.PlanHash == "" {
			s.recordCreated(c, t)
			continue
		}
		s.recordApproval(c, t, "")
		signed++
		disks += len(t.Plan.Disks())
		if t.Status == wire.StatusApproved {
			approved++
		}
		if t.Status == wire.StatusApproved && t.Approval.Pool == "" {
			counted++
		}
	}
	s.countApprovals(counted, c.At)
	leftOut := len(entries) - stored
	did := audit.Fact{Kind: "batch.approved", Args: audit.Args{"token_owner": s.tokenOwner(c),
		"disks": disks, "image": b.Image, "method": b.Erase, "needs_second": approved < signed, "over_cap": overCap, "left_out": leftOut}}
	if signed == 0 {
		did = audit.Fact{Kind: "batch.created", Args: audit.Args{"image": b.Image, "method": b.Erase, "machines": stored, "over_cap": overCap, "left_out": leftOut}}
	}
	s.record(c, audit.Record{Batch: b.ID}, did)
	if r := b.Roll; r != nil {
		s.record(c, audit.Record{Batch: b.ID}, audit.Fact{Kind: "batch.rolls", Args: audit.Args{"at_a_time": r.AtATime, "life": r.Life, "drain": r.Drain}})
	}
	s.putBatch(b, c)
}
