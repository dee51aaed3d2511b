package fleet

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Changes wait in the state until every webhook has received them, so a new leader continues where
// the old one stopped.

// Webhook is a URL that is sent changes.
type Webhook struct {
	Name   string `json:"name"`
	Host   string `json:"host"`   // of the URL, to show
	Sealed []byte `json:"sealed"` // the URL, which often holds a token, and the signing key
	// Events are the words of its choice. Without any it is sent every change.
	Events []string `json:"events,omitempty"`

	Delivered uint64 `json:"delivered"`        // it needs no change up to this Seq
	Missed    uint64 `json:"missed,omitempty"` // changes that were dropped before it took them, or that it rejected
	Problem   string `json:"problem,omitempty"`
}

// Change is what a webhook is told about one event. It holds no secret.
type Change struct {
	Seq       uint64    `json:"seq"`
	Type      string    `json:"type"`
	At        time.Time `json:"at"`
	By        string    `json:"by,omitempty"`
	Name      string    `json:"name,omitempty"` // of the machine, image, preset, profile or node
	MachineID string    `json:"machine_id,omitempty"`
	TaskID    string    `json:"task_id,omitempty"`
	BatchID   string    `json:"batch_id,omitempty"`
	// Erase is the method of a task or batch that installs nothing.
	Erase wire.EraseMethod `json:"erase,omitempty"`

	Problem *ProblemSummary `json:"problem,omitempty"`

	// Of an audit record. A problem has a Text too.
	Text string          `json:"text,omitempty"`
	Kind string          `json:"kind,omitempty"`
	Args json.RawMessage `json:"args,omitempty"`
}

type (
	// PutWebhook adds a webhook, or changes its URL and key without losing its place.
	PutWebhook struct {
		Name, Host string
		Sealed     []byte
		Events     []string `json:",omitempty"` // as in ChooseEvents; none keeps the choice
	}

	// DeleteWebhook deletes a webhook.
	DeleteWebhook struct{ Name string }

	// NoteDelivery records how far a webhook has come, and why it gets no further.
	NoteDelivery struct {
		Name      string
		Delivered uint64
		Problem   string `json:",omitempty"`
		Skipped   uint64 `json:",omitempty"` // how many of the changes up to Delivered the receiver has rejected
	}
)

// Webhook by name, or nil.
func (s *State) Webhook(name string) *Webhook { return s.webhooks[name] }

// Webhooks sorted by name.
func (s *State) Webhooks() []*Webhook { return sorted(s.webhooks) }

// ChangesAfter returns the waiting changes after a Seq, oldest first.
func (s *State) ChangesAfter(seq uint64) []*Change {
	i, _ := slices.BinarySearchFunc(s.changes, seq+1, func(c *Change, seq uint64) int { return cmp.Compare(c.Seq, seq) })
	return slices.Clip(s.changes[i:])
}

func (s *State) lastChange() uint64 {
	if len(s.changes) == 0 {
		return 0
	}
	return s.changes[len(s.changes)-1].Seq
}

func (b PutWebhook) apply(s *State, c Command) (any, error) {
	w := Webhook{Name: b.Name, Host: b.Host, Sealed: b.Sealed, Delivered: s.lastChange()}
	switch old := s.webhooks[b.Name]; {
	case !plain.ValidName(b.Name):
		return nil, invalid("name", "invalid webhook name %.70q: use lowercase letters, digits, dots and dashes", b.Name)
	case old != nil:
		w.Delivered, w.Missed, w.Events = old.Delivered, old.Missed, old.Events
	case len(s.webhooks) >= maxWebhooks:
		return nil, refuse(Conflict, "the limit of %d webhooks has been reached; delete one first", maxWebhooks)
	}
	s.putWebhook(&w)
	s.record(c, audit.Record{}, audit.Fact{Kind: "webhook.set", Args: audit.Args{"webhook": w.Name, "host": w.Host}})
	if len(b.Events) > 0 && s.level >= LevelConsent {
		s.chooseEvents(c, w, b.Events)
	}
	return nil, nil
}

func (b DeleteWebhook) apply(s *State, c Command) (any, error) {
	if s.webhooks[b.Name] == nil {
		return nil, refuse(NotFound, "webhook %.70s not found", b.Name)
	}
	delete(s.webhooks, b.Name)
	if len(s.webhooks) == 0 {
		clear(s.reportedProblems) // the next webhook has been told nothing
	}
	s.dropDelivered()
	s.events = append(s.events, Event{Type: EventWebhook, Name: b.Name})
	s.record(c, audit.Record{}, audit.Fact{Kind: "webhook.deleted", Args: audit.Args{"webhook": b.Name}})
	return nil, nil
}

