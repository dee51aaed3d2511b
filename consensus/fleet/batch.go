package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Batch is a set of installs, or of erases, that were reviewed and approved together. Its tasks are ordinary ones,
// and it follows them.
type Batch struct {
	ID    string `json:"id"`
	Image string `json:"image"`
	// Erase is the method, if the batch installs nothing.
	Erase wire.EraseMethod `json:"erase,omitempty"`
	By    string           `json:"by"`
	Items []BatchItem      `json:"items"`
	// Steps has one Step per item. It is kept apart from them so that a change copies little.
	Steps []Step `json:"steps"`
	// Results has one first-boot result per item. It is empty until a machine reports one.
	Results []FirstBootResult `json:"results,omitempty"`
	// Roll is nil unless it takes a few machines at a time.
	Roll    *Roll  `json:"roll,omitempty"`
	FirstBy string `json:"first_by,omitempty"` // who has approved, while a second person is needed

	Slowest     string        `json:"slowest,omitempty"` // host name
	SlowestTook time.Duration `json:"slowest_took,omitempty"`

	CreatedAt  time.Time `json:"created_at"`
	StartedAt  time.Time `json:"started_at,omitzero"` // when the first install was fully approved
	LastAt     time.Time `json:"last_at,omitzero"`    // when the last system was written or came up
	FinishedAt time.Time `json:"finished_at,omitzero"`
}

// BatchItem is one machine of a batch.
type BatchItem struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name"`              // the host name that it gets
	TaskID    string `json:"task_id,omitempty"` // empty if it was left out
	Reason    string `json:"reason,omitempty"`  // why it fell out of its latest approval
}

// Step is how far one machine of a batch has come. Its values are stored.
type Step byte

// The steps. A batch is finished when no machine is at one of the first five.
const (
	StepNetboot   Step = 'n' // it has to start the agent before there is a plan
	StepReview    Step = 'r'
	StepSecond    Step = '2' // one of two people has approved
	StepInstall   Step = 'i'
	StepWritten   Step = 'w'
	StepSilent    Step = 's' // written, and no longer expected to report
	StepUp        Step = 'u'
	StepErased    Step = 'e'
	StepFailed    Step = 'f'
	StepCancelled Step = 'c' // or rejected, or deleted
	StepLeftOut   Step = 'x'
)

// Batch by id, or nil.
func (s *State) Batch(id string) *Batch { return s.batches[id] }

// Batches, oldest first.
func (s *State) Batches() []*Batch { return sorted(s.batches) }

// Count returns how many machines are at any of the steps.
func (b *Batch) Count(steps ...Step) (n int) {
	for _, step := range b.Steps {
		if slices.Contains(steps, step) {
			n++
		}
	}
	return n
}

// clone returns a copy to modify. It shares Items.
func (b *Batch) clone() *Batch {
	c := *b
	c.Steps = slices.Clone(b.Steps)
	if b.Roll != nil {
		c.Roll = new(*b.Roll)
		c.Roll.Turns = slices.Clone(b.Roll.Turns)
	}
	return &c
}

// stepOf returns the step that one of the batch's tasks has reached.
func (b *Batch) stepOf(t *Task) Step {
	switch {
	case t.NotStarted && t.WantsBoot(): // it stays open, and reopens the batch if it continues
		return StepFailed
	case t.Undecided() && t.FirstApproval != nil:
		return StepSecond
	case t.Undecided():
		return StepReview
	case t.underWay():
		return StepInstall
	case t.Open():
		return StepNetboot
	case t.Status == wire.StatusCancelled || t.Status == wire.StatusRejected:
		return StepCancelled
	case t.Status != wire.StatusCompleted:
		return StepFailed
	case t.Spec.OnlyErases():
		return StepErased
	case t.CameUp != nil:
		return StepUp
	case t.FirstBoot != nil && b.Steps[t.BatchPlace] == StepUp: // its rollout has already continued
		return StepUp
	case t.Silent:
		return StepSilent
	case t.Plan.Layout.NoSeed && b.Roll == nil || b.Steps[t.BatchPlace] == StepSilent: // without a seed it cannot know where to report
		return StepSilent
	}
	return StepWritten
}

// isCurrent reports whether the batch already shows its task as it is.
func (b *Batch) isCurrent(t *Task) bool {
	step := b.stepOf(t)
	if step == StepSecond && t.FirstApproval.By != b.FirstBy {
		return false
	}
	return step == b.Steps[t.BatchPlace] && t.FirstBoot.result() == BatchResult(b, t.BatchPlace)
}

