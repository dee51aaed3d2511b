package fleet

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

type (
	// CreateBatch creates and approves the tasks of a batch. A machine that is not as it was reviewed is
	// left out; if all are, nothing is created. The result is a *Batch.
	CreateBatch struct {
		ID       string
		RegionID string // for machines that have none
		Settings Settings
		Preset   string `json:",omitempty"` // where Settings came from
		// Overrides are the Spec.Overrides of its new tasks, by machine ID.
		Overrides map[string][]string `json:",omitempty"`
		// Reinstall gives each machine its own settings, or those of Preset. Settings override them, and those
		// that Without names are switched off.
		Reinstall bool     `json:",omitempty"`
		Without   []string `json:",omitempty"`
		// InstallNew lets a reinstall include machines that LPMOS has not installed. They get an ordinary install,
		// and a machine without settings of its own gets the default preset.
		InstallNew bool `json:",omitempty"`
		Plans      []BatchPlan
		Confirm    int  // the number of disks, as typed
		Restart    bool `json:",omitempty"`
		OverCap    bool `json:",omitempty"` // an admin lifts the policy's cap for this approval
		// OverSSH is that of its new tasks.
		OverSSH bool `json:",omitempty"`
		// Roll has the machines installed a few at a time, in the order of Plans.
		Roll *RollPlan `json:",omitempty"`
		// LeftOut has the IDs of selected machines that are not in Plans, and count toward the limit of Roll. It needs
		// LevelDefaults.
		LeftOut []string `json:",omitempty"`
		// NextBootLife is that of its new tasks. It needs LevelHistory.
		NextBootLife time.Duration `json:",omitempty"`
	}

	// BatchPlan is what a person has approved for one machine.
	BatchPlan struct {
		MachineID string
		PlanHash  string      `json:",omitempty"` // without it, the task is approved later
		HasData   bool        `json:",omitempty"` // the person knows that the disk holds data
		Disks     int         `json:",omitempty"` // how many the plan erases, if more than one or if it empties any
		Power     PowerChange `json:",omitempty"` // as it was shown
		// Retries says that the review has announced reboots for a bootloader that fails.
		Retries bool `json:",omitempty"`
		// InAdvance plans a new task from the machine's last report, without allowing a reboot. It needs LevelDefaults.
		InAdvance bool `json:",omitempty"`
		// Replaces is the unapproved task that the review said would be replaced. It needs LevelHistory.
		Replaces string `json:",omitempty"`
		// AnyContents has the indexes, in the plan's Disks, of those that are approved whatever they hold.
		AnyContents []int `json:",omitempty"`
		// Problem is a reason to leave the machine out that only the proposing node can see.
		Problem string `json:",omitempty"`

		// These are used if the machine needs a new task.
		SettingsHash string `json:",omitempty"` // of the settings that were shown
		Hostname     string `json:",omitempty"`
		TaskID       string `json:",omitempty"`
		PhoneToken   string `json:",omitempty"`
	}
)

// String leaves out the token.
func (p BatchPlan) String() string {
	return "plan " + plain.ShortHash(p.PlanHash) + " of machine " + p.MachineID
}
func (p BatchPlan) GoString() string { return p.String() }

// diskCount is what the row adds to the number that is typed.
func (p BatchPlan) diskCount() int {
	if p.PlanHash == "" {
		return 0
	}
	return max(p.Disks, 1)
}

// CheckJoin reports why the machine cannot be part of a new batch.
func (s *State) CheckJoin(m *Machine, set Settings, at time.Time) error {
	switch t := s.TaskForBatch(m); {
	case m.IDConflict != "":
		return m.CheckIdentity()
	case t == nil:
		return s.CheckFree(m, set, at)
	case t.underWay() || t.MachineID != m.ID:
		return s.errBusy(m.Name, t)
	case s.batches[t.BatchID] != nil:
		return refuse(Conflict, "machine %s is waiting in batch %s; cancel its task, or approve the batch: lpmos batch approve %[2]s", m.Name, t.BatchID)
	}
	return s.CheckFree(m, set, at)
}

