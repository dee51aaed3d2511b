package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// Nodes advance a rollout with these commands. Each does nothing unless it is due, so it is safe to repeat.
type (
	// BeginRound gives the next machines their turn, or records what blocks them.
	BeginRound struct{ BatchID string }

	// NoteTurn records that the drain webhook has agreed or the new OS has responded. If Problem is set, it records
	// that this did not happen within the rollout's timeout.
	NoteTurn struct {
		BatchID string
		Place   int
		Stage   TurnStage
		Problem string `json:",omitempty"`
	}
)

// Rolls are the rolling batches that have yet to finish, oldest first.
func (s *State) Rolls() []*Batch {
	return slices.DeleteFunc(s.Batches(), func(b *Batch) bool { return b.Roll == nil || !b.FinishedAt.IsZero() })
}

// NextRound returns the places of the machines whose turn it is now. b may be nil.
func (s *State) NextRound(b *Batch, at time.Time) (places []int) {
	if b == nil || b.Roll == nil || b.Roll.Paused {
		return nil
	}
	places = s.nextGroup(b, at)
	for _, i := range places {
		if !s.tasks[b.Items[i].TaskID].mayGoDown(at) {
			return nil // nobody overtakes it
		}
	}
	if len(places) == 0 || len(s.blockers(b, at)) > 0 || s.awaitsPowerReadings(b, at) {
		return nil
	}
	if s.level >= LevelDefaults {
		places, _ = s.mayShutDown(b, places, at)
		return places
	}
	for _, other := range s.Rolls() {
		if s.level >= LevelOutages && other.ID != b.ID {
			places = s.withinLimitOf(other, b, places)
		}
	}
	return places
}

// withinLimitOf returns those places of b whose shutdown leaves at most AtATime machines of another rollout down.
// A second rollout takes only machines that are down, but they may recover before their turn. It is used only at
// LevelOutages.
func (s *State) withinLimitOf(other, b *Batch, places []int) (allowed []int) {
	room := other.Roll.AtATime
	serves := map[string]bool{}
	for i, item := range other.Items {
		switch {
		case other.Steps[i] == StepLeftOut || other.isSkipped(i):
		case other.Roll.isAt(i) || s.whyDown(s.machines[item.MachineID]) != "":
			room--
		default:
			serves[item.MachineID] = true
		}
	}
	for _, i := range places {
		if serves[b.Items[i].MachineID] {
			if room <= 0 {
				continue
			}
			room--
		}
		allowed = append(allowed, i)
	}
	return allowed
}

// awaitsPowerReadings reports whether a restore has left it open which members are off. Their BMCs are read at once.
func (s *State) awaitsPowerReadings(b *Batch, at time.Time) bool {
	return s.level >= LevelHosts && slices.ContainsFunc(b.Items, func(item BatchItem) bool {
		m := s.machines[item.MachineID]
		return m != nil && m.Power.CheckedAt.IsZero() && at.Before(m.Power.DoubtUntil)
	})
}

// nextGroup returns the members that are next, once the current group is done. Those that are already down go
// first, so that they count toward AtATime.
func (s *State) nextGroup(b *Batch, at time.Time) []int {
	var down, unready, running []int
	for i, item := range b.Items {
		switch {
		case b.Roll.isAt(i):
			return nil
		case !s.waitsForTurn(item):
		case s.level >= LevelHosts && s.whyDown(s.machines[item.MachineID]) != "":
			down = append(down, i)
		case s.machines[item.MachineID].mayLackService(), s.level >= LevelDefaults && s.gapAt(b, i, at).isDown:
			unready = append(unready, i)
		default:
			running = append(running, i)
		}
	}
	places := slices.Concat(down, unready, running)
	return places[:min(len(places), b.Roll.AtATime)]
}

func (s *State) waitsForTurn(item BatchItem) bool {
	t := s.tasks[item.TaskID]
	return t != nil && t.WaitsForTurn
}

// refreshRoll stores what RollIsOutdated has found, and reports whether there was anything.
func (s *State) refreshRoll(id string, c Command) bool {
	if !s.RollIsOutdated(s.batches[id], c.At) {
		return false
	}
	b := s.batches[id].clone()
	s.withdrawUnusable(b, c)
	s.putBatch(b, c)
	return true
}

// mayGoDown reports whether the task, which may be nil, has an approval that will outlast its machine's restart.
func (t *Task) mayGoDown(at time.Time) bool {
	return t != nil && t.Status == wire.StatusApproved && !t.Lapsed(at.Add(min(restartMargin, t.Approval.life()/2)))
}

func (r BeginRound) apply(s *State, c Command) (any, error) {
	if s.refreshRoll(r.BatchID, c) {
		return nil, nil // the leader has yet to check that the next group has its image
	}
	places := s.NextRound(s.batches[r.BatchID], c.At)
	if len(places) == 0 {
		return nil, nil
	}
	b := s.batches[r.BatchID].clone()
	for _, i := range places {
		b.Roll.Turns[i] = Turn{Stage: TurnDraining, Since: c.At}
		if b.Roll.Drain == "" {
			s.takeDown(b, i, c)
		}
	}
	s.putBatch(b, c)
	return nil, nil
}