// follow records a change of one of the batch's tasks.
func (b *Batch) follow(t *Task, at time.Time, level int) {
	step := b.stepOf(t)
	b.Steps[t.BatchPlace] = step
	b.setResult(t.BatchPlace, t.FirstBoot.result())
	switch {
	case step == StepSecond:
		b.FirstBy = t.FirstApproval.By
	case step == StepInstall:
		b.StartedAt = cmp.Or(b.StartedAt, at)
	case t.Status == wire.StatusCompleted && b.FinishedAt.IsZero():
		b.StartedAt, b.LastAt = cmp.Or(b.StartedAt, at), at
		began := cmp.Or(t.StartedAt, at)
		if level >= LevelConsent && t.Approval != nil { // as the total of TimeSpent
			began = t.allowedAt()
		}
		if took := at.Sub(began); took >= b.SlowestTook {
			b.Slowest, b.SlowestTook = cmp.Or(t.Plan.FirstBoot.Hostname, b.Items[t.BatchPlace].Name), took
		}
	}
}

// followBatches updates the batches whose tasks a command has changed, with one event for each.
func (s *State) followBatches(c Command, events []Event) {
	var changed []*Batch
	for _, e := range events {
		if e.Type != EventStatus || s.batches[e.Task.BatchID] == nil {
			continue
		}
		t, b := e.Task, s.batches[e.Task.BatchID]
		if b.isCurrent(t) {
			continue
		}
		if !slices.Contains(changed, b) {
			b = b.clone()
			s.batches[b.ID], changed = b, append(changed, b)
		}
		b.follow(t, c.At, s.level)
	}
	for _, b := range changed {
		s.putBatch(b, c)
	}
}

// leaveBatch keeps a batch from waiting for a task that is deleted.
func (s *State) leaveBatch(t *Task, c Command) {
	if old := s.batches[t.BatchID]; old != nil && t.Open() {
		b := old.clone()
		b.Steps[t.BatchPlace] = StepCancelled
		s.putBatch(b, c)
	}
}

// putBatch stores a batch and records its end. A retried task opens it again.
func (s *State) putBatch(b *Batch, c Command) {
	if b.Count(StepSecond) == 0 {
		b.FirstBy = ""
	}
	isProbing := s.followRoll(b, c)
	if isProbing || b.Count(StepNetboot, StepReview, StepSecond, StepInstall, StepWritten) > 0 {
		b.FinishedAt = time.Time{}
	} else if b.FinishedAt.IsZero() {
		b.FinishedAt = c.At
		_, approvedUntil := s.ApprovedFailures(b)
		s.record(c, audit.Record{Batch: b.ID, Result: "finished"}, b.outcome(s.level, approvedUntil))
	}
	s.batches[b.ID] = b
	s.indexRollout(b)
	s.events = append(s.events, Event{Type: EventBatch, ID: b.ID, Batch: b})
}

// outcome says how a finished batch has ended. approvedUntil is zero unless a failed task is still approved.
func (b *Batch) outcome(level int, approvedUntil time.Time) audit.Fact {
	var until, toCancel any
	if level >= LevelVerified && !approvedUntil.IsZero() {
		until, toCancel = approvedUntil.UTC(), b.ID
	}
	only := ""
	if level >= LevelPlans && len(b.Items) == 1 {
		only = b.Items[0].Name
	}
	var rest []audit.Phrase
	add := func(p audit.Phrase) {
		if p.Args["count"] != 0 {
			rest = append(rest, p)
		}
	}
	add(audit.Phrase{Kind: "machines_silent", Args: audit.Args{"count": b.countUnheard()}})
	add(audit.Phrase{Kind: "user_data_running", Args: audit.Args{"count": b.countResults(UserDataRunning, StepSilent, StepUp)}})
	add(audit.Phrase{Kind: "user_data_failed", Args: audit.Args{"count": b.countResults(UserDataFailed, StepUp)}})
	add(audit.Phrase{Kind: "machines_failed", Args: audit.Args{"count": b.Count(StepFailed)}})
	add(audit.Phrase{Kind: "machines_cancelled", Args: audit.Args{"count": b.Count(StepCancelled)}})
	add(audit.Phrase{Kind: "machines_left_out", Args: audit.Args{"count": b.Count(StepLeftOut)}})
	done := b.Count(StepUp, StepSilent, StepErased)
	return audit.Fact{Kind: "batch.finished", Args: audit.Args{"machines": len(b.Items), "done": done, "not_done": len(b.Items) - done,
		"took": b.LastAt.Sub(b.StartedAt), "several": done > 1, "slowest": b.Slowest, "erase": b.Erase != "", "rest": rest, "only": only,
		"approved_until": until, "to_cancel": toCancel}}
}

