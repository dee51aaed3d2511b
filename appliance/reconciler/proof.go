package reconciler

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// The state learns of a silent machine only after more than a minute, and not at all while the nodes are stopped. So
// the leader probes the members itself before any shutdown, and records the result for the rules of the limit.

// proofLife is how long after the probes a restart may begin.
const proofLife = 10 * time.Second

// refreshProof probes the members of all rollouts. No machine may be shut down unless it returns true.
func (s *Steward) refreshProof(ctx context.Context) bool {
	_, err, _ := s.probing.Do("", func() (any, error) { return nil, s.probe(ctx, false) })
	if err != nil {
		s.Log.Debug("a rollout waits for proof that its machines are up", "err", err)
		return false
	}
	s.provenAt.Store(new(time.Now()))
	return true
}

// followProof probes all members if a restart waits for that, and otherwise the silent ones until they answer.
func (s *Steward) followProof(ctx context.Context) {
	if s.wantsProof.Swap(false) {
		s.refreshProof(ctx)
		return
	}
	if time.Since(s.reprobedAt) >= askAgain {
		_ = s.probe(ctx, true) // it is repeated soon
		s.reprobedAt = time.Now()
	}
}

func (s *Steward) probe(ctx context.Context, onlySilent bool) error {
	var members, takenForDown []*fleet.Machine
	s.Cluster.View(func(st *fleet.State) { members, takenForDown = st.MembersToProbe(s.Now()) })
	if onlySilent {
		members = slices.DeleteFunc(members, func(m *fleet.Machine) bool { return !fleet.IsUnanswered(m) })
		takenForDown = nil
	}
	if s.Silent == nil || len(members)+len(takenForDown) == 0 {
		return nil
	}
	silent := s.Silent(ctx, slices.Concat(members, takenForDown))
	for _, m := range takenForDown {
		if isSilent, isProbed := silent[m.ID]; isProbed && !isSilent {
			return fmt.Errorf("%s answers again, which the next round of regular probes will record", m.Name)
		}
	}
	var changes []fleet.Presence
	for _, m := range members {
		if silent[m.ID] != fleet.IsUnanswered(m) {
			changes = append(changes, fleet.Presence{MachineID: m.ID, TaskID: m.Installed.TaskID, Unanswered: new(silent[m.ID])})
		}
	}
	for some := range slices.Chunk(changes, 500) {
		if _, err := s.Cluster.Propose(ctx, fleet.NotePresence{Systems: some}); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// HoldsPower reports whether the machine's restart for a rollout has to wait for new probes, and asks for them. Its
// round may have begun long ago, as before a retry or under another leader. It must not be called inside View.
func (s *Steward) HoldsPower(m *fleet.Machine) (holds bool) {
	r, provenAt := m.Power.Request, s.provenAt.Load()
	isFresh := provenAt != nil && time.Since(*provenAt) < proofLife
	if isFresh || r == nil || r.For == "" || r.Step != fleet.PowerCheck {
		return false
	}
	s.Cluster.View(func(st *fleet.State) {
		if t := st.Task(m.TaskID); t != nil {
			b := st.Batch(t.BatchID)
			holds = b != nil && b.Roll != nil
		}
	})
	if holds {
		s.wantsProof.Store(true)
	}
	return holds
}
