package audit

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"strconv"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// Fact is what a rule tells the audit: a kind from wording.go, and its arguments. Both are hashed,
// so the kind and the names and values of its arguments are permanent once they are released.
type Fact struct {
	Kind string
	Args Args
}

// Phrase is an argument that has a wording of its own, such as a reason or one of several changes.
type Phrase struct {
	Kind string
	Args Args
}

// Args are the arguments of a fact or phrase, by name. A value is a string, a whole number, a bool, a
// time, a duration, a phrase, prose, or a list of these. A string is a name, an id or text that came
// with the command, and never a sentence that a rule has made.
type Args map[string]any

// Prose is a sentence that a rule has made, such as the planner's error. Released wordings and the log
// of a task may quote it, but it is left out of a record that has a kind.
type Prose string

// values are arguments as JSON has them. Each is a string, a json.Number, true, a []any, or for a
// phrase a map with its "kind" beside its arguments. Empty text, empty lists and false are left out.
type values = map[string]any

// With returns the fact with one more argument.
func (f Fact) With(name string, value any) Fact {
	all := Args{name: value}
	maps.Copy(all, f.Args)
	return Fact{f.Kind, all}
}

// quoted returns all arguments in full, to be worded at once.
func (a Args) quoted() values { return a.values(false) }

// Stored returns the arguments for a record: without prose, and with text and lists cut short.
func (a Args) Stored() json.RawMessage {
	v := a.values(true)
	if len(v) == 0 {
		return nil
	}
	return json.RawMessage(plain.JSON(v)) // which sorts the names
}

func (a Args) values(toStore bool) values {
	out := values{}
	for name, arg := range a {
		if v := valueOf(arg, toStore); !isEmpty(v) {
			out[name] = v
		}
	}
	return out
}

func valueOf(arg any, toStore bool) any {
	if _, isText := arg.(string); isText && !toStore {
		return arg
	}
	switch arg := arg.(type) {
	case Prose:
		if toStore {
			return nil
		}
	case Phrase:
		v := arg.Args.values(toStore)
		v["kind"] = arg.Kind
		return v
	case time.Time:
		return arg.Format(time.RFC3339)
	case time.Duration:
		return arg.String()
	}
	switch v := reflect.ValueOf(arg); {
	case v.Kind() == reflect.String && toStore:
		return plain.Cut(v.String())
	case v.Kind() == reflect.String:
		return v.String()
	case v.Kind() == reflect.Bool:
		return v.Bool()
	case v.CanInt():
		return json.Number(strconv.FormatInt(v.Int(), 10))
	case v.CanUint():
		return json.Number(strconv.FormatUint(v.Uint(), 10))
	case v.Kind() == reflect.Slice:
		return listOf(v, toStore)
	}
	return nil
}

func listOf(slice reflect.Value, toStore bool) []any {
	n := slice.Len()
	if toStore {
		n = min(n, maxAuditList)
	}
	list := make([]any, n)
	for i := range list {
		list[i] = valueOf(slice.Index(i).Interface(), toStore)
	}
	return list
}

func isEmpty(v any) bool {
	if list, ok := v.([]any); ok {
		return len(list) == 0
	}
	return v == nil || v == "" || v == false
}

// Values returns the arguments of a stored record.
func (r *Record) Values() values {
	var v values
	dec := json.NewDecoder(bytes.NewReader(r.Args))
	dec.UseNumber()
	_ = dec.Decode(&v) // a record without arguments has none to decode
	return v
}
