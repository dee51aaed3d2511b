package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// From LevelDefaults, rollouts have one rule: a member is shut down only if, counting it, at most AtATime of the selected
// machines lack proof that they serve. A member that is already down may always take its turn.

// proofGap says why a machine lacks proof that it serves. It is zero if the machine has proof.
type proofGap struct {
	cause  StopCause
	isDown bool // a shutdown would interrupt no service
	mayEnd bool // by itself and soon, so a rollout waits instead of stopping
}

// LacksProof reports whether a rollout with that plan would count the machine toward its limit.
func (s *State) LacksProof(m *Machine, plan RollPlan, at time.Time) bool {
	return s.gapOf(m, nil, plan, Turn{}, at).cause != ""
}

// IsDown reports whether a rollout with that plan could take the machine whatever the others do.
func (s *State) IsDown(m *Machine, plan RollPlan, at time.Time) bool {
	return s.gapOf(m, nil, plan, Turn{}, at).isDown
}

// gapOf is given the machine, the rollout that asks, either of which may be nil, and the machine's turn in it.
func (s *State) gapOf(m *Machine, asking *Batch, plan RollPlan, turn Turn, at time.Time) proofGap {
	if m == nil {
		return proofGap{}
	}
	gap := s.bootGap(m, at)
	if gap.cause == "" {
		gap = firstBootGap(m, plan, turn, at)
	}
	if gap.cause == "" && asking != nil { // only the members of a rollout are probed again
		gap = probeGap(m, asking, at)
	}
	t := s.tasks[m.TaskID]
	if t == nil {
		return gap
	}
	// A task may shut its machine down at any time, and ends with a boot.
	b := s.batches[t.BatchID]
	if asking != nil && asking.ID == t.BatchID {
		b = asking // which may not be stored yet
	}
	isAdvancing := t.underWay() && !t.WaitsForTurn && !t.NotStarted && at.Sub(t.UpdatedAt) < stalledAfter
	switch {
	case b != nil && b.FinishedAt.IsZero() && b.Roll.isAt(t.BatchPlace):
		return proofGap{cause: StopOtherTask, isDown: gap.isDown, mayEnd: b.Roll.Stop == nil}
	case isAdvancing && (gap.cause == StopNoOS || t.OverSSH):
		return proofGap{cause: StopOtherTask, isDown: gap.isDown, mayEnd: true}
	}
	return gap
}

// bootGap says why the OS is not known to have run since the machine's last known boot.
func (s *State) bootGap(m *Machine, at time.Time) proofGap {
	r, w, down := m.Power.Request, m.Monitoring, s.whyDown(m)
	isOSExpected := down == "" || down == StopUnreachable
	isBootOpen := !w.BootedAt.IsZero() && !hasReportedSinceBoot(m)
	switch {
	case r.Switches() && r.starts():
		isDown := !isOSExpected && (m.IsOff() || r.Step > PowerCheck) && !s.mayHaveKeptRunning(m)
		return proofGap{cause: StopBooting, isDown: isDown, mayEnd: true}
	case !isOSExpected:
		return proofGap{cause: down, isDown: !s.mayHaveKeptRunning(m)}
	case at.Before(w.MayStopUntil):
		return proofGap{cause: StopShuttingDown, mayEnd: true}
	case w.InProfile:
		return proofGap{cause: StopRescue, isDown: true}
	case isBootOpen && at.Sub(w.BootedAt) < BootTime:
		return proofGap{cause: StopBooting, mayEnd: true}
	case down != "", isBootOpen && IsProbed(m):
		return proofGap{cause: StopUnreachable, isDown: true}
	case w.Down != "": // it was off, and its BMC has not answered since
		return proofGap{cause: StopOff, isDown: true}
	}
	return proofGap{}
}

// probeGap has a time limit of its own, because the regular probes may never report the machine: they trust no silence
// on a pinged network after a restart, and none are sent while its site's node is down.
func probeGap(m *Machine, b *Batch, at time.Time) proofGap {
	since := m.Monitoring.UnansweredSince
	if since.IsZero() {
		return proofGap{}
	}
	isNewRollout := at.Sub(b.CreatedAt) < BootTime // the silence may be left from an earlier one
	return proofGap{cause: StopUnreachable, mayEnd: at.Sub(since) < BootTime || isNewRollout}
}

// mayHaveKeptRunning reports whether the only sign that the machine is down is a shutdown that nobody has seen happen.
func (s *State) mayHaveKeptRunning(m *Machine) bool {
	if s.level < LevelHistory || m.Power.Shutdown != ShutdownSent {
		return false
	}
	without := *m
	without.Power.Shutdown = NoShutdown
	return s.whyDown(&without) == ""
}

