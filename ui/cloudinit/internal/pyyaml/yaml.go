// Package pyyaml reads YAML the way cloud-init's PyYAML does, and keeps the position of every value.
package pyyaml

import (
	"errors"
	"fmt"
)

// Error is a mistake in a text, with its position.
type Error struct {
	Line, Column int
	Text         string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Text)
}

// LineOf returns the line that a mistake names, or 0.
func LineOf(err error) int {
	fault, ok := errors.AsType[*Error](err)
	if !ok {
		return 0
	}
	return fault.Line
}

// Position is a place in a text. Both numbers count from 1.
type Position struct{ Line, Column int }

func FaultAt(at Position, format string, args ...any) error {
	return &Error{at.Line, at.Column, fmt.Sprintf(format, args...)}
}

// ErrTooMany means that a text is too large to check.
var ErrTooMany = errors.New("the YAML is nested too deeply, or its aliases expand to too much data")

// These bound the stack and the time that a check takes.
const (
	MostLevels = 200
	mostNodes  = 200_000
)

// Kind is a value's type, as error messages name it.
type Kind string

const (
	IsMapping Kind = "mapping"
	IsList    Kind = "list"
	IsText    Kind = "single value"
	IsNothing Kind = "nothing"
)

// Node is a value as cloud-init has it after reading: aliases and merges are resolved, and of a
// repeated key the last one counts.
type Node struct {
	At   Position
	Kind Kind
	// Text is a plain value as it is written, and Read is what cloud-init passes on. They differ where
	// YAML 1.1 sees a number or a switch: 010 is read as 8, and off as false.
	Text, Read string
	// Tag is the type of a plain value: str, int, bool and so on.
	Tag string
	// unreadable names the type of a value that has its form but is none, such as the 30th of February.
	unreadable string
	Items      []*Node
	Entries    []Entry
	// Repeats are the keys that a mapping gives more than once. Overriding a key of a merge (<<) does not count.
	Repeats []Repeat
	// HasAnchor says that this value or one inside it has an anchor, so it may be used elsewhere.
	HasAnchor bool
	size      int // the number of nodes below this one, with aliases written out
}

// Repeat is an entry, and the later one with the same key that replaces it.
type Repeat struct{ Earlier, Later Entry }

// Entry is a key of a mapping with its value.
type Entry struct {
	Key   string
	At    Position
	Value *Node
}

// KindOf also takes nil, which stands for a value that is missing. So do the functions below.
func KindOf(n *Node) Kind {
	if n == nil {
		return IsNothing
	}
	return n.Kind
}

// Size counts the nodes below n, with aliases written out.
func Size(n *Node) int {
	if n == nil {
		return 0
	}
	return n.size
}

func PositionOf(n *Node) Position {
	if n == nil {
		return Position{1, 1}
	}
	return n.At
}

// Entries returns a mapping's entries, or nil for any other node.
func Entries(n *Node) []Entry {
	if n == nil {
		return nil
	}
	return n.Entries
}

// Items returns a list's items, or nil for any other node.
func Items(n *Node) []*Node {
	if n == nil {
		return nil
	}
	return n.Items
}

// Scalar is the text of a plain value.
func Scalar(n *Node) string {
	if KindOf(n) != IsText {
		return ""
	}
	return n.Text
}

// Find is the value of a key.
func Find(all []Entry, key string) (*Node, bool) {
	for _, e := range all {
		if e.Key == key {
			return e.Value, true
		}
	}
	return nil, false
}

func Has(all []Entry, key string) bool {
	_, ok := Find(all, key)
	return ok
}

// Child is the value of a key in a mapping, or nil.
func Child(n *Node, key string) *Node {
	value, _ := Find(Entries(n), key)
	return value
}

// Describe names a value for a sentence that ends in "but this is …".
func Describe(n *Node) string {
	if KindOf(n) == IsNothing {
		return "empty"
	}
	return "a " + string(n.Kind)
}
