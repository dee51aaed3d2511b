package manual

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// names returns what the pattern's group finds in a text, sorted.
func names(pattern, text string) []string {
	var all []string
	for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, found[1])
	}
	slices.Sort(all)
	return all
}

func TestTheConceptsNameEveryStateAndStatus(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ heading, diagram, code, constant string }{
		{"The states of a machine", "docs/machine-states.svg", "ui/api/types/phase.go", `\sPhase = "(\w+)"`},
		{"The statuses of a task", "docs/task-statuses.svg", "agent/wire/messages.go", `\sStatus = "(\w+)"`},
	} {
		shown := strings.ReplaceAll(read(t, c.code), `"expected"`, `"declared"`) // only programs see the former
		want := names(c.constant, shown)
		if len(want) < 10 {
			t.Fatalf("%s has only %v", c.code, want)
		}
		_, section, _ := strings.Cut(read(t, "docs/concepts.md"), "\n## "+c.heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		explained := names("(?m)^\\| `(\\w+)` \\|", section)
		if !slices.Equal(explained, want) {
			t.Errorf("%q in docs/concepts.md explains %v, and %s has %v", c.heading, explained, c.code, want)
		}
		drawn := names(`class="state"[^>]*>(\w+)<`, read(t, c.diagram))
		if !slices.Equal(drawn, want) {
			t.Errorf("%s shows %v, and %s has %v", c.diagram, drawn, c.code, want)
		}
	}
}