// Draft returns the task that a machine would have in the batch, and changes nothing. A task that is
// already waiting keeps its own settings. For a new one, the machine to store is returned too.
func (s *State) Draft(b CreateBatch, p BatchPlan, at time.Time) (*Task, *Machine, error) {
	m := s.machines[p.MachineID]
	if m == nil {
		return nil, nil, refuse(NotFound, "machine %.70s not found", p.MachineID)
	}
	if err := s.CheckRow(m, p, b.Settings, at); err != nil {
		return nil, nil, err
	}
	forNextBoot := b.NextBootLife > 0 && s.level >= LevelHistory
	if forNextBoot {
		if err := s.checkForNextBoot(m, s.TaskForRow(m, p)); err != nil {
			return nil, nil, err
		}
	}
	if m.IsOff() && s.NotInAdvance(m) != "" {
		b.Restart = false // it was shown as off and nothing is approved: leave it alone if it is running by now
	}
	if t := s.TaskForRow(m, p); t != nil {
		if t.Spec.Erase != b.Settings.Erase {
			return nil, nil, s.errBusy(m.Name, t)
		}
		t, err := s.takeOver(b, m, t)
		if err != nil {
			return nil, nil, err
		}
		t = s.Replanned(t)
		if b.Restart {
			t = s.WithRestart(t)
		}
		return t, nil, nil
	}
	spec, err := s.DraftSpec(b, p, m)
	if err != nil {
		return nil, nil, err
	}
	if b.OverSSH && spec.Profile != "" {
		return nil, nil, invalid("profile", "profile %s needs a network boot, so it cannot be installed over SSH; omit --ssh, or use an image", spec.Profile)
	}
	t := newTask(CreateTask{ID: p.TaskID, RegionID: cmp.Or(m.RegionID, b.RegionID), TargetMAC: m.TargetMAC(), Spec: spec, PhoneToken: p.PhoneToken, Restart: b.Restart}, at)
	t.OverSSH = b.OverSSH && s.level >= LevelPlans
	attached := s.attach(t, m)
	if forNextBoot {
		t.NextBootLife = b.NextBootLife
	}
	if (p.InAdvance || forNextBoot) && !t.Restart && s.level >= LevelDefaults {
		t = s.WithRestart(t)
		t.Restart = false
	}
	if s.Replaced(m, p) != nil {
		attached.startOver()
	}
	return t, attached, nil
}

// DraftSpec returns what Draft would have a new task of the machine install.
func (s *State) DraftSpec(b CreateBatch, p BatchPlan, m *Machine) (Spec, error) {
	spec, err := s.SpecFor(b, m)
	if err != nil {
		return Spec{}, err
	}
	if err := p.checkShown(m, spec); err != nil {
		return Spec{}, err
	}
	if p.Hostname != m.Name && !spec.OnlyErases() {
		spec.Hostname = p.Hostname
	}
	if s.level >= LevelObserved {
		spec.Overrides = b.Overrides[m.ID]
	}
	// This much can be said before the machine has reported.
	return spec, s.planner().Check(s.planInput(m, spec, s.images[spec.Image]))
}

// Replanned returns a copy of the task. If it is undecided, its plan follows the machine's record and
// the image as they are now.
func (s *State) Replanned(old *Task) *Task {
	t := old.clone()
	m := s.machines[t.MachineID]
	if m == nil || !t.Undecided() {
		return t
	}
	s.replan(t, m)
	if t.PlanHash == old.PlanHash {
		return t
	}
	t.FormerPlan = old.Plan
	if t.FirstApproval != nil {
		s.withdraw(&t.Consent)
	}
	return t
}

func (b CreateBatch) apply(s *State, c Command) (any, error) {
	b = b.settingsAtLevel(s.level)
	if err := b.check(s); err != nil {
		return nil, err
	}
	obsolete, err := s.obsoleteBatch()
	if err != nil {
		return nil, err
	}
	entries, err := b.entries(s, c)
	if err := cmp.Or(s.checkAnswered(c), err); err != nil {
		return nil, err
	}
	if err := s.approveEntries(entries, b.OverCap, c); err != nil {
		return nil, err
	}
	if obsolete != "" {
		delete(s.batches, obsolete)
		s.events = append(s.events, Event{Type: EventBatchDeleted, ID: obsolete})
	}
	batch := &Batch{ID: b.ID, Erase: b.Settings.Erase, By: c.Actor, CreatedAt: c.At, Steps: slices.Repeat([]Step{StepLeftOut}, len(entries))}
	if b.Roll != nil {
		batch.Roll = &Roll{RollPlan: *b.Roll, Turns: slices.Repeat([]Turn{{Stage: TurnWaiting}}, len(entries))}
		if s.level < LevelObserved {
			batch.Roll.UserDataTimeout = 0
			batch.Roll.IgnoreUserDataErrors = false
		}
	}
	var images []string
	for _, e := range entries {
		item := BatchItem{MachineID: e.MachineID, Name: e.MachineID}
		if m := s.machines[e.MachineID]; m != nil {
			item.Name = m.Name
		}
		if e.err == nil {
			item.TaskID, item.Name = e.task.ID, cmp.Or(e.task.Spec.Hostname, item.Name)
			images = append(images, e.task.Spec.ImageName())
		}
		batch.Items = append(batch.Items, item)
	}
	s.addLeftOut(batch, b.LeftOut)
	s.noteFormerInstalls(batch)
	slices.Sort(images)
	batch.Image = plain.Cut(strings.Join(slices.Compact(images), ", "))
	s.storeEntries(batch, entries, b.OverCap, c)
	return batch, nil
}

