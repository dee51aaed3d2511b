package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestErrorsArePrintedAndExitCodesKept(t *testing.T) {
	refusal := func(status int, changed ...string) error {
		e := &client.Error{Problem: *types.NewProblem(status, "no")}
		e.Changed = changed
		return e
	}
	usage := "hint: list all commands with lpmos help --all, or add --help to a command to see its flags\n"
	for _, c := range []struct {
		name string
		err  error
		code int
		want string
	}{
		{"anything", errors.New("it broke"), ExitError, "error: it broke\n"},
		{"a hint", &Hinted{errors.New("it broke"), "fix it"}, ExitError, "error: it broke\nhint: fix it\n"},
		{"usage", &UsageError{errors.New("which one?")}, ExitUsage, "error: which one?\n" + usage},
		{"usage with a hint of its own", &Hinted{&UsageError{errors.New("which one?")}, "that one"}, ExitUsage, "error: which one?\nhint: that one\n"},
		{"configuration", &config.Error{Where: "a.yaml:1:2", Text: "no", Hint: "yes"}, ExitUsage, "error: a.yaml:1:2: no\nhint: yes\n"},
		{"what does not fit", fmt.Errorf("approve: %w", &ConflictError{errors.New("other disk")}), ExitConflict, "error: approve: other disk\n"},
		{"interrupted", fmt.Errorf("read: %w", context.Canceled), ExitError, "error: interrupted\n"},
		{"refused as wrong", refusal(http.StatusBadRequest), ExitUsage, "error: no\n"},
		{"not logged in", refusal(http.StatusUnauthorized), exitDenied, "error: no\n"},
		{"not allowed", refusal(http.StatusForbidden), exitDenied, "error: no\n"},
		{"not there", refusal(http.StatusNotFound), exitNotFound, "error: no\n"},
		{"not now", refusal(http.StatusConflict), ExitConflict, "error: no\n"},
		{"changed since", refusal(http.StatusPreconditionFailed, "disk", "image"), ExitConflict, "error: no: disk; image\n"},
		{"no space", refusal(http.StatusInsufficientStorage), ExitError, "error: no\n"},
	} {
		var out bytes.Buffer
		if code := Report(&out, c.err); code != c.code || out.String() != c.want {
			t.Errorf("%s: exit code %d and %q, want %d and %q", c.name, code, out.String(), c.code, c.want)
		}
	}
}
