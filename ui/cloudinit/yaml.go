package cloudinit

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

// position is a place in a text. Both numbers count from 1.
type position struct{ line, column int }

func faultAt(at position, format string, args ...any) error {
	return &Error{at.line, at.column, fmt.Sprintf(format, args...)}
}

// errTooMany means that a text is too large to check.
var errTooMany = errors.New("the YAML is nested too deeply, or its aliases expand to too much data")

// notChecked begins the warning that takes the place of errTooMany.
const notChecked = "validation skipped: "

// These bound the stack and the time that a check takes.
const (
	mostLevels = 200
	mostNodes  = 200_000
)

// kind is a value's type, as error messages name it.
type kind string

const (
	isMapping kind = "mapping"
	isList    kind = "list"
	isText    kind = "single value"
	isNothing kind = "nothing"
)

// node is a value as cloud-init has it after reading: aliases and merges are resolved, and of a
// repeated key the last one counts.
type node struct {
	at   position
	kind kind
	// text is a plain value as it is written, and read is what cloud-init passes on. They differ where
	// YAML 1.1 sees a number or a switch: 010 is read as 8, and off as false.
	text, read string
	// tag is the type of a plain value: str, int, bool and so on.
	tag string
	// unreadable names the type of a value that has its form but is none, such as the 30th of February.
	unreadable string
	items      []*node
	entries    []entry
	size       int // the number of nodes below this one, with aliases written out
}

// entry is a key of a mapping with its value.
type entry struct {
	key   string
	at    position
	value *node
}

// kindOf also takes nil, which stands for a value that is missing. So do the functions below.
func kindOf(n *node) kind {
	if n == nil {
		return isNothing
	}
	return n.kind
}

func positionOf(n *node) position {
	if n == nil {
		return position{1, 1}
	}
	return n.at
}

// entries returns a mapping's entries, or nil for any other node.
func entries(n *node) []entry {
	if n == nil {
		return nil
	}
	return n.entries
}

// items returns a list's items, or nil for any other node.
func items(n *node) []*node {
	if n == nil {
		return nil
	}
	return n.items
}

// scalar is the text of a plain value.
func scalar(n *node) string {
	if kindOf(n) != isText {
		return ""
	}
	return n.text
}

// find is the value of a key.
func find(all []entry, key string) (*node, bool) {
	for _, e := range all {
		if e.key == key {
			return e.value, true
		}
	}
	return nil, false
}

func has(all []entry, key string) bool {
	_, ok := find(all, key)
	return ok
}

// child is the value of a key in a mapping, or nil.
func child(n *node, key string) *node {
	value, _ := find(entries(n), key)
	return value
}

// describe names a value for a sentence that ends in "but this is …".
func describe(n *node) string {
	if kindOf(n) == isNothing {
		return "empty"
	}
	return "a " + string(n.kind)
}