// addLeftOut lists machines in a new rollout that it counts, but does not install.
func (s *State) addLeftOut(b *Batch, ids []string) {
	if s.level < LevelDefaults || b.Roll == nil {
		return
	}
	for _, id := range ids {
		if m := s.machines[id]; m != nil && len(b.Items) < MaxBatch {
			b.Items = append(b.Items, BatchItem{MachineID: id, Name: m.Name, Reason: "left out in the review"})
			b.Steps = append(b.Steps, StepLeftOut)
			b.Roll.Turns = append(b.Roll.Turns, Turn{Stage: TurnWaiting})
		}
	}
}

func (b CreateBatch) check(s *State) error {
	switch {
	case s.level < LevelRacks:
		return errUpgrading()
	case b.ID == "" || s.batches[b.ID] != nil:
		return invalid("id", "a unique batch ID is required")
	}
	ids := map[string]bool{"": true}
	for _, p := range b.Plans {
		if ids[p.TaskID] || s.Task(p.TaskID) != nil {
			return invalid("id", "a unique task ID is required")
		}
		ids[p.TaskID] = true
	}
	if b.Roll != nil {
		if err := b.Roll.Check(b.Settings); err != nil {
			return err
		}
	}
	if s.level >= LevelHistory {
		if err := b.CheckNextBoot(); err != nil {
			return err
		}
	}
	return cmp.Or(CheckPlans(b.Plans, b.Confirm), b.Settings.Check())
}

// entries drafts the tasks and compares each with what was approved.
func (b CreateBatch) entries(s *State, c Command) ([]*batchEntry, error) {
	names, err := s.Namer("")
	if err != nil {
		return nil, err
	}
	var entries []*batchEntry
	added := 0
	for i, p := range b.Plans {
		p.Retries = p.Retries && b.Restart
		e := &batchEntry{BatchPlan: p, place: i}
		entries = append(entries, e)
		e.task, e.machine, e.err = s.Draft(b, p, c.At)
		if e.err == nil {
			e.err = CheckInstallerUse(e.task.Spec.Settings, c)
		}
		if e.err == nil && b.Roll != nil {
			e.err = s.CheckRolls(s.machines[p.MachineID], e.task)
		}
		if e.err == nil {
			e.err = s.checkEntry(e)
		}
		e.err = cmp.Or(s.CheckUse(s.machines[p.MachineID], c), e.err)
		if e.err != nil || e.machine == nil {
			continue
		}
		if !b.Settings.OnlyErases() {
			e.err = names.Take(e.machine, cmp.Or(p.Hostname, e.machine.Name))
		}
		if e.err == nil {
			added++
		}
	}
	if added == 0 {
		return entries, nil
	}
	if b.Reinstall {
		return entries, s.checkReinstall(entries, added)
	}
	_, err = s.CheckRoom(added, SpecOf(b.Settings))
	return entries, cmp.Or(err, s.checkSpec(SpecOf(b.Settings)))
}

// obsoleteBatch returns the id of the batch that has to make way for a new one, or "".
func (s *State) obsoleteBatch() (string, error) {
	if len(s.batches) < maxBatches {
		return "", nil
	}
	for _, b := range s.Batches() {
		if !b.FinishedAt.IsZero() {
			return b.ID, nil
		}
	}
	return "", refuse(Conflict, "the limit of %d unfinished batches has been reached; approve or cancel one first", maxBatches)
}
