package stall

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/netboot/event"
)

var update = flag.Bool("update", false, "rewrite the tables in docs/reference/stalls.md")

// checkManual compares the manual's tables with what the rules say: a section for each rules_*.go,
// a heading for each stall, to which messages link, and a row for each distinct hint.
// A stall that no test row produced is an error.
func checkManual(t *testing.T, found []event.Stall) {
	t.Helper()
	read := func(path string) string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	sections := []string{"Address", "Loader", "Download", "Agent", "Disk", "Installer"}
	if files, _ := filepath.Glob("rules_*.go"); len(files) != len(sections) {
		t.Errorf("each of %v needs a section", files)
	}
	slices.SortFunc(found, func(a, b event.Stall) int { return cmp.Or(cmp.Compare(a.Text, b.Text), cmp.Compare(a.Hint, b.Hint)) })
	var tables strings.Builder
	listed := map[string]bool{}
	for _, section := range sections {
		fmt.Fprintf(&tables, "\n## Stalls: %s\n", strings.ToLower(section))
		for _, id := range regexp.MustCompile(`\bID: +"(.*?)"`).FindAllStringSubmatch(read("rules_"+strings.ToLower(section)+".go"), -1) {
			if !listed[id[1]] {
				fmt.Fprintf(&tables, "\n### `%s`\n\n| example message | what to do |\n|---|---|\n", id[1])
			}
			for _, s := range found {
				if s.ID == id[1] && !listed[s.ID+s.Hint] {
					listed[s.ID], listed[s.ID+s.Hint] = true, true
					fmt.Fprintf(&tables, "| %s | %s |\n", s.Text, s.Hint)
				}
			}
			if !listed[id[1]] {
				t.Errorf("no row of TestStalls produces %s and checks its message: add one, and list the rule in rules", id[1])
			}
		}
	}

	const path, begin, end = "../../docs/reference/stalls.md", "<!-- generated: go test ./netboot/stall -update -->\n", "\n<!-- end of generated tables -->"
	head, rest, _ := strings.Cut(read(path), begin)
	have, tail, ok := strings.Cut(rest, end)
	switch {
	case !ok:
		t.Errorf("%s lacks the marks %q and %q", path, begin, end)
	case *update:
		if err := os.WriteFile(path, []byte(head+begin+tables.String()+end+tail), 0o644); err != nil {
			t.Fatal(err)
		}
	case have != tables.String():
		t.Errorf("%s is out of date: run go test ./netboot/stall -update", path)
	}
}
