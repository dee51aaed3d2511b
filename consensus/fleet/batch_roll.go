package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A rolling batch is approved as a whole, and carried out in rounds. A task that waits for its turn asks for no
// power, gets no grant, and leaves its machine to boot its own disk. Every turn is in the log, so any leader goes on.

// RollPlan is how a batch rolls, as its review has shown it.
type RollPlan struct {
	AtATime int `json:"at_a_time"`
	// Drain names a webhook that has to agree before each machine is shut down.
	Drain string `json:"drain,omitempty"`
	// Ready is a port or a URL that has to answer for each new system. The rules do not read it.
	Ready string `json:"ready,omitempty"`
	// Patience is how long each of those two may take, and Life is how long the approvals last.
	Patience time.Duration `json:"patience"`
	Life     time.Duration `json:"life"`
	// UserDataTimeout replaces firstBootWait, unless it is zero.
	UserDataTimeout time.Duration `json:"user_data_timeout,omitempty"`
	// IgnoreUserDataErrors continues after user data that has failed, or is still running at the timeout.
	IgnoreUserDataErrors bool `json:"ignore_user_data_errors,omitempty"`
}

// Roll is how far a rolling batch has come.
type Roll struct {
	RollPlan
	Turns []Turn `json:"turns"` // one for each item
	// Paused is set by a user or by a failure. No further machine is shut down until a user resumes the rollout.
	Paused bool `json:"paused,omitempty"`
	// Cancelled says that it shuts no more machines down, and only follows those that it has begun to write. It needs
	// LevelEvidence, and ends if one of its tasks is retried.
	Cancelled bool `json:"cancelled,omitempty"`
	// Stop is what blocks it. It is nil below LevelHosts.
	Stop *RollStop `json:"stop,omitempty"`
	// Awaited is a machine that holds up the next shutdown until it proves that it serves. It needs LevelDefaults.
	Awaited *RollStop `json:"awaited,omitempty"`
	// Unaccepted is a member on which the user data failed, and that has been reinstalled or skipped since. It keeps
	// the rollout paused. It is nil below LevelDefaults.
	Unaccepted *RollStop `json:"unaccepted,omitempty"`
	// FormerInstalls has, for each item, the task that had installed the machine when the rollout was created, or "".
	// It is nil for a rollout from below LevelHistory.
	FormerInstalls []string `json:"former_installs,omitempty"`
}

// Turn is one machine's progress in a rollout.
type Turn struct {
	Stage TurnStage `json:"stage"`
	Since time.Time `json:"since,omitzero"`
	// Late says that the webhook or the new system has not answered in time, and LastAnswer what came instead.
	Late       bool   `json:"late,omitempty"`
	LastAnswer string `json:"last_answer,omitempty"`
	// Skipped says that the rollout continues without the machine, even if it is down.
	Skipped bool `json:"skipped,omitempty"`
}

// TurnStage is how far a turn has come. Its values are stored.
type TurnStage string

// The stages, in order.
const (
	TurnWaiting  TurnStage = "waiting"
	TurnDraining TurnStage = "draining"
	TurnDown     TurnStage = "down"
	TurnProbing  TurnStage = "probing"
	TurnOver     TurnStage = "over"
)

func (t Turn) awaitsProbe() bool { return t.Stage == TurnProbing && !t.Late }

// Check refuses a plan that is out of bounds, or not for these settings.
func (p RollPlan) Check(set Settings) error {
	switch {
	case set.OnlyErases():
		return invalid("roll", "an erase cannot run as a rollout, because erased machines do not boot afterward")
	case p.AtATime < 1 || p.AtATime > MaxBatch:
		return invalid("roll.at_a_time", "a rollout must install 1 to %d machines at a time", MaxBatch)
	case p.Life < minApprovalLife || p.Life > MaxRollLife:
		return invalid("roll.within_seconds", "a rollout approval must be valid for between 5 minutes and 7 days")
	case p.Patience < time.Second || p.Patience > maxApprovalLife:
		return invalid("roll.patience_seconds", "the rollout timeout must be between 1 second and 24 hours")
	}
	return nil
}

