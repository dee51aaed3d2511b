package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Problem is an RFC 9457 error.
type Problem struct {
	Type   string       `json:"type" doc:"Always about:blank"`
	Title  string       `json:"title"`
	Status int          `json:"status"`
	Detail string       `json:"detail" doc:"What happened, in a sentence"`
	Errors []FieldError `json:"errors,omitempty" doc:"The fields at fault"`
	// Changed comes with 412: what is different from what was approved.
	Changed []string `json:"changed,omitempty" doc:"With 412: what has changed since it was reviewed"`
	TaskID  string   `json:"task_id,omitempty" doc:"With 409 from POST /tasks: the open task that the machine already has"`

	Columns []HostColumn `json:"columns,omitempty" doc:"With 400 from POST /machines/import: the list's columns, if mapping them may help"`
	Reason  string       `json:"reason,omitempty" doc:"With columns, if the detail goes on to advise the command line's --column: the detail without that advice"`

	header http.Header // sent with it; nil for none
}

// FieldError names a field at fault.
type FieldError struct {
	Location string `json:"location" doc:"Such as body.network_config.hostname"`
	Message  string `json:"message"`
	Value    any    `json:"value,omitempty"`

	line int // of the field's text, if the message names one
}

// NewProblem returns a problem with a status and a detail.
func NewProblem(status int, detail string) *Problem {
	return &Problem{Type: "about:blank", Title: http.StatusText(status), Status: status, Detail: detail}
}

// Error is the detail.
func (p *Problem) Error() string { return p.Detail }

// GetStatus is the HTTP status.
func (p *Problem) GetStatus() int { return p.Status }

// ContentType is RFC 9457's.
func (p *Problem) ContentType(string) string { return "application/problem+json" }

// GetHeaders are the headers that go with it.
func (p *Problem) GetHeaders() http.Header { return p.header }

// WriteTo answers a request with the problem.
func (p *Problem) WriteTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), p.header)
	w.Header().Set("Content-Type", p.ContentType(""))
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // fails only if the client has gone
}

// problem converts any error into a response. Unexpected errors are logged here, once, and their
// detail is withheld.
func (s *Server) problem(err error) *Problem {
	var p *Problem
	var refused *fleet.Error
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &refused):
		p = NewProblem(statusOf(refused.Code), refused.Message)
		p.Changed = refused.Changed
		if refused.Field != "" {
			p.Errors = []FieldError{{Location: "body." + refused.Field, Message: refused.Message}}
		}
		return p
	// Consensus errors come first because they may wrap a context error, and an uncertain outcome may wrap
	// its cause.
	case errors.Is(err, consensus.ErrUncertain):
		s.log.Warn("a command may or may not have been carried out", slog.Any("error", err))
		return NewProblem(http.StatusServiceUnavailable, "the change may have been made; check before you try again"+wayOut(err))
	case errors.Is(err, consensus.ErrNoSpace):
		return NewProblem(http.StatusInsufficientStorage, consensus.ErrNoSpace.Error())
	case errors.Is(err, consensus.ErrCutOff):
		return notNow("this node cannot reach a majority of the cluster, so nothing was done" + wayOut(err))
	case errors.Is(err, consensus.ErrNotReady):
		return notNow("this node cannot accept changes now, so nothing was done; try again")
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return NewProblem(http.StatusServiceUnavailable, "the cluster did not answer in time; try again")
	}
	s.log.Error("request failed", slog.Any("error", err))
	return NewProblem(http.StatusInternalServerError, "internal error; see the node's log")
}

// wayOut returns the sentences to append to an error that a missing majority has caused.
func wayOut(err error) string {
	var cut consensus.CutOffError
	switch {
	case errors.As(err, &cut) && cut.Advice != "":
		return ". " + cut.Advice
	case errors.Is(err, consensus.ErrCutOff):
		return ". Start the nodes that lpmos status lists as unreachable. If that is impossible, see lpmos recover --help."
	}
	return ""
}

