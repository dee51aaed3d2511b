package installcmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestAWarningThatComesLateIsAskedAbout(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		now           []string
		typed, output string
		goesOn        bool
	}{
		{[]string{"old"}, "", "", true},
		{[]string{"old", "a bad disk"}, "yes\n", "WARNING  a bad disk", true},
		{[]string{"old", "a bad disk"}, "\n", "WARNING  a bad disk", false},
	} {
		var out strings.Builder
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetIn(strings.NewReader(c.typed))
		cmd.SetErr(&out)
		err := confirmLateWarnings(cmd, []string{"old"}, c.now)
		if first, _, _ := strings.Cut(out.String(), "\n"); (err == nil) != c.goesOn || first != c.output {
			t.Errorf("%q, answered with %q: %v, after %q", c.now, c.typed, err, out.String())
		}
	}
}
