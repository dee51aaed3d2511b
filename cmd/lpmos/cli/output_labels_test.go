package cli

import "testing"

func TestRenamedColumnKeepsItsReleasedName(t *testing.T) {
	t.Parallel()
	g := Grid{Names: []string{"NAME", "MAX DURATION"}}
	for name, want := range map[string]int{"longest": 1, "max-duration": 1, "": -1} {
		if got := g.index(name); got != want {
			t.Errorf("column %q: got index %d, want %d", name, got, want)
		}
	}
}
