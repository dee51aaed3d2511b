package fleet

import "time"

// Batch is a set of installs that were reviewed and approved together.
type Batch struct {
	ID         string    `json:"id"`
	CreatedAt  time.Time `json:"created_at"`
	FinishedAt time.Time `json:"finished_at,omitzero"`
}

type (
	// CreateBatch creates and approves the tasks of a batch. The result is a *Batch.
	CreateBatch struct{}

	// DecideBatch approves or cancels what is open in a batch. The result is a *Batch.
	DecideBatch struct{}
)

func (b CreateBatch) apply(s *State, c Command) (any, error) { return nil, nil }
func (b DecideBatch) apply(s *State, c Command) (any, error) { return nil, nil }

// followBatches updates the batches whose tasks a command has changed.
func (s *State) followBatches(c Command, events []Event) {}

// Batch by id, or nil.
func (s *State) Batch(id string) *Batch { return s.batches[id] }

// Batches, oldest first.
func (s *State) Batches() []*Batch { return sorted(s.batches) }
