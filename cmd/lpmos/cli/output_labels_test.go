package cli

import (
	"io"
	"testing"
)

func TestRenamedColumnKeepsItsReleasedName(t *testing.T) {
	t.Parallel()
	g := Grid{Names: []string{"NAME", "MAX DURATION"}}
	for name, want := range map[string]int{"longest": 1, "max-duration": 1, "": -1} {
		if got := g.index(name); got != want {
			t.Errorf("column %q: got index %d, want %d", name, got, want)
		}
	}
}

func TestQuantityIsSingularOnlyInATerminal(t *testing.T) {
	t.Parallel()
	terminal := &sheet{atTerminal: true}
	for _, c := range []struct {
		w    io.Writer
		n    int
		want string
	}{
		{terminal, 0, "0 entries"},
		{terminal, 1, "1 entry"},
		{terminal, 2, "2 entries"},
		{io.Discard, 1, "1 entries"},
	} {
		if got := Quantity(c.w, c.n, "entry", "entries"); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