// isAt reports whether the rollout currently has the machine at that index out of service. r may be nil.
func (r *Roll) isAt(place int) bool {
	return r != nil && r.Turns[place].Stage != TurnWaiting && r.Turns[place].Stage != TurnOver
}

// isHalted reports whether the rollout is paused, or something blocks it.
func (r *Roll) isHalted() bool { return r.Paused || r.Stop != nil }

// followRoll moves the turns on with their tasks, and records a stop. It reports whether a new system has
// yet to answer.
func (s *State) followRoll(b *Batch, c Command) (isProbing bool) {
	r := b.Roll
	if r == nil {
		return false
	}
	for i, step := range b.Steps {
		isRepaired := s.isRepaired(b, i)
		if isRepaired {
			step = StepUp
			b.Steps[i] = StepUp
			if s.level < LevelDefaults || BatchResult(b, i) != UserDataFailed {
				b.setResult(i, "") // that was the result of the replaced OS
			}
		}
		switch {
		case s.waitsForTurn(b.Items[i]) && r.Turns[i].Stage != TurnDraining && s.level >= LevelHosts:
			r.Turns[i] = Turn{Stage: TurnWaiting} // see needsNewTurn
		case r.Turns[i].Stage != TurnDown:
		case r.Ready != "" && (step == StepUp || step == StepSilent):
			r.Turns[i] = Turn{Stage: TurnProbing, Since: c.At}
		case isRepaired || b.passesFirstBoot(i):
			s.endTurn(b, i, c)
		}
		isGivenUp := r.Cancelled && r.Turns[i].Late
		isProbing = isProbing || (r.Turns[i].Stage == TurnProbing && !isGivenUp)
	}
	if r.Cancelled && s.hasRetries(b) {
		r.Cancelled = false
	}
	s.followStop(b, c)
	return isProbing
}

// hasRetries reports whether a task of a cancelled rollout is open again, and so may shut its machine down.
func (s *State) hasRetries(b *Batch) bool {
	return slices.ContainsFunc(b.Items, func(item BatchItem) bool {
		t := s.tasks[item.TaskID]
		return t != nil && t.Open() && !t.isWriting()
	})
}

func (s *State) endTurn(b *Batch, place int, c Command) {
	b.Roll.Turns[place] = Turn{Stage: TurnOver, Since: c.At}
	b.Steps[place] = StepUp // also if its system only answers, and does not report
	s.recordTurn(b, place, c, audit.Fact{Kind: "batch.machine_back"})
	if m := s.machines[b.Items[place].MachineID]; m != nil && hasLaterInstall(m, b, place) {
		s.keepUserDataFailure(b, place)
	}
}

func (s *State) recordTurn(b *Batch, place int, c Command, f audit.Fact) {
	item := b.Items[place]
	s.record(c, audit.Record{Batch: b.ID, Machine: item.MachineID}, f.With("machine", item.Name))
}

// CheckRolls rejects a machine that a rollout would shut down only to leave it waiting for a user.
func (s *State) CheckRolls(m *Machine, t *Task) error {
	if p := s.profiles[t.Spec.Profile]; p != nil && !s.InstallerReports(t) {
		return refuse(Precondition, "profile %s does not report when its OS is up, so it cannot be used in a rollout; "+
			"have the installed OS send a POST to {{up}}, or omit --at-a-time", p.Name)
	}
	if t.Undecided() {
		return nil
	}
	why := cmp.Or(s.NotInAdvance(m), "it must be rebooted, which requires --restart")
	return refuse(Precondition, "cannot approve machine %s in advance for the rollout: %s", m.Name, why)
}