// firstBootGap says why the OS that LPMOS has installed, if any, has not finished its first boot.
func firstBootGap(m *Machine, plan RollPlan, turn Turn, at time.Time) proofGap {
	in := m.Installed
	if in == nil {
		return proofGap{}
	}
	hasPassedTurn := turn.Stage == TurnOver && !turn.Since.Before(in.At)
	isInTime := at.Sub(in.At) < max(firstBootWait, plan.UserDataTimeout)
	isRunning := UserDataResult(in) == UserDataRunning && !in.SilenceAccepted
	ignoresRunning := plan.IgnoreUserDataErrors && (hasPassedTurn || !isInTime)
	switch {
	case hasPassedTurn && plan.Ready != "":
		return proofGap{}
	case HasUserDataFailure(in) && !plan.IgnoreUserDataErrors:
		return proofGap{cause: StopUserDataFailed, isDown: true}
	case isRunning && !ignoresRunning:
		return proofGap{cause: StopUserDataRunning, isDown: true, mayEnd: isInTime}
	case !in.hasStarted() && osCanAnswer(m):
		return proofGap{cause: StopSilent, isDown: !isInTime, mayEnd: isInTime}
	}
	return proofGap{}
}

// IsProbed reports whether a node is known to probe the machine's OS.
func IsProbed(m *Machine) bool {
	return m.Installed != nil && m.Installed.hasStarted() && osCanAnswer(m)
}

// CountsIfLeftOut reports whether a rollout counts on a selected machine, which may be nil, that it does not install.
func CountsIfLeftOut(m *Machine) bool {
	switch {
	case m == nil || m.OutOfService != "" || m.Erased != nil:
		return false
	case m.Installed != nil || m.WrittenBy != "" || m.IsAdopted() || m.EveryBoot != nil:
		return true
	}
	return m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return d.Contents.OS != "" })
}

// counts reports whether the rollout's limit includes the machine at that place.
func (s *State) counts(b *Batch, place int) bool {
	if b.isSkipped(place) {
		return false
	}
	return b.Steps[place] != StepLeftOut || CountsIfLeftOut(s.machines[b.Items[place].MachineID])
}

// MembersToProbe returns the installed machines that unfinished rollouts count on, and those that a rollout would take
// whatever the others do, only because they have been silent.
func (s *State) MembersToProbe(at time.Time) (countedOn, takenForDown []*Machine) {
	seen := map[string]bool{}
	for _, b := range s.Rolls() {
		for i, item := range b.Items {
			m := s.machines[item.MachineID]
			if m == nil || m.Installed == nil || seen[m.ID] || !s.counts(b, i) {
				continue
			}
			switch {
			case s.isTakenForDown(m, item, at):
				seen[m.ID] = true
				takenForDown = append(takenForDown, m)
			case !b.Roll.isAt(i) && s.whyDown(m) == "":
				seen[m.ID] = true
				countedOn = append(countedOn, m)
			}
		}
	}
	return countedOn, takenForDown
}

// isTakenForDown reports whether a member has yet to be shut down, and counts as down only because it has been silent.
func (s *State) isTakenForDown(m *Machine, item BatchItem, at time.Time) bool {
	t, before := s.tasks[item.TaskID], *m
	if r := m.Power.Request; r != nil && r.Step == PowerCheck {
		before.Power.Request = nil
	}
	isAhead := t != nil && (t.WaitsForTurn || t.WantsBoot())
	return isAhead && s.bootGap(&before, at).cause == StopUnreachable
}

// IsUnanswered reports whether the machine's OS did not answer the last probe for a rollout.
func IsUnanswered(m *Machine) bool { return !m.Monitoring.UnansweredSince.IsZero() }

func (s *State) noteUnanswered(p Presence) {
	old := s.machines[p.MachineID]
	if old == nil || installedTask(old) != p.TaskID || IsUnanswered(old) == *p.Unanswered {
		return
	}
	m := *old
	m.Monitoring.UnansweredSince = time.Time{}
	if *p.Unanswered {
		m.Monitoring.UnansweredSince = s.now
	}
	s.putMachine(&m, EventMachine)
}

func (s *State) gapAt(b *Batch, place int, at time.Time) proofGap {
	return s.gapOf(s.machines[b.Items[place].MachineID], b, b.Roll.RollPlan, b.Roll.Turns[place], at)
}