// notNow refuses a request that had no effect and can be retried.
func notNow(detail string) *Problem {
	p := NewProblem(http.StatusServiceUnavailable, detail)
	p.header = http.Header{"Retry-After": {retryAfter}}
	return p
}

// retryAfter is how many seconds a node usually needs to find a leader (RFC 9110 section 10.2.3).
const retryAfter = "2"

func statusOf(code fleet.Code) int {
	switch code {
	case fleet.NotFound:
		return http.StatusNotFound
	case fleet.Forbidden:
		return http.StatusForbidden
	case fleet.Conflict, fleet.Uncertain:
		return http.StatusConflict
	case fleet.Precondition:
		return http.StatusPreconditionFailed
	}
	return http.StatusBadRequest
}

// Limits on how much of a refused request is echoed.
const (
	maxErrors = 10
	maxEcho   = 200 // bytes of a value
)

// tooLargeFor names the limit of an operation's body.
func tooLargeFor(op *huma.Operation) string {
	limit := op.MaxBodyBytes >> 20
	if op.OperationID == importHostsID {
		return fmt.Sprintf("the file is too large: a host list may have %d MiB at most; check that it is the right file, or split it", limit)
	}
	text := fmt.Sprintf("the request is too large: it may have %d MiB at most", limit)
	if slices.ContainsFunc(op.Tags, takesInstallSettings) {
		text += ", and user data or a network configuration in it 65536 bytes"
	}
	return text
}

func takesInstallSettings(tag string) bool {
	return tag == "tasks" || tag == "presets" || tag == "batches"
}

// asProblem is a huma transformer: it gives huma's own errors our shape. Huma answers
// what does not fit the schema with 422 and with all of the body; here that is
// 400, with a few fields and short values.
func asProblem(ctx huma.Context, _ string, v any) (any, error) {
	m, ok := v.(*huma.ErrorModel)
	if !ok {
		return v, nil
	}
	p := NewProblem(ownStatus(m.Status), m.Detail)
	if p.Status == http.StatusRequestEntityTooLarge {
		p.Detail = tooLargeFor(ctx.Operation())
	}
	if p.Detail == "request body is required" && ctx.Operation().OperationID == importHostsID {
		p.Detail = "the list is empty; check that it was saved"
	}
	for i, e := range m.Errors {
		if i == maxErrors {
			break
		}
		f := FieldError{Location: clip(e.Location), Message: clip(e.Message)}
		switch val := e.Value.(type) {
		case string:
			if len(val) <= maxEcho && e.Location != "body" && !secret(e.Location) {
				f.Value = val
			}
		case bool, float64, int, int64:
			f.Value = val
		}
		p.Errors = append(p.Errors, f)
	}
	if len(p.Errors) > 0 && p.Status == http.StatusBadRequest {
		p.Detail = strings.TrimPrefix(p.Errors[0].Location+": "+p.Errors[0].Message, ": ")
	}
	return p, nil
}

// secret reports whether a field must not be echoed: error responses end up in logs.
func secret(location string) bool {
	_, field, _ := strings.Cut(location, ".")
	for _, word := range []string{"user_data", "network_config.config", "password", "passphrase", "secret", "token", "code"} {
		if strings.Contains(field, word) {
			return true
		}
	}
	return false
}

func clip(s string) string { return plain.Clip(s, maxEcho) }

func ownStatus(status int) int {
	if status == http.StatusUnprocessableEntity {
		return http.StatusBadRequest
	}
	return status
}

// ownStatuses is an adapter that writes our statuses in place of huma's.
type ownStatuses struct{ huma.Adapter }

func (a ownStatuses) Handle(op *huma.Operation, handler func(huma.Context)) {
	a.Adapter.Handle(op, func(ctx huma.Context) { handler(statusContext{ctx}) })
}

// humaContext is huma.Context under a name that can be embedded: the interface
// has a method of its own name.
type humaContext = huma.Context

type statusContext struct{ humaContext }

func (c statusContext) SetStatus(status int) { c.humaContext.SetStatus(ownStatus(status)) }
func (c statusContext) Unwrap() huma.Context { return c.humaContext }
