package sim

import (
	"regexp"
	"testing"
)

func TestScriptsGetTheReleasedReadyLine(t *testing.T) {
	t.Parallel()
	released := regexp.MustCompile(`obeys? (their|its) BMC`)
	for _, o := range []Options{{Machines: 1}, {Machines: 2}, {Machines: 1, Piped: true}, {Machines: 2, Piped: true}} {
		for _, line := range []string{o.readyLine(), o.PoweredOffLine()} {
			if released.MatchString(line) != o.Piped {
				t.Errorf("piped=%t: got %q, want the released wording only in piped output", o.Piped, line)
			}
		}
	}
}
