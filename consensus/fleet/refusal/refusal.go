// Package refusal defines the error that the state machine, settings validation and the planner return when they reject
// a request.
package refusal

import (
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
)

// Code says what kind of refusal an Error is; edges map it to a status once.
type Code string

// The kinds of refusal.
const (
	Invalid      Code = "invalid"      // the request makes no sense as it is
	NotFound     Code = "not_found"    // the thing named does not exist
	Conflict     Code = "conflict"     // not in this state
	Precondition Code = "precondition" // what was approved is not what is there now
	Uncertain    Code = "uncertain"    // repeated too late to know whether it was done before
	Forbidden    Code = "forbidden"    // not for this role, or not for this holder
	Stale        Code = "stale"        // the command lacks a plan for the state as it is; its node makes that and tries again
)

// Error is a refusal by a rule. Nothing was changed.
type Error struct {
	Code    Code
	Message string   // a sentence naming machine or task
	Field   string   // the field at fault, if one is
	Changed []string // with Precondition: what is different now, in sentences
	// Finding is what Message says, if the planner has refused.
	Finding *wire.Finding
}

func (e *Error) Error() string { return e.Message }

// CodeOf is the code of a refusal, or "" for any other error.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// New returns a refusal with a message.
func New(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Field refuses the value of a field as invalid.
func Field(field, format string, args ...any) *Error {
	return &Error{Code: Invalid, Field: field, Message: fmt.Sprintf(format, args...)}
}
