package fleet

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A webhook's choice of events is a list of words: groups, types of changes, and kinds of audit records.
// The rules only store it. The node that sends reads it, so a group can change without a level.

const (
	// AllEvents is the choice of a webhook that is sent every change.
	AllEvents = "all"
	// DrainEvent does not report a change: a rollout sends it to ask for a machine to be drained. Only webhooks that
	// list it by name receive it.
	DrainEvent = "roll.drain"
	// MaxEventWords is how many words a choice may have.
	MaxEventWords = 64

	auditType   = "audit"
	auditPrefix = auditType + ":"
)

// EventGroup is one word for the events that people usually want together.
type EventGroup struct {
	Name   string   `json:"name"`
	Text   string   `json:"text"`
	Events []string `json:"events"`
}

// EventGroups lists the groups. They take the audit's record where there is one, because that comes
// once and has a sentence.
func EventGroups() []EventGroup {
	return []EventGroup{
		{"failures", "A task or a power action fails, or a problem with a machine or node appears or clears",
			[]string{"audit:task.failed", "task.interrupted", "audit:task.held", "audit:machine.held", "audit:power.failed",
				"audit:bmc.account_failed", "audit:machine.disk_lost", "audit:machine.storage_fault", "audit:machine.alarm",
				"audit:machine.disk_left", "audit:batch.stopped", "audit:allocation.not_freed", "audit:task.user_data_failed",
				ProblemRaisedEvent, ProblemClearedEvent}},
		{"finished", "An install or erase finishes (one request per machine)",
			[]string{"audit:task.installed", "audit:task.found_installed", "audit:task.erased", "audit:boot.came_up"}},
		{"batches", "A batch finishes (one request per batch)",
			[]string{"audit:batch.finished"}},
		{"waiting", "A task is waiting for approval or review",
			[]string{"task.pending_approval", "task.needs_review"}},
		{"inventory", "A machine is added, changed or removed, or reports its hardware",
			[]string{"machine.*"}},
		{"hardware", "A hardware component is added, removed or changed",
			[]string{"audit:machine.hardware_changed"}},
		{"pools", "A machine is allocated, returned or freed, or an allocation is extended or about to expire",
			[]string{"audit:allocation.*"}},
		{"security", "A user signs in, or users, tokens, the policy, machine protection or webhooks change",
			[]string{"audit:session.*", "audit:sign_in.*", "audit:user.*", "audit:token.*", "audit:policy.*", "audit:protection.*", "audit:webhook.*"}},
	}
}

// ChangeTypes lists the types that a Change can have.
func ChangeTypes() []string {
	types := slices.AppendSeq([]string{"task.came_up", "batch.finished", DrainEvent, ProblemRaisedEvent, ProblemClearedEvent}, maps.Values(changeTypes))
	for _, status := range []wire.Status{wire.StatusPending, wire.StatusReady, wire.StatusBooting, wire.StatusPendingApproval,
		wire.StatusNeedsReview, wire.StatusApproved, wire.StatusInstalling, wire.StatusCompleted, wire.StatusFailed,
		wire.StatusRejected, wire.StatusCancelled, wire.StatusInterrupted} {
		types = append(types, "task."+string(status))
	}
	slices.Sort(types)
	return types
}

// CheckEvents refuses a choice with a word that no change could match.
func CheckEvents(words []string) error {
	if len(words) == 0 || len(words) > MaxEventWords {
		return invalid("events", "specify 1 to %d events, or all", MaxEventWords)
	}
	if slices.Equal(words, []string{AllEvents}) {
		return nil
	}
	var possible []*Change
	for _, changeType := range ChangeTypes() {
		possible = append(possible, &Change{Type: changeType})
	}
	for _, kind := range audit.Kinds() {
		possible = append(possible, &Change{Type: auditType, Kind: kind})
	}
	for _, word := range words {
		if word == AllEvents {
			return invalid("events", "\"all\" cannot be combined with other events")
		}
		if !slices.ContainsFunc(possible, choiceOf([]string{word}).Wants) {
			return invalid("events", "unknown event %.70q; %s", word, adviceOnEvent(word))
		}
	}
	return nil
}

func adviceOnEvent(word string) string {
	if slices.Contains(audit.Kinds(), word) {
		return "for that kind of audit record, use " + auditPrefix + word
	}
	var names []string
	for _, group := range EventGroups() {
		names = append(names, group.Name)
	}
	return fmt.Sprintf("use %s, or an event listed by lpmos webhook events", strings.Join(names, ", "))
}

// EventChoice is a choice whose groups are written out. An empty one wants everything.
type EventChoice []string

// Choice says which changes the webhook is sent.
func (w *Webhook) Choice() EventChoice { return choiceOf(w.Events) }

func choiceOf(words []string) EventChoice {
	choice := slices.Clone(words)
	for _, group := range EventGroups() {
		if slices.Contains(words, group.Name) {
			choice = append(choice, group.Events...)
		}
	}
	return choice
}

// Wants reports whether the change is among those chosen.
func (choice EventChoice) Wants(c *Change) bool {
	for _, word := range choice {
		kind, ofAudit := strings.CutPrefix(word, auditPrefix)
		if ofAudit && c.Kind != "" && eventMatches(kind, c.Kind) {
			return true
		}
		if eventMatches(word, c.Type) {
			return true
		}
	}
	return len(choice) == 0
}

// eventMatches compares a name with a word, which is a name or SUBJECT.*.
func eventMatches(word, name string) bool {
	if strings.HasSuffix(word, ".*") {
		return strings.HasPrefix(name, strings.TrimSuffix(word, "*"))
	}
	return word == name
}

// ChooseEvents changes which changes a webhook is sent, and keeps its URL and key. Call CheckEvents first.
type ChooseEvents struct {
	Name   string
	Events []string
}

func (b ChooseEvents) apply(s *State, c Command) (any, error) {
	old := s.webhooks[b.Name]
	if old == nil {
		return nil, refuse(NotFound, "webhook %.70s not found", b.Name)
	}
	s.chooseEvents(c, *old, b.Events)
	return nil, nil
}

func (s *State) chooseEvents(c Command, w Webhook, events []string) {
	if slices.Contains(events, AllEvents) {
		events = nil
	}
	if slices.Equal(events, w.Events) {
		return
	}
	w.Events = events
	s.putWebhook(&w)
	s.record(c, audit.Record{}, audit.Fact{Kind: "webhook.events_chosen", Args: audit.Args{"webhook": w.Name, "events": events}})
}
