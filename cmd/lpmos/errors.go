package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Exit codes. Scripts may rely on them.
const (
	exitOK       = 0
	exitError    = 1
	exitUsage    = 2
	exitNotFound = 3
	exitDenied   = 4
	exitConflict = 5
	exitWaiting  = 6 // nothing went wrong, but a person still has to approve
	exitDiffers  = 7 // apply --exit-code has found differences
)

// usageError is a malformed command line.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// conflictError is a command that conflicts with the current state.
type conflictError struct{ err error }

func (e *conflictError) Error() string { return e.err.Error() }
func (e *conflictError) Unwrap() error { return e.err }

// notFound is an error like the node's own for something that does not exist.
func notFound(format string, args ...any) error {
	return &client.Error{Problem: *types.NewProblem(http.StatusNotFound, fmt.Sprintf(format, args...))}
}

// hinted adds what to do next to an error.
type hinted struct {
	err  error
	hint string
}

func (e *hinted) Error() string { return e.err.Error() }
func (e *hinted) Unwrap() error { return e.err }

// failure is how a command ends after an error.
type failure struct {
	Error    string `json:"error"` // empty if the command has said everything itself
	Hint     string `json:"hint,omitempty"`
	ExitCode int    `json:"exit_code"`
}

// report prints "error:" with what failed and, if known, "hint:" with what to do. It returns the exit
// code.
func report(w io.Writer, err error) int {
	f := failureOf(err)
	if f.Error != "" {
		fmt.Fprintf(w, "error: %s\n", f.Error)
	}
	if f.Hint != "" {
		fmt.Fprintf(w, "hint: %s\n", f.Hint)
	}
	return f.ExitCode
}

// reportJSON is report for --json. It writes one line, so that a script can tell it from warnings.
func reportJSON(w io.Writer, err error) int {
	f := failureOf(err)
	if f.Error != "" {
		_ = json.NewEncoder(w).Encode(f) // nobody to tell
	}
	return f.ExitCode
}

func failureOf(err error) failure {
	var status *exitStatus
	switch {
	case errors.Is(err, context.Canceled):
		return failure{Error: "interrupted", ExitCode: exitError}
	case errors.As(err, &status):
		return failure{ExitCode: status.code}
	}
	return failure{strings.TrimSpace(err.Error()), hintOf(err), exitCodeOf(err)}
}

func hintOf(err error) string {
	var h *hinted
	var u *usageError
	configHint, _ := asConfigError(err)
	switch {
	case errors.As(err, &h):
		return h.hint
	case configHint != "":
		return configHint
	case errors.As(err, &u):
		return "lpmos help lists the commands, and --help after a command lists its flags"
	}
	return ""
}

func exitCodeOf(err error) int {
	var clash *conflictError
	var p *client.Error
	var u *usageError
	if errors.As(err, &p) {
		switch p.Status {
		case http.StatusNotFound:
			return exitNotFound
		case http.StatusUnauthorized, http.StatusForbidden:
			return exitDenied
		case http.StatusConflict, http.StatusPreconditionFailed:
			return exitConflict
		case http.StatusBadRequest:
			return exitUsage
		}
	}
	// The systemd unit does not restart a node that exits with this code.
	if errors.As(err, &clash) || nodeMustNotRun(err) {
		return exitConflict
	}
	_, inConfig := asConfigError(err)
	if errors.As(err, &u) || inConfig {
		return exitUsage
	}
	return exitError
}

// exitStatus is returned by a command that has printed its findings and only sets the exit code.
type exitStatus struct{ code int }

func (f *exitStatus) Error() string { return fmt.Sprintf("exit code %d", f.code) }