func (s *State) takeDown(b *Batch, place int, c Command) {
	b.Roll.Turns[place] = Turn{Stage: TurnDown, Since: c.At}
	t := s.tasks[b.Items[place].TaskID].clone()
	t.WaitsForTurn, t.TurnAt = false, c.At
	t.log(c.At, "the rollout reached this machine")
	s.putTask(t, EventStatus)
}

// exceedsAtATime reports whether the step would shut down a rollout's member while AtATime others are down. A turn
// alone does not rule that out: a failed restart can be tried again hours later, by a retry or by new BMC settings.
// A rollout that has stopped or was paused since the turn began has no room for any running machine.
func (s *State) exceedsAtATime(m *Machine, step PowerStep) bool {
	r, t := m.Power.Request, s.tasks[m.TaskID]
	if s.level < LevelVerified || (step != PowerShutDown && step != PowerCut) {
		return false
	}
	if r.For == "" || r.Step != PowerCheck || !s.rolls(t) || !t.WantsBoot() {
		return false
	}
	before := *m
	before.Power.Request = nil
	own := s.batches[t.BatchID]
	if s.level >= LevelEvidence && own.Roll.isHalted() && !s.gapOf(&before, own, own.Roll.RollPlan, Turn{}, s.now).isDown {
		return true
	}
	if s.level >= LevelDefaults {
		return slices.ContainsFunc(s.Rolls(), func(b *Batch) bool { return len(s.withinLimit(b, []*Machine{&before}, s.now)) == 0 })
	}
	if s.whyDown(&before) != "" {
		return false
	}
	b, down := s.batches[t.BatchID], 0
	for i, item := range b.Items {
		if item.MachineID == m.ID || b.Steps[i] == StepLeftOut || b.isSkipped(i) {
			continue
		}
		if b.Roll.isAt(i) || s.whyUnavailable(b, i) != "" {
			down++
		}
	}
	return down >= b.Roll.AtATime
}

// postponeTurn leaves a copy of a member running. It keeps its approval, and waits for another turn.
func (s *State) postponeTurn(m *Machine, c Command) {
	t := s.tasks[m.TaskID].clone()
	if t.Status != wire.StatusApproved { // it cannot be approved before its restart, so it would never get a turn
		s.failPower(m, PowerProblem{Kind: ProblemRefused, Text: "it was left running, because too many machines of its rollout are down",
			Hint: "Bring those machines back up, then retry the task."}, false, c)
		return
	}
	m.Power.setRequest(nil)
	m.Power.Served = NeedKey{}
	t.WaitsForTurn = true
	why := "other machines of the rollout are down"
	if s.level >= LevelEvidence && s.batches[t.BatchID].Roll.isHalted() {
		why = "the rollout has stopped"
	}
	t.log(c.At, "left running until its next turn, because "+why)
	s.putTask(t, EventStatus)
}

// AwaitsAnswer reports whether the webhook or the new system is to be asked about the machine at that place.
func (s *State) AwaitsAnswer(b *Batch, place int, at time.Time) bool {
	turn := b.Roll.Turns[place]
	drains := turn.Stage == TurnDraining && !b.Roll.Paused && s.tasks[b.Items[place].TaskID].mayGoDown(at)
	if drains && s.awaitsPowerReadings(b, at) {
		return false
	}
	if drains && s.level >= LevelDefaults {
		_, limiter := s.mayShutDown(b, []int{place}, at)
		drains = limiter == nil
	}
	return !turn.Late && (drains || turn.Stage == TurnProbing)
}

func (n NoteTurn) apply(s *State, c Command) (any, error) {
	s.refreshRoll(n.BatchID, c) // a drain may have taken minutes
	b := s.batches[n.BatchID]
	if b == nil || b.Roll == nil || n.Place < 0 || n.Place >= len(b.Items) {
		return nil, nil
	}
	b = b.clone()
	turn := &b.Roll.Turns[n.Place]
	switch {
	case turn.Stage != n.Stage || !s.AwaitsAnswer(b, n.Place, c.At):
		return nil, nil
	case n.Problem != "" && c.At.Sub(turn.Since) < b.Roll.Patience:
		return nil, nil // it has been resumed since
	case n.Problem != "":
		turn.Late, turn.LastAnswer = true, plain.Cut(n.Problem)
	case turn.Stage == TurnDraining:
		s.takeDown(b, n.Place, c)
	default:
		s.noteReady(s.machines[b.Items[n.Place].MachineID])
		s.endTurn(b, n.Place, c)
	}
	s.putBatch(b, c)
	return nil, nil
}

// allowedAt is when an approved task could begin.
func (t *Task) allowedAt() time.Time {
	if t.TurnAt.After(t.Approval.At) {
		return t.TurnAt
	}
	return t.Approval.At
}
