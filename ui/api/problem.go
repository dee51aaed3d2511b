package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/validation"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
)

// problem converts any error into a response. Unexpected errors are logged here, once, and their
// detail is withheld.
func (s *Server) problem(err error) *types.Problem {
	var p *types.Problem
	var refused *fleet.Error
	var clock consensus.ClockError
	var upgrade consensus.UpgradeError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &refused):
		p = types.NewProblem(statusOf(refused.Code), refused.Message)
		p.Changed = refused.Changed
		p.ErrorInfo = findingErrorInfo(refused.Finding)
		p.PrepareFlags = prepareFlags(findingsOfError(err)...)
		p.Reason = withoutPrepareAdvice(p.Detail, findingsOfError(err)...)
		if refused.Field != "" {
			p.Errors = []types.FieldError{{Location: "body." + refused.Field, Message: refused.Message}}
		}
		if fleet.IsVersionConflict(refused) {
			p.Errors[0].Location = types.PreconditionLocation
		}
		return p
	// Consensus errors come first because they may wrap a context error, and an uncertain outcome may wrap
	// its cause.
	case errors.Is(err, consensus.ErrUncertain):
		s.log.Warn("could not confirm whether a change was applied", slog.Any("error", err))
		return types.NewProblem(http.StatusServiceUnavailable, "the change may already have been applied; check before you try again"+wayOut(err))
	case errors.Is(err, ErrNotJournaled):
		return types.NewProblem(http.StatusInsufficientStorage, err.Error())
	case errors.Is(err, consensus.ErrNoSpace):
		return types.NewProblem(http.StatusInsufficientStorage, consensus.ErrNoSpace.Error())
	case errors.As(err, &clock):
		return types.NewProblem(http.StatusServiceUnavailable, "nothing was changed. "+clock.Message)
	case errors.As(err, &upgrade):
		return notNow(upgrade.Error())
	case errors.Is(err, consensus.ErrCutOff):
		return notNow(roster.Disconnected + ", so nothing was changed" + wayOut(err))
	case errors.Is(err, consensus.ErrNotReady):
		return notNow("this node cannot accept changes right now, so nothing was changed; try again")
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return types.NewProblem(http.StatusServiceUnavailable, "timed out waiting for the cluster; try again")
	}
	s.log.Error("request failed", slog.Any("error", err))
	return types.NewProblem(http.StatusInternalServerError, "internal error; see the node's log")
}

// wayOut returns the sentences to append to an error that a missing majority has caused.
func wayOut(err error) string {
	var cut consensus.CutOffError
	switch {
	case errors.As(err, &cut) && cut.Advice != "":
		return ". " + cut.Advice
	case errors.Is(err, consensus.ErrCutOff):
		return ". Check the WAN link first, then the nodes that lpmos status lists as unreachable. " + roster.StillWorks
	}
	return ""
}

// notNow refuses a request that had no effect and can be retried.
func notNow(detail string) *types.Problem {
	p := types.NewProblem(http.StatusServiceUnavailable, detail)
	p.Header = http.Header{"Retry-After": {retryAfter}}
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

// tooLargeFor names the limit of an operation's body.
func tooLargeFor(op *huma.Operation) string {
	limit := op.MaxBodyBytes >> 20
	if op.OperationID == importHostsID {
		return fmt.Sprintf("the host list exceeds the limit of %d MiB; check that it is the right file, or split it", limit)
	}
	text := fmt.Sprintf("the request exceeds the limit of %d MiB", limit)
	if slices.ContainsFunc(op.Tags, takesInstallSettings) {
		text += "; user data and network configuration are limited to 65536 bytes each"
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
	p := types.NewProblem(ownStatus(m.Status), m.Detail)
	if p.Status == http.StatusRequestEntityTooLarge {
		p.Detail = tooLargeFor(ctx.Operation())
	}
	if p.Detail == "request body is required" && ctx.Operation().OperationID == importHostsID {
		p.Detail = "the host list is empty; check that the file was saved"
	}
	for i, e := range m.Errors {
		if i == maxErrors {
			break
		}
		f := types.FieldError{Location: clip(e.Location), Message: clip(plainRules.Replace(e.Message))}
		f.Value = echoedValue(e)
		p.Errors = append(p.Errors, f)
	}
	if len(p.Errors) > 0 && p.Status == http.StatusBadRequest {
		p.Detail = strings.TrimPrefix(p.Errors[0].Location+": "+p.Errors[0].Message, ": ")
	}
	return p, nil
}

// echoedValue returns the invalid value if it is short and cannot be a secret, or else nil.
func echoedValue(e *huma.ErrorDetail) any {
	isUnknownField := e.Message == validation.MsgUnexpectedProperty // perhaps a misspelled password field
	if isUnknownField || secret(e.Location) {
		return nil
	}
	switch value := e.Value.(type) {
	case string:
		if len(value) <= maxEcho && e.Location != "body" {
			return value
		}
	case bool, float64, int, int64:
		return value
	}
	return nil
}

// plainRules rewords the messages of the schema validator.
var plainRules = strings.NewReplacer("expected number >=", "must be at least", "expected number <=", "must be at most",
	"expected integer", "must be a whole number", "expected length >=", "length must be at least",
	"expected length <=", "length must be at most", "expected string to match pattern", "must match")

// secret reports whether a field must not be echoed: error responses end up in logs.
func secret(location string) bool {
	_, field, _ := strings.Cut(location, ".")
	if strings.HasSuffix(field, "network_config") {
		return true
	}
	for _, word := range []string{"user_data", "network_config.config", "password", "passphrase", "secret", "token", "code"} {
		if strings.Contains(field, word) {
			return true
		}
	}
	return false
}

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

// Limits on how much of a refused request is echoed.
const (
	maxErrors = 10
	maxEcho   = 200 // bytes of a value
)

func clip(s string) string { return plain.Clip(s, maxEcho) }
