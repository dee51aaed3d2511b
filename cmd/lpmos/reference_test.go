package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

var updateReference = flag.Bool("update", false, "rewrite the generated pages in docs/reference")

// checkReference compares a page's generated part, which is everything after its mark, with want.
func checkReference(t *testing.T, name, want string) {
	t.Helper()
	const command = "go test ./cmd/lpmos -run Reference -update"
	const mark = "<!-- generated: " + command + " -->\n"
	head, have, found := strings.Cut(readPage(t, "reference/"+name), mark)
	switch {
	case !found:
		t.Errorf("docs/reference/%s lacks the mark %q", name, mark)
	case *updateReference:
		err := os.WriteFile("../../docs/reference/"+name, []byte(head+mark+want), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	case have != want:
		t.Errorf("docs/reference/%s is out of date: run %s", name, command)
	}
}

// printedBy returns what lpmos prints to a pipe.
func printedBy(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	code := run(t.Context(), args, &stdout, &stderr)
	if code != cli.ExitOK {
		t.Fatalf("lpmos %v: exit code %d and %s", args, code, &stderr)
	}
	return stdout.String()
}

func TestTheCommandReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	var describe func(cmd *cobra.Command)
	describe = func(cmd *cobra.Command) {
		words := strings.Fields(cmd.CommandPath())[1:]
		help := printedBy(t, append([]string{"help", "--all"}, words...)...)
		if cmd.HasParent() {
			help, _, _ = strings.Cut(help, "\n"+cli.GlobalFlagsTitle+":\n")
		}
		heading := "##"
		if len(words) > 1 {
			heading = "###"
		}
		help = strings.ReplaceAll(strings.TrimSpace(help), "\n \n", "\n\n")
		fmt.Fprintf(&page, "\n%s %s\n\n```text\n%s\n```\n", heading, cmd.CommandPath(), help)
		for _, sub := range cli.Documented(cmd) {
			describe(sub)
		}
	}
	describe(rootCommand(io.Discard, io.Discard))
	checkReference(t, "commands.md", page.String())
}

func TestTheConfigurationReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	keyLine := regexp.MustCompile(`(?m)^# \(LPMOS_.*\n(?:# )?(\w+):`)
	var page strings.Builder
	for block := range strings.SplitSeq(printedBy(t, "config", "reference"), "\n\n") {
		key := keyLine.FindStringSubmatch(block)
		if key != nil {
			fmt.Fprintf(&page, "\n## `%s`\n\n```yaml\n%s\n```\n", key[1], strings.TrimSpace(block))
		}
	}
	checkReference(t, "configuration.md", page.String())
}
