package presence

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

const (
	outageCheckEvery = 3 * time.Second
	// readingTimeout limits how long a slow or busy BMC delays the report of its machine's outage.
	readingTimeout = time.Minute
)

// OutageWatcher decides, while its node leads, that the silence of an OS is an outage.
type OutageWatcher struct {
	Cluster interface {
		Leads() bool
		Now() time.Time
		View(func(*fleet.State))
		Propose(context.Context, fleet.Body) (any, error)
	}
	// ReadPower reads and records the power state of a machine with a BMC. It returns "" after an error.
	ReadPower func(context.Context, *fleet.Machine) string
	// Contact returns when a machine's agent was last heard from.
	Contact func(machineID string) time.Time
	// Witness and Asked are as in Watcher.
	Witness *Witness
	Asked   func(mac string, since time.Time) (firmware, system bool)

	readings map[string]chan string // the power states that are being read, by machine
	readers  sync.WaitGroup
}

// Run watches until ctx ends.
func (w *OutageWatcher) Run(ctx context.Context) error {
	defer w.readers.Wait()
	leadsSince := w.Cluster.Now()
	for plain.Sleep(ctx, outageCheckEvery) == nil {
		if !w.Cluster.Leads() {
			leadsSince, w.readings = w.Cluster.Now(), nil
			continue
		}
		// An OS or an agent may have answered while nothing could be recorded.
		isCurrent := w.Cluster.Now().Sub(leadsSince).Abs() > view.Silence
		silent, inAgent := w.list()
		w.report(ctx, w.confirm(ctx, silent, isCurrent))
		if isCurrent {
			w.endLostAgents(ctx, inAgent)
		}
	}
	return nil
}

// list returns the machines whose silence has no known cause, and the installed machines that are idle in the agent.
func (w *OutageWatcher) list() (silent, inAgent []*fleet.Machine) {
	now := w.Cluster.Now()
	w.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			switch {
			case !view.HasInstalledOS(m):
			case m.RunsAgent():
				if t := st.Task(m.TaskID); m.NextBoot == nil && (t == nil || !t.Open() || t.InAdvance) {
					inAgent = append(inAgent, m)
				}
			case !m.UnseenSince().IsZero() && !isExpectedSilence(m, st.Task(m.TaskID), now):
				silent = append(silent, m)
			}
		}
	})
	return silent, inAgent
}

// isExpectedSilence is given the machine's open or last task, or nil.
func isExpectedSilence(m *fleet.Machine, t *fleet.Task, now time.Time) bool {
	request := m.Power.Request
	runsUserData := fleet.UserDataResult(m.Installed) == fleet.UserDataRunning && !m.Installed.SilenceAccepted
	startsAgentOverSSH := t != nil && t.OverSSH && t.Status == wire.StatusApproved
	switch {
	case m.Monitoring.Down != "" || m.OutOfService != "":
		return true
	case request.Switches() && request.Step > fleet.PowerCheck: // it has timeouts of its own
		return true
	case view.IsBooting(m, now) && !loopsForTooLong(m, now):
		return true
	case runsUserData || startsAgentOverSSH:
		return fleet.IsRecent(m.UnseenSince(), now, view.BootTime)
	}
	// The final report of the user data may have overtaken a round of probes.
	return fleet.IsRecent(m.Installed.CameUp, now, misses*interval)
}

// loopsForTooLong keeps a server that restarts again and again from counting as booting forever.
func loopsForTooLong(m *fleet.Machine, now time.Time) bool {
	since := m.Monitoring.LoopingSince
	return !since.IsZero() && !fleet.IsRecent(since, now, view.BootTime)
}

// confirm returns the machines that are still silent. If no node may probe one, the state decides, once it is current.
func (w *OutageWatcher) confirm(ctx context.Context, silent []*fleet.Machine, isCurrent bool) []*fleet.Machine {
	var questions []question
	for _, m := range silent {
		if w.readings[m.ID] == nil {
			questions = append(questions, question{MachineID: m.ID})
		}
	}
	found := w.Witness.ask(ctx, questions)
	return slices.DeleteFunc(silent, func(m *fleet.Machine) bool {
		f, ok := found[m.ID]
		switch {
		case w.readings[m.ID] != nil: // it was confirmed before the reading began
			return false
		case !ok:
			return !isCurrent
		case f.Answered.IsValid() && isCurrent: // a server that is stuck in PXE answers too
			firmware, system := usedDHCP(w.Asked, m, w.Cluster.Now().Add(-2*interval))
			return system || !firmware
		}
		return !f.Probed || f.Answered.IsValid()
	})
}

// report reads each BMC first, because a shutdown is no outage.
func (w *OutageWatcher) report(ctx context.Context, silent []*fleet.Machine) {
	unfinished := map[string]chan string{}
	var outages []fleet.Presence
	for _, m := range silent {
		reading := w.readings[m.ID]
		if reading == nil {
			reading = w.startReading(ctx, m)
		}
		select {
		case state := <-reading:
			if state != fleet.PowerOff {
				outages = append(outages, fleet.Presence{MachineID: m.ID, TaskID: m.Installed.TaskID, Outage: true, BootedAt: m.Monitoring.BootedAt})
			}
		default:
			unfinished[m.ID] = reading
		}
	}
	w.readings = unfinished
	for some := range slices.Chunk(outages, 500) {
		_, _ = w.Cluster.Propose(ctx, fleet.NotePresence{Systems: some}) // the next check finds them again
	}
}

// startReading does not wait, so that one BMC cannot delay the outages of other machines.
func (w *OutageWatcher) startReading(ctx context.Context, m *fleet.Machine) chan string {
	state := make(chan string, 1)
	if !m.HasBMC() || m.Power.Problem.Is(fleet.ProblemUnreachable) { // after that, even a power-off is an outage
		close(state)
		return state
	}
	w.readers.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, readingTimeout)
		defer cancel()
		state <- w.ReadPower(ctx, m)
	})
	return state
}

// endLostAgents records that agents are gone without a word, as after a reset. No node would probe their machines
// otherwise. An agent with work to do is listed as lost instead.
func (w *OutageWatcher) endLostAgents(ctx context.Context, inAgent []*fleet.Machine) {
	now := w.Cluster.Now()
	for _, m := range inAgent {
		if !fleet.IsRecent(m.ReportedAt, now, view.Silence) && !fleet.IsRecent(w.Contact(m.ID), now, view.Silence) {
			_, _ = w.Cluster.Propose(ctx, fleet.LeaveAgent{SessionHash: m.SessionHash}) // the next check finds it again
		}
	}
}
