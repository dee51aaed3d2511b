// Package reconciler does the background work for pools and rollouts. It expires allocations, starts erasing returned
// machines, and starts each machine of a rollout in turn. All its state is in the replicated log, and the fleet's rules
// validate each of its commands, so a new leader can continue where the previous leader stopped.
package reconciler

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Cluster is what a Steward needs of the consensus node.
type Cluster interface {
	Leads() bool
	View(f func(*fleet.State))
	Propose(ctx context.Context, body fleet.Body) (any, error)
}

// Steward is one node's part.
type Steward struct {
	Cluster   Cluster
	Every     time.Duration // between two looks at the state
	NewTaskID func() string
	Now       func() time.Time // the cluster's time
	// Hold, if set, reports whether a task's machine has to keep running, so that its round cannot begin.
	Hold func(taskID string) bool
	// Drain and Probe return nil once a machine may be shut down, and once its new system answers.
	Drain func(context.Context, *fleet.Webhook, *fleet.Change) error
	Probe func(ctx context.Context, ready string, target Target) error
	// Silent, if set, probes installed machines, as presence.RolloutProber does.
	Silent func(context.Context, []*fleet.Machine) map[string]bool
	// Topology says which machines this node probes.
	Topology relay.Source
	Log      *slog.Logger

	asking sync.Map // the turns that a goroutine is at

	leadingSince time.Time // zero while this node does not lead

	probing    singleflight.Group
	provenAt   atomic.Pointer[time.Time] // when all members of rollouts were last probed
	wantsProof atomic.Bool
	reprobedAt time.Time // the silent ones

	checkedIndex uint64              // of the state at the last check of pools and rollouts
	skipped      int                 // checks since then
	outdated     []fleet.Body        // that record what blocks rollouts
	rounds       map[string][]string // the tasks of the next round at that check, by batch
}

// mostSkipped bounds how many checks are skipped while the state stays the same. Then only time can make something
// due, and a check reads every machine of every rollout.
const mostSkipped = 7

// skipsCheck reports whether this look at the state can do without a check of pools and rollouts.
func (s *Steward) skipsCheck() bool {
	var index uint64
	s.Cluster.View(func(st *fleet.State) { index = st.Index() })
	if index == s.checkedIndex && s.skipped < mostSkipped {
		s.skipped++
		return true
	}
	s.checkedIndex, s.skipped = index, 0
	return false
}

// Run works until ctx ends.
func (s *Steward) Run(ctx context.Context) error {
	var askers sync.WaitGroup
	defer askers.Wait()
	for plain.Sleep(ctx, s.Every) == nil {
		for _, q := range s.questions() {
			_, isBusy := s.asking.LoadOrStore(q.note, nil)
			if !isBusy {
				askers.Go(func() {
					defer s.asking.Delete(q.note)
					s.ask(ctx, q)
				})
			}
		}
		if !s.Cluster.Leads() {
			s.leadingSince = time.Time{}
			continue
		}
		if s.leadingSince.IsZero() {
			s.leadingSince = time.Now()
		}
		s.extendAfterOutage(ctx, s.Now())
		s.followProof(ctx)
		if !s.skipsCheck() {
			s.proposeAll(ctx, s.due(s.Now()))
		}
		s.beginRounds(ctx)
	}
	return nil
}

// beginRounds also probes for an outdated rollout, whose BeginRound starts a round if it is no longer outdated by then.
func (s *Steward) beginRounds(ctx context.Context) {
	outdated := s.outdated
	s.outdated = nil
	rounds := s.releasedRounds() // Hold can change at any time, and may release only briefly
	if len(outdated)+len(rounds) == 0 {
		return
	}
	hasProof := s.refreshProof(ctx)
	s.proposeAll(ctx, outdated)
	if hasProof {
		s.proposeAll(ctx, rounds)
	}
}

func (s *Steward) due(now time.Time) (commands []fleet.Body) {
	s.rounds = map[string][]string{}
	s.Cluster.View(func(st *fleet.State) {
		for _, p := range st.MachinePools() {
			for _, m := range st.Members(p) {
				if m.ExpiryIsDue(now) && !s.expiredInOutage(m.Allocation(), now) {
					commands = append(commands, fleet.ExpireAllocation{MachineID: m.ID})
				}
				if st.EraseIsDue(m) {
					commands = append(commands, fleet.EraseReturned{MachineID: m.ID, TaskID: s.NewTaskID()})
				}
			}
		}
		for _, b := range st.Rolls() {
			if st.RollIsOutdated(b, now) {
				s.outdated = append(s.outdated, fleet.BeginRound{BatchID: b.ID})
				continue
			}
			for _, place := range st.NextRound(b, now) {
				s.rounds[b.ID] = append(s.rounds[b.ID], b.Items[place].TaskID)
			}
		}
	})
	return commands
}

// releasedRounds begins the rounds of the last check that nothing holds back.
func (s *Steward) releasedRounds() (commands []fleet.Body) {
	for _, batch := range slices.Sorted(maps.Keys(s.rounds)) {
		if s.Hold == nil || !slices.ContainsFunc(s.rounds[batch], s.Hold) {
			commands = append(commands, fleet.BeginRound{BatchID: batch})
		}
	}
	return commands
}

func (s *Steward) proposeAll(ctx context.Context, commands []fleet.Body) {
	for _, body := range commands {
		if _, err := s.Cluster.Propose(ctx, body); err != nil {
			s.Log.Debug("failed to advance a pool or rollout; will retry", "which", body, "err", err)
			return
		}
	}
}
