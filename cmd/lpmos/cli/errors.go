package cli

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
	ExitOK       = 0
	ExitError    = 1
	ExitUsage    = 2
	exitNotFound = 3
	exitDenied   = 4
	ExitConflict = 5
	ExitWaiting  = 6   // nothing failed, but the action still needs approval
	ExitDiffers  = 7   // apply --exit-code has found differences
	ExitSSH      = 255 // any failure of a command that RunsSSH, as in ssh itself
)

// RunsSSH is the annotation of a command whose arguments end in a remote command, and which passes on its exit code.
const RunsSSH = "runs-ssh"

type sshFailure struct{ error }

// AsSSHFailure gives an error of such a command an exit code that is not taken for the remote command's.
func AsSSHFailure(err error) error {
	if _, isStatus := errors.AsType[*ExitStatus](err); isStatus {
		return err
	}
	return sshFailure{err}
}

// UsageError is a malformed command line.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

// ConflictError is a command that conflicts with the current state.
type ConflictError struct{ Err error }

func (e *ConflictError) Error() string { return e.Err.Error() }
func (e *ConflictError) Unwrap() error { return e.Err }

// NotFound is an error like the node's own for something that does not exist.
func NotFound(format string, args ...any) error {
	return &client.Error{Problem: *types.NewProblem(http.StatusNotFound, fmt.Sprintf(format, args...))}
}

// Hinted adds what to do next to an error.
type Hinted struct {
	Err  error
	Hint string
}

func (e *Hinted) Error() string { return e.Err.Error() }
func (e *Hinted) Unwrap() error { return e.Err }

// Failure is how a command ends after an error.
type Failure struct {
	Error    string `json:"error"` // empty if the command has said everything itself
	Hint     string `json:"hint,omitempty"`
	ExitCode int    `json:"exit_code"`

	PrepareFlags []string `json:"prepare_flags,omitempty"`
}

// Report prints "error:" with what failed and, if known, "hint:" with what to do. It returns the exit
// code.
func Report(w io.Writer, err error) int {
	f := FailureOf(err)
	if f.Error != "" {
		_, _ = fmt.Fprintf(Folded(w), "error: %s\n", f.Error)
	}
	if f.Hint != "" {
		_, _ = fmt.Fprintf(Folded(w), "hint: %s\n", f.Hint)
	}
	return f.ExitCode
}

// ReportJSON is report for --json. It writes one line, so that a script can tell it from warnings.
func ReportJSON(w io.Writer, err error) int {
	f := FailureOf(err)
	if f.Error != "" {
		_ = json.NewEncoder(w).Encode(f) // nobody to tell
	}
	return f.ExitCode
}

func FailureOf(err error) Failure {
	if own, isOfSSH := errors.AsType[sshFailure](err); isOfSSH {
		f := FailureOf(own.error)
		f.ExitCode = ExitSSH
		return f
	}
	var status *ExitStatus
	switch {
	case errors.Is(err, context.Canceled):
		return Failure{Error: "interrupted", ExitCode: ExitError}
	case errors.As(err, &status):
		return Failure{ExitCode: status.Code}
	}
	f := Failure{Error: strings.TrimSpace(err.Error()), Hint: HintOf(err), ExitCode: exitCodeOf(err)}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		f.PrepareFlags = refused.PrepareFlags
	}
	return f
}

func HintOf(err error) string {
	var h *Hinted
	var u *UsageError
	configHint, _ := asConfigError(err)
	switch {
	case errors.As(err, &h):
		return h.Hint
	case configHint != "":
		return configHint
	case errors.As(err, &u):
		return "list all commands with lpmos help --all, or add --help to a command to see its flags"
	}
	return ""
}

func exitCodeOf(err error) int {
	var clash *ConflictError
	var p *client.Error
	var u *UsageError
	if errors.As(err, &p) {
		switch p.Status {
		case http.StatusNotFound:
			return exitNotFound
		case http.StatusUnauthorized, http.StatusForbidden:
			return exitDenied
		case http.StatusConflict, http.StatusPreconditionFailed:
			return ExitConflict
		case http.StatusBadRequest:
			return ExitUsage
		}
	}
	// The systemd unit does not restart a node that exits with this code.
	if errors.As(err, &clash) || nodeMustNotRun(err) {
		return ExitConflict
	}
	_, inConfig := asConfigError(err)
	if errors.As(err, &u) || inConfig {
		return ExitUsage
	}
	return ExitError
}

// ExitStatus is returned by a command that has printed its findings and only sets the exit code.
type ExitStatus struct{ Code int }

func (f *ExitStatus) Error() string { return fmt.Sprintf("exit code %d", f.Code) }