func (b NoteDelivery) apply(s *State, _ Command) (any, error) {
	if old := s.webhooks[b.Name]; old != nil {
		w := *old
		w.Delivered, w.Problem = max(w.Delivered, min(b.Delivered, s.lastChange())), plain.Cut(b.Problem)
		if s.level >= LevelHistory {
			w.Missed += min(b.Skipped, w.Delivered-old.Delivered) // a repeated note counts nothing
		}
		s.putWebhook(&w)
		s.dropDelivered()
	}
	return nil, nil
}

func (s *State) putWebhook(w *Webhook) {
	s.webhooks[w.Name] = w
	s.events = append(s.events, Event{Type: EventWebhook, Name: w.Name})
}

// dropDelivered drops the changes that no webhook needs, except the newest, which carries the count.
func (s *State) dropDelivered() {
	done := max(s.lastChange(), 1) - 1
	for _, w := range s.webhooks {
		done = min(done, w.Delivered)
	}
	s.changes = s.changes[len(s.changes)-len(s.ChangesAfter(done)):] // not clipped, or the next change would copy all
}

// queueChanges keeps the events of a command for the webhooks.
func (s *State) queueChanges(c Command, events []Event) {
	if len(s.webhooks) == 0 {
		return
	}
	for _, e := range events {
		if change := s.changeOf(e, c); change.Type != "" {
			change.Seq = s.lastChange() + 1
			s.changes = append(s.changes, &change)
		}
	}
	if len(s.changes) <= maxChanges {
		return
	}
	s.changes = s.changes[len(s.changes)-maxChanges:]
	dropped := s.changes[0].Seq - 1
	for _, old := range s.Webhooks() {
		if old.Delivered < dropped {
			w := *old
			w.Delivered, w.Missed = dropped, w.Missed+dropped-w.Delivered
			s.putWebhook(&w)
		}
	}
}

// changeTypes names the events that webhooks are sent. The others are progress or bookkeeping, or
// reach them through the audit.
var changeTypes = map[EventType]string{
	EventTaskCreated: "task.created", EventTaskDeleted: "task.deleted",
	EventHardware: "machine.reported", EventMachine: "machine.changed", EventMachineDeleted: "machine.deleted",
	EventImage: "image.changed", EventImageDeleted: "image.deleted",
	EventPreset: "preset.changed", EventPresetDeleted: "preset.deleted",
	EventProfile: "profile.changed", EventProfileDeleted: "profile.deleted",
	EventNode: "node.changed", EventNodeDeleted: "node.deleted",
	EventBatch: "batch.changed", EventPolicy: "policy.changed", EventAudit: "audit",
}

func (s *State) changeOf(e Event, c Command) Change {
	out := Change{Type: changeTypes[e.Type], At: c.At, By: c.Actor, Name: e.Name, MachineID: e.MachineID, TaskID: e.TaskID}
	switch e.Type {
	case EventTaskCreated:
		out.BatchID, out.Erase = e.Task.BatchID, e.Task.Spec.Erase
	case EventStatus:
		out.Type, out.BatchID = "task."+string(e.Task.Status), e.Task.BatchID
		out.Erase = e.Task.Spec.Erase
		if e.Task.CameUp != nil {
			out.Type = "task.came_up"
		} else if e.Task.FirstBoot != nil {
			out.Type = "" // the early report must not repeat task.completed
		}
	case EventBatch:
		out.Erase = e.Batch.Erase
		if out.BatchID = e.Batch.ID; e.Batch.FinishedAt.Equal(c.At) {
			out.Type = "batch.finished"
		}
	case EventAudit:
		out.MachineID, out.TaskID, out.BatchID = e.Audit.Machine, e.Audit.Task, e.Audit.Batch
		wording := &audit.CurrentWording
		if s.level < LevelHosts {
			wording = &audit.StoredWording
		}
		out.Text, out.Kind, out.Args = wording.OfStored(e.Audit), e.Audit.Kind, e.Audit.Args
	}
	if m := s.machines[out.MachineID]; m != nil {
		out.Name = m.Name
	}
	return out
}

func (s *State) restoreChange(c *Change) error {
	if c.Seq <= s.lastChange() || len(s.changes) == maxChanges {
		return fmt.Errorf("change %d is out of order or exceeds the limit", c.Seq)
	}
	s.changes = append(s.changes, c)
	return nil
}
