package fleet

import "github.com/lpmos/lpmos/consensus/fleet/refusal"

// Error is a refusal by a rule, and Code its kind.
type (
	Error = refusal.Error
	Code  = refusal.Code
)

// The kinds of refusal.
const (
	Invalid      = refusal.Invalid
	NotFound     = refusal.NotFound
	Conflict     = refusal.Conflict
	Precondition = refusal.Precondition
	Uncertain    = refusal.Uncertain
	Forbidden    = refusal.Forbidden
	Stale        = refusal.Stale
)

// ErrorCode is the code of a refusal, or "" for any other error.
func ErrorCode(err error) Code { return refusal.CodeOf(err) }

func refuse(code Code, format string, args ...any) *Error { return refusal.New(code, format, args...) }

func invalid(field, format string, args ...any) *Error { return refusal.Field(field, format, args...) }
