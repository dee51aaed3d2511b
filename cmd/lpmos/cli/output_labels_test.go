package cli

import "testing"

func TestOnlyATerminalGetsRewordedLabelsAndValues(t *testing.T) {
	t.Parallel()
	terminal, pipe := &sheet{atTerminal: true}, &sheet{}
	for _, c := range []struct{ got, want string }{
		{Label(terminal, "first boot"), "first boot"},
		{Label(pipe, "first boot"), "came up"},
		{Enum(terminal, "no_majority"), "no quorum"},
		{Enum(pipe, "no_majority"), "no majority"},
		{Enum(terminal, "some_new_value"), "some new value"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
