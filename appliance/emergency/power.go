package emergency

import (
	"context"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// powerRun is a power request that is being carried out.
type powerRun struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// Power starts a power request. The outcome follows in the machine that Show has.
func (a *Access) Power(ctx context.Context, ask fleet.AskPower) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	m, err := a.machine(ask.MachineID)
	if err != nil {
		return err
	}
	if a.rescues[m.ID] != nil && (ask.Action == fleet.PowerOn || ask.Action == fleet.PowerCycle) {
		ask.Netboot = true
	}
	by := fleet.OriginOf(ctx)
	isNew, err := a.tryPower(by, m, ask)
	if err != nil || !isNew {
		return err
	}
	id, err := a.begin(by, m, fleet.OfflineAction{Kind: fleet.OfflinePower, Action: ask.Action, Hard: ask.Hard, Netboot: ask.Netboot})
	if err != nil {
		return err
	}
	return a.startPower(by, ask, func(r result) { a.journal.end(id, r) })
}

// tryPower makes all checks of a request. isNew is false if the running request covers it, as after a double click.
// a.mu is held.
func (a *Access) tryPower(by fleet.Origin, m *fleet.Machine, ask fleet.AskPower) (isNew bool, err error) {
	if a.ctx.Err() != nil {
		return false, consensus.ErrNotReady
	}
	if err := a.checkPower(m, ask); err != nil {
		return false, err
	}
	a.cfg.Node.View(func(s *fleet.State) { _, isNew, err = a.local.try(s, m.ID, a.command(by, ask)) })
	if err == nil && switches(ask) {
		err = a.checkOneAtATime(m)
	}
	return isNew, err
}

// command gives root an admin's role, which may power cycle a protected machine.
func (a *Access) command(by fleet.Origin, body fleet.Body) fleet.Command {
	return fleet.Command{At: a.cfg.Now(), Actor: by.Name, ActorRole: people.Admin, From: by.From, Body: body}
}

// startPower replaces the machine's request with one that is in the journal. ended is called once, with a.mu held.
// a.mu is held.
func (a *Access) startPower(by fleet.Origin, ask fleet.AskPower, ended func(result)) (err error) {
	var m *fleet.Machine
	var isNew bool
	a.cfg.Node.View(func(s *fleet.State) { m, isNew, err = a.local.apply(s, ask.MachineID, a.command(by, ask)) })
	if err != nil {
		ended(result{outcome: fleet.OfflineFailed, problem: err.Error()})
		return err
	}
	if !isNew {
		ended(result{outcome: fleet.OfflineCancelled, problem: "an identical request was already in progress"})
		return nil
	}
	ctx, cancel := context.WithCancel(a.ctx)
	earlier := a.runs[m.ID]
	run := &powerRun{cancel: cancel, done: make(chan struct{})}
	a.runs[m.ID] = run
	a.running.Go(func() {
		defer close(run.done)
		defer cancel()
		if earlier != nil {
			earlier.cancel()
			<-earlier.done
		}
		last := a.bmcs.CarryOut(ctx, m)

		a.mu.Lock()
		defer a.mu.Unlock()
		replaced := a.runs[m.ID] != run
		ended(resultOf(last.Power, replaced))
		if !replaced {
			delete(a.runs, m.ID)
			a.dropRequest(m.ID)
		}
	})
	return nil
}

// resultOf says how a request has ended, given the power as of its last step.
func resultOf(p fleet.Power, replaced bool) result {
	switch {
	case p.Request == nil && p.Problem != nil:
		return result{fleet.OfflineFailed, p.Problem.Text, p.State}
	case p.Request == nil, p.AwaitsNetboot():
		return result{outcome: fleet.OfflineDone, state: p.State}
	case replaced:
		return result{outcome: fleet.OfflineCancelled, problem: "superseded by a newer request while " + p.Request.Step.String()}
	}
	return result{outcome: fleet.OfflineUnknown}
}

// dropRequest clears a request that nothing works on any more, which would block the other machines.
func (a *Access) dropRequest(machineID string) {
	a.local.update(machineID, func(change *fleet.LocalChange) {
		if change.Power != nil && change.Power.Request != nil {
			change.Power = new(change.Power.WithoutRequest())
		}
	})
}

// localState is the cluster as the power steps see it: this node leads, and the log is the overlay.
type localState struct{ a *Access }

func (l localState) ID() string  { return l.a.cfg.Node.ID() }
func (l localState) Leads() bool { return true }

func (l localState) View(f func(*fleet.State)) {
	l.a.cfg.Node.View(func(s *fleet.State) { f(l.a.Show(s)) })
}

func (l localState) Propose(ctx context.Context, body fleet.Body) (any, error) {
	note, isNote := body.(fleet.NotePower)
	if !isNote {
		return nil, fmt.Errorf("%T without quorum: %w", body, errors.ErrUnsupported)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if note.Step == fleet.PowerShutDown || note.Step == fleet.PowerCut {
		if err := l.a.checkNotWritten(note.MachineID, true); err != nil {
			note.Problem = &fleet.PowerProblem{Kind: fleet.ProblemRefused, Text: err.Error()}
		}
	}
	var m *fleet.Machine
	var err error
	l.a.cfg.Node.View(func(s *fleet.State) {
		m, _, err = l.a.local.apply(s, note.MachineID, l.a.command(fleet.Origin{}, note))
	})
	return m, err
}
