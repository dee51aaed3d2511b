package fleet

import "time"

// The types of the changes that report the list of problems.
const (
	ProblemRaisedEvent  = "problem.raised"
	ProblemClearedEvent = "problem.cleared"
)

// ProblemSummary is what a webhook is told about one kind of problem.
type ProblemSummary struct {
	Kind     string   `json:"kind"`
	Severity string   `json:"severity"`
	Title    string   `json:"title"`
	Count    int      `json:"count"`
	Names    []string `json:"names"` // of the first few
}

// ReportedProblem is what webhooks know about one kind of problem, so that a new leader repeats nothing. The rules only
// store it. Package appliance/webhook decides what it holds.
type ReportedProblem struct {
	Revision uint64         `json:"revision"`
	Summary  ProblemSummary `json:"summary"` // as last raised
	Keys     []string       `json:"keys"`    // of the affected items
	Cleared  bool           `json:"cleared,omitempty"`
	SentAt   time.Time      `json:"sent_at"`
	// Spread grows with each recent event that raised it, and Flaps each time that it returns.
	Spread int `json:"spread,omitempty"`
	Flaps  int `json:"flaps,omitempty"`
}

// ReportProblem replaces the record that has Problem.Revision. If there is a Text, it also queues an event.
type ReportProblem struct {
	Problem ReportedProblem // without SentAt
	Text    string          `json:",omitempty"`
}

// ReportedProblems returns the records of all kinds that webhooks were told about.
func ReportedProblems(s *State) []*ReportedProblem { return sorted(s.reportedProblems) }

func (b ReportProblem) apply(s *State, c Command) (any, error) {
	next := b.Problem
	var old ReportedProblem
	if stored := s.reportedProblems[next.Summary.Kind]; stored != nil {
		old = *stored
	}
	switch {
	case next.Summary.Kind == "":
		return nil, invalid("kind", "the problem has no kind")
	case len(s.webhooks) == 0:
		return nil, refuse(NotFound, "there are no webhooks")
	case next.Revision != old.Revision:
		return nil, refuse(Conflict, "problem %.70s has already been reported", next.Summary.Kind)
	}
	next.Revision++
	next.SentAt = old.SentAt
	if b.Text != "" {
		next.SentAt = c.At
		change := &Change{Seq: s.lastChange() + 1, Type: ProblemRaisedEvent, At: c.At, Text: b.Text, Problem: new(next.Summary)}
		if next.Cleared {
			change.Type = ProblemClearedEvent
			change.Problem.Count = 0
		}
		s.changes = append(s.changes, change) // queueChanges enforces the limit
	}
	s.reportedProblems[next.Summary.Kind] = &next
	return nil, nil
}