// withinLimit returns those of the machines that may be shut down together under the rollout's limit.
func (s *State) withinLimit(b *Batch, machines []*Machine, at time.Time) (allowed []*Machine) {
	places, unproven := map[string]int{}, map[string]bool{}
	for i, item := range b.Items {
		if !s.counts(b, i) {
			continue
		}
		places[item.MachineID] = i
		if b.Roll.isAt(i) || s.gapAt(b, i, at).cause != "" {
			unproven[item.MachineID] = true
		}
	}
	for _, m := range machines {
		place, isCounted := places[m.ID]
		count := len(unproven)
		if !unproven[m.ID] {
			count++
		}
		switch {
		case !isCounted || s.gapOf(m, b, b.Roll.RollPlan, b.Roll.Turns[place], at).isDown:
			allowed = append(allowed, m)
		case count <= b.Roll.AtATime:
			allowed = append(allowed, m)
			unproven[m.ID] = true
		}
	}
	return allowed
}

// mayShutDown applies the limit of every unfinished rollout to some members of b. If it allows none of them, limiter
// is the rollout that holds them back.
func (s *State) mayShutDown(b *Batch, places []int, at time.Time) (allowed []int, limiter *Batch) {
	var machines []*Machine
	for _, i := range places {
		if m := s.machines[b.Items[i].MachineID]; m != nil {
			machines = append(machines, m)
		}
	}
	if len(machines) == 0 {
		return places, nil
	}
	others := slices.DeleteFunc(s.Rolls(), func(other *Batch) bool { return other.ID == b.ID })
	for _, rollout := range slices.Insert(others, 0, b) {
		machines = s.withinLimit(rollout, machines, at)
		if len(machines) == 0 {
			return nil, rollout
		}
	}
	isHeldBack := func(i int) bool { return !slices.Contains(machines, s.machines[b.Items[i].MachineID]) }
	return slices.DeleteFunc(slices.Clone(places), isHeldBack), nil
}

// missingProof lists the machines outside their turn that stop the rollout, and those that it only waits for.
func (s *State) missingProof(b *Batch, at time.Time) (stops, waits []RollStop) {
	if s.level < LevelDefaults || !slices.ContainsFunc(b.Items, s.waitsForTurn) {
		return nil, nil
	}
	next := s.nextGroup(b, at)
	for i, turn := range b.Roll.Turns {
		if turn.Stage == TurnDraining {
			next = append(next, i)
		}
	}
	_, limiter := s.mayShutDown(b, next, at)
	var lasting []RollStop
	for i, item := range b.Items {
		gap := s.gapAt(b, i, at)
		hadItsTurn := b.Steps[i] != StepLeftOut && !s.waitsForTurn(item)
		switch {
		case gap.cause == "" || b.Roll.isAt(i) || !s.counts(b, i):
		case hadItsTurn && !gap.mayEnd: // the rollout may have broken it, so this stops it whatever room is left
			stops = append(stops, s.stopAt(b, i, gap.cause, ""))
		case limiter == b && gap.mayEnd:
			waits = append(waits, s.stopAt(b, i, gap.cause, ""))
		case limiter == b:
			lasting = append(lasting, s.stopAt(b, i, gap.cause, ""))
		}
	}
	if limiter != nil && limiter != b {
		held := s.stopAt(b, next[0], StopOtherRollout, limiter.ID)
		if limiter.Roll.isHalted() && !limiter.Roll.Cancelled {
			return append(stops, held), nil
		}
		return stops, []RollStop{held}
	}
	if len(waits) == 0 {
		stops = append(stops, lasting...)
	}
	return stops, waits
}

// awaited returns the first machine whose proof the rollout waits for, or nil.
func (s *State) awaited(b *Batch, at time.Time) *RollStop {
	_, waits := s.missingProof(b, at)
	if len(waits) == 0 {
		return nil
	}
	return &waits[0]
}

// followProof notes in m, which is about to replace old, when an answer to a probe does not show that it serves.
func (s *State) followProof(old, m *Machine) {
	if s.level < LevelDefaults || old == nil {
		return
	}
	w, r := &m.Monitoring, m.Power.Request
	hasReported := m.ReportedAt.After(old.ReportedAt) || (s.level >= LevelHistory && !m.ReportedAt.Equal(old.ReportedAt))
	switch {
	case m.LastBoot != nil && (old.LastBoot == nil || old.LastBoot.ID != m.LastBoot.ID):
		w.InProfile = !m.LastBoot.Erases
	case m.IsOff() || hasReported:
		w.InProfile, w.MayStopUntil = false, time.Time{}
	case old.Power.Request.isStopping() && (r == nil || r.Step == PowerCheck):
		w.MayStopUntil = s.now.Add(2*s.PowerPolicy().SoftOff + BootTime) // a poll has to find it off, too
	}
}

// noteReady takes a passed readiness check as the answer that ends the boot of the machine, which may be nil.
func (s *State) noteReady(old *Machine) {
	if s.level < LevelDefaults || old == nil || old.Monitoring.BootedAt.IsZero() {
		return
	}
	m := *old
	m.Monitoring.BootedAt = time.Time{}
	s.putMachine(&m, EventMachine)
}