// Title says what the batch does, and to whom if that is one machine.
func (b *Batch) Title() string {
	title := "Install"
	if b.Erase != "" {
		title = "Erase"
	}
	if len(b.Items) == 1 && b.Items[0].Name != "" {
		title += " of " + b.Items[0].Name
	}
	return title
}

// Summary describes the batch in one line.
func (b *Batch) Summary() string {
	var parts []string
	addCount := func(n int, text string) {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", text))
		}
	}
	add := func(step Step, text string) { addCount(b.Count(step), text) }
	head, join := plain.Count(len(b.Items), "machine"), ": "
	if done := b.Count(StepUp, StepSilent, StepErased); done > 0 && !b.FinishedAt.IsZero() {
		if done < len(b.Items) {
			head = fmt.Sprint(done, " of ", head)
		}
		if b.Erase != "" {
			head += " erased"
		}
		head, join = head+" in "+plain.Elapsed(b.LastAt.Sub(b.StartedAt)), "; "
		if done > 1 && b.Slowest != "" {
			head += ", slowest " + b.Slowest
		}
	} else {
		add(StepSecond, "waiting for a second approver")
		add(StepReview, "waiting for approval")
		add(StepNetboot, "waiting for network boot")
		switch {
		case b.Erase != "":
			add(StepInstall, "erasing")
		case b.Roll != nil:
			parts = append(parts, b.rollingParts()...)
		default:
			add(StepInstall, "installing")
		}
		add(StepErased, "erased")
		add(StepWritten, "starting")
		addCount(b.Count(StepUp)-b.countResults(UserDataFailed, StepUp)-b.countResults(UserDataRunning, StepUp), "up")
	}
	if strings.HasPrefix(b.Image, "profile ") && !strings.Contains(b.Image, ",") { // as in Settings.Source
		addCount(b.countUnheard(), "handed over to an installer that does not report")
	} else {
		addCount(b.countUnheard(), "installed but no first boot reported")
	}
	addCount(b.countResults(UserDataRunning, StepSilent, StepUp), "still running user data")
	addCount(b.countResults(UserDataFailed, StepUp), "with failed user data")
	add(StepFailed, "failed")
	add(StepCancelled, "cancelled")
	add(StepLeftOut, "skipped")
	if len(parts) == 0 {
		return head
	}
	return head + join + strings.Join(parts, ", ")
}

// rollingParts tells the machines that are being installed from those that are only approved.
func (b *Batch) rollingParts() (parts []string) {
	waiting := 0
	for i, step := range b.Steps {
		if step == StepInstall && b.Roll.Turns[i].Stage == TurnWaiting {
			waiting++
		}
	}
	if waiting > 0 {
		parts = append(parts, fmt.Sprint(waiting, " queued"))
	}
	if n := b.Count(StepInstall) - waiting; n > 0 {
		parts = append(parts, fmt.Sprint(n, " installing"))
	}
	return parts
}

func (s *State) restoreBatch(b *Batch) error {
	if len(b.Steps) != len(b.Items) || b.Roll != nil && len(b.Roll.Turns) != len(b.Items) || len(s.batches) == maxBatches {
		return fmt.Errorf("batch %.64q is incomplete or exceeds the limit", b.ID)
	}
	if len(b.Results) != 0 && len(b.Results) != len(b.Items) {
		return fmt.Errorf("batch %.64q has an incomplete list of first-boot results", b.ID)
	}
	roll := cmp.Or(b.Roll, &Roll{})
	for _, stop := range []*RollStop{roll.Stop, roll.Unaccepted} {
		if stop != nil && (stop.Place < 0 || stop.Place >= len(b.Items)) {
			return fmt.Errorf("batch %.64q is stopped at a machine that is not in the batch", b.ID)
		}
	}
	if b.Roll != nil && b.Roll.Awaited != nil && (b.Roll.Awaited.Place < 0 || b.Roll.Awaited.Place >= len(b.Items)) {
		return fmt.Errorf("batch %.64q waits for a machine that is not in the batch", b.ID)
	}
	s.indexRollout(b)
	return putOnce("batch", s.batches, b.ID, b)
}