// steerRoll carries out BatchPause, BatchResume or BatchSkip.
func (s *State) steerRoll(b *Batch, action string, c Command) (*Batch, error) {
	r := b.Roll
	if r == nil || r.Cancelled || !b.FinishedAt.IsZero() {
		return nil, refuse(Conflict, "batch %s is not an active rollout, so it cannot be paused or resumed", b.ID)
	}
	if action != BatchPause && r.Unaccepted != nil {
		return s.overrideUserDataFailure(b, action == BatchSkip, c)
	}
	if action != BatchPause {
		return s.resumeRoll(b, action == BatchSkip, c)
	}
	if !r.Paused {
		r.Paused = true
		s.record(c, audit.Record{Batch: b.ID}, audit.Fact{Kind: "batch.paused"})
		s.putBatch(b, c)
	}
	return b, nil
}

func (s *State) resumeRoll(b *Batch, skip bool, c Command) (*Batch, error) {
	r := b.Roll
	blockers := slices.DeleteFunc(s.blockers(b, c.At), func(stop RollStop) bool { return s.isRepaired(b, stop.Place) })
	if skip && !r.Paused && len(blockers) == 0 && r.Awaited != nil && r.Awaited.sameAs(s.awaited(b, c.At)) {
		blockers = []RollStop{*r.Awaited}
	}
	if !r.Paused && b.firstStop(blockers) == nil {
		switch {
		case s.level < LevelHosts:
		case len(blockers) > 0:
			return nil, refuse(Conflict, "batch %s needs a second approver: %s", b.ID, s.FixCommands(b, &blockers[0])[0])
		case skip:
			return nil, refuse(Conflict, "batch %s is running and has no failed machines to skip", b.ID)
		}
		return b, nil
	}
	var skipped []string
	if skip {
		isShown := func(stop RollStop) bool { return stop.Place == r.Stop.Place }
		if r.Stop != nil && len(blockers) > 0 && !slices.ContainsFunc(blockers, isShown) {
			return nil, refuse(Precondition, "the rollout is now stopped at %s instead of %s, so nothing was skipped; "+
				"see lpmos batch show %s", blockers[0].Machine, r.Stop.Machine, b.ID)
		}
		// A repair is no failure. Skipping it unseen would let both tasks take a machine down.
		isOtherRepair := func(stop RollStop) bool {
			if r.Stop == nil || isShown(stop) {
				return false
			}
			isRepair := s.level >= LevelDefaults && stop.Cause == StopOtherTask
			return isRepair || s.hasOtherTask(b, stop.Place) || s.isTakenOver(b, stop.Place)
		}
		skipped = s.skipMembers(b, slices.DeleteFunc(blockers, isOtherRepair), c)
	}
	for i, turn := range r.Turns {
		if r.isAt(i) {
			r.Turns[i] = Turn{Stage: turn.Stage, Since: c.At} // a late webhook or service gets its time again
		}
	}
	blockers = s.blockers(b, c.At)
	if s.level >= LevelEvidence && b.firstStop(blockers) == nil {
		blockers = nil // it goes on waiting for its second approver
	}
	for _, stop := range blockers {
		if !skip && !s.isRepaired(b, stop.Place) {
			return nil, refuse(Conflict, "the rollout is stopped at %s: %s; %s", stop.Machine, stop.Reason(), s.RollAdvice(b, &stop))
		}
	}
	r.Paused = r.Unaccepted != nil
	s.record(c, audit.Record{Batch: b.ID}, audit.Fact{Kind: "batch.resumed", Args: audit.Args{"skipped": skipped}})
	s.putBatch(b, c)
	return b, nil
}

// skipMembers cancels what is left of their tasks, so that none of them runs beside a later group.
func (s *State) skipMembers(b *Batch, blockers []RollStop, c Command) (names []string) {
	for _, stop := range blockers {
		i := stop.Place
		if old := s.tasks[b.Items[i].TaskID]; old != nil && old.Open() {
			t := old.clone()
			s.cancel(t, plain.Who(c.Actor), c)
			b.follow(t, c.At, s.level)
		}
		b.Roll.Turns[i].Stage = TurnOver
		b.Roll.Turns[i].Skipped = s.level >= LevelHosts
		names = append(names, b.Items[i].Name)
		if shown := b.Roll.Stop; shown == nil || shown.Cause != StopUserDataFailed {
			s.keepUserDataFailure(b, i)
		}
	}
	return names
}
