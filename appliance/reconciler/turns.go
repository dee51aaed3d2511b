package reconciler

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// askAgain is the pause after a webhook or a new system has not said yes.
const askAgain = 5 * time.Second

// question is what a roll waits to hear about one machine.
type question struct {
	note     fleet.NoteTurn
	deadline time.Time
	put      func(context.Context) error
}

// questions returns those for this node. Only the leader drains, but all nodes probe, since the leader may stand
// on another network than the machine.
func (s *Steward) questions() (all []question) {
	leads := s.Cluster.Leads()
	s.Cluster.View(func(st *fleet.State) {
		for _, b := range st.Rolls() {
			for i, turn := range b.Roll.Turns {
				if st.AwaitsAnswer(b, i, s.Now()) && (leads || turn.Stage == fleet.TurnProbing) {
					all = append(all, s.questionAbout(st, b, i))
				}
			}
		}
	})
	return all
}

func (s *Steward) questionAbout(st *fleet.State, b *fleet.Batch, place int) question {
	item, turn := b.Items[place], b.Roll.Turns[place]
	m, t, hook := st.Machine(item.MachineID), st.Task(item.TaskID), st.Webhook(b.Roll.Drain)
	put := func(ctx context.Context) error {
		switch {
		case m == nil || t == nil:
			return errors.New("the machine or its task has been deleted")
		case turn.Stage == fleet.TurnProbing:
			return s.Probe(ctx, b.Roll.Ready, Target{Name: m.Name, Address: addressOf(m, t)})
		case hook == nil:
			return errors.New("it has been deleted")
		}
		return s.Drain(ctx, hook, &fleet.Change{Type: fleet.DrainEvent, At: turn.Since, By: b.By, Name: m.Name, MachineID: m.ID, TaskID: t.ID, BatchID: b.ID})
	}
	return question{fleet.NoteTurn{BatchID: b.ID, Place: place, Stage: turn.Stage}, turn.Since.Add(b.Roll.Patience), put}
}

// addressOf is where the new system has reported from or, if it does not report, where it should be.
func addressOf(m *fleet.Machine, t *fleet.Task) string {
	if t.CameUp != nil && t.CameUp.IP != "" {
		return t.CameUp.IP
	}
	return cmp.Or(m.IP(), m.AgentIP)
}

func (s *Steward) ask(ctx context.Context, q question) {
	err := q.put(ctx)
	if err != nil && (s.Now().Before(q.deadline) || !s.Cluster.Leads()) {
		_ = plain.Sleep(ctx, askAgain)
		return
	}
	if err != nil {
		q.note.Problem = err.Error()
	}
	s.proposeAll(ctx, []fleet.Body{q.note})
}
