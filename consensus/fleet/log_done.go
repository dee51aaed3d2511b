package fleet

import (
	"cmp"
	"errors"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// doneCommands remembers the outcomes of the latest commands by id, so that a retry through another
// node or after an election does not take effect twice.
type doneCommands struct {
	byID  map[string]*doneCommand
	order []*doneCommand // the oldest first
	// floor is the index up to which outcomes may have been dropped. A command first proposed at or
	// after it is in the window if it was applied at all.
	floor uint64
}

// doneCommand is the outcome of one command: a refusal, or the name of the result, which is looked
// up on a retry.
type doneCommand struct {
	ID    string         `json:"id"`
	Index uint64         `json:"i"`
	Kind  string         `json:"k,omitempty"` // of the result
	Name  string         `json:"n,omitempty"` // of the result
	Error *storedRefusal `json:"e,omitempty"`
}

// storedRefusal is the stored form of an Error.
type storedRefusal struct {
	Code    Code     `json:"code,omitempty"`
	Message string   `json:"message"`
	Field   string   `json:"field,omitempty"`
	Changed []string `json:"changed,omitempty"`
}

func (w *doneCommands) keep(d *doneCommand) {
	w.byID[d.ID] = d
	w.order = append(w.order, d)
	if len(w.order) > maxDone {
		oldest := w.order[0]
		w.order[0] = nil // the array behind the slice lives on
		w.order = w.order[1:]
		delete(w.byID, oldest.ID)
		w.floor = oldest.Index
	}
}

// restore puts back a part of the window, in the order it was written in.
func (w *doneCommands) restore(r *doneRecord) error {
	for _, d := range r.Commands {
		if d == nil || d.ID == "" || w.byID[d.ID] != nil || len(w.order) == maxDone {
			return errors.New("a recorded command has no ID, appears twice or exceeds the limit")
		}
		w.byID[d.ID] = d
		w.order = append(w.order, d)
	}
	w.floor = r.Floor
	return nil
}

func outcomeOf(index uint64, c Command, result any, err error) *doneCommand {
	d := &doneCommand{ID: c.ID, Index: index}
	if err != nil {
		d.Error = &storedRefusal{Message: plain.Cut(err.Error())}
		if e, ok := errors.AsType[*Error](err); ok {
			d.Error.Code, d.Error.Field = e.Code, plain.Cut(storedField(e.Field))
			for _, ch := range e.Changed {
				d.Error.Changed = append(d.Error.Changed, plain.Cut(ch))
			}
		}
		return d
	}
	switch c.Body.(type) {
	case DeleteImage: // nothing is left to look up
		return d
	}
	switch v := result.(type) {
	case *Task:
		d.Kind, d.Name = "task", cmp.Or(v, &Task{}).ID
	case *Machine:
		d.Kind, d.Name = "machine", cmp.Or(v, &Machine{}).ID
	case *Profile:
		d.Kind, d.Name = "profile", cmp.Or(v, &Profile{}).Name
	case *Preset:
		d.Kind, d.Name = "preset", cmp.Or(v, &Preset{}).Name
	case *Batch:
		d.Kind, d.Name = "batch", cmp.Or(v, &Batch{}).ID
	case *Image:
		d.Kind, d.Name = "image", cmp.Or(v, &Image{}).Name
	case *Node:
		d.Kind, d.Name = "node", cmp.Or(v, &Node{}).ID
	case *Cluster:
		d.Kind, d.Name = "cluster", cmp.Or(v, &Cluster{}).ID
	case *Token:
		d.Kind, d.Name = "token", cmp.Or(v, &Token{}).ID
	case *Policy:
		d.Kind = "policy"
	case *Pool:
		d.Kind, d.Name = "pool", cmp.Or(v, &Pool{}).Network
	case *people.User:
		d.Kind, d.Name = "user", cmp.Or(v, &people.User{}).ID
	case *people.Session:
		d.Kind, d.Name = "session", cmp.Or(v, &people.Session{}).ID
	case *people.APIToken:
		d.Kind, d.Name = "API token", cmp.Or(v, &people.APIToken{}).ID
	case *people.OneUseCode:
		d.Kind, d.Name = "code", cmp.Or(v, &people.OneUseCode{}).ID
	}
	return d
}

// Outcome returns the result of a recently applied command.
func (s *State) Outcome(id string) (result any, err error, done bool) {
	d := s.done.byID[id]
	if d == nil {
		return nil, nil, false
	}
	result, err = s.answer(d)
	return result, err, true
}

// answer repeats a command's outcome, with the result in its current state.
func (s *State) answer(d *doneCommand) (any, error) {
	if e := d.Error; e != nil {
		return nil, &Error{Code: e.Code, Message: e.Message, Field: e.Field, Changed: e.Changed}
	}
	switch d.Kind {
	case "task":
		if t := s.Task(d.Name); t != nil || d.Name == "" {
			return t, nil
		}
		return nil, gone(d)
	case "machine":
		return stillThere(s.machines[d.Name], d)
	case "preset":
		return stillThere(s.presets[d.Name], d)
	case "batch":
		return stillThere(s.batches[d.Name], d)
	case "image":
		return stillThere(s.images[d.Name], d)
	case "profile":
		return stillThere(s.profiles[d.Name], d)
	case "node":
		return stillThere(s.nodes[d.Name], d)
	case "token":
		return stillThere(s.tokens[d.Name], d)
	case "pool":
		return stillThere(s.pools[d.Name], d)
	case "policy":
		p := s.Policy()
		return &p, nil
	case "user":
		return stillThere(s.User(d.Name), d)
	case "session":
		return stillThere(s.Session(d.Name), d)
	case "API token":
		return stillThere(s.APIToken(d.Name), d)
	case "code":
		return stillThere(s.Code(d.Name), d)
	case "cluster":
		if s.cluster == nil {
			return nil, gone(d)
		}
		return s.cluster, nil
	}
	return nil, nil
}

func stillThere[T any](v *T, d *doneCommand) (any, error) {
	if v == nil && d.Name != "" {
		return nil, gone(d)
	}
	return v, nil
}

func gone(d *doneCommand) error {
	return refuse(NotFound, "this request already completed, and %s %s has since been deleted", d.Kind, d.Name)
}
