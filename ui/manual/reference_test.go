package manual

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table in docs/reference/metrics.md")

// The table comes from the source, because a scrape lacks the metrics that have no series at the moment.
func TestTheMetricsReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	files, err := fs.Glob(repository, "ui/metrics*.go")
	if err != nil {
		t.Fatal(err)
	}
	var source string
	for _, file := range files {
		source += read(t, file)
	}
	var rows []string
	for _, m := range regexp.MustCompile(`= describe\("(\w+)", "([^"]+)"(?:, (.*))?\)`).FindAllStringSubmatch(source, -1) {
		rows = append(rows, fmt.Sprintf("| `lpmos_%s` | %s | %s |\n", m[1], strings.ReplaceAll(m[3], `"`, "`"), m[2]))
	}
	declared := strings.Count(source, "= describe(")
	if len(rows) == 0 || len(rows) != declared {
		t.Fatalf("read %d of %d metrics: write each describe call on one line, with literal strings", len(rows), declared)
	}
	slices.Sort(rows)
	want := "\n| Metric | Labels | Meaning |\n|---|---|---|\n" + strings.Join(rows, "")

	const page, command = "docs/reference/metrics.md", "go test ./ui/manual -run Metrics -update"
	const mark = "<!-- generated: " + command + " -->\n"
	head, have, found := strings.Cut(read(t, page), mark)
	switch {
	case !found:
		t.Errorf("%s lacks the mark %q", page, mark)
	case *update:
		err = os.WriteFile("../../"+page, []byte(head+mark+want), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	case have != want:
		t.Errorf("%s is out of date: run %s", page, command)
	}
}

func TestTheFilterReferenceNamesEveryField(t *testing.T) {
	t.Parallel()
	fields := names(`\{name: "(\w+)"`, read(t, "ui/filter/machine.go"))
	quantities := names(`(?m)^\t"(\w+)": +\{`, read(t, "ui/filter/hardware.go"))
	if len(fields) == 0 || len(quantities) == 0 {
		t.Fatalf("found the fields %v and the quantities %v", fields, quantities)
	}
	listed := names("`(\\w+)[`=:<>]", read(t, "docs/reference/filters.md"))
	for _, name := range slices.Concat(fields, quantities) {
		if !slices.Contains(listed, name) {
			t.Errorf("docs/reference/filters.md does not describe the field %s", name)
		}
	}
}

func TestContributorPagesAreInTheContentsButNotInTheSidebar(t *testing.T) {
	t.Parallel()
	const link = `href="/manual/development/internals"`
	sidebar, contents, _ := strings.Cut(allPages(t)[Root], "<article>")
	if strings.Contains(sidebar, link) || !strings.Contains(contents, link) {
		t.Errorf("want %s only in the article:\n%s", link, allPages(t)[Root])
	}
}
