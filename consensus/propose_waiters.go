package consensus

import (
	"sync"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// waiters are this node's pending proposals, by command id. The local state machine answers them,
// whichever node leads, so callers can read their own writes.
type waiters struct {
	mu sync.Mutex
	by map[string]chan outcome
}

// outcome is the answer of a rule.
type outcome struct {
	result any
	err    error
}

func (w *waiters) add(id string) chan outcome {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.by == nil {
		w.by = map[string]chan outcome{}
	}
	ch := make(chan outcome, 1)
	w.by[id] = ch
	return ch
}

func (w *waiters) drop(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.by, id)
}

// tell answers the waiter of a command and reports whether there was one.
func (w *waiters) tell(id string, o outcome) bool {
	w.mu.Lock()
	ch := w.by[id]
	delete(w.by, id)
	w.mu.Unlock()
	if ch != nil {
		ch <- o // buffered, and this is its only sender
	}
	return ch != nil
}

// restored answers those whose commands came in a snapshot: they were applied
// elsewhere and will not be applied here.
func (w *waiters) restored(s *fleet.State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, ch := range w.by {
		if result, err, done := s.Outcome(id); done {
			delete(w.by, id)
			ch <- outcome{result, err}
		}
	}
}
