package main

import (
	"bytes"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// everyCommand returns the commands that the help lists, the root first.
func everyCommand() []*cobra.Command {
	all := []*cobra.Command{rootCommand(io.Discard, io.Discard)}
	for i := 0; i < len(all); i++ {
		all = append(all, cli.Documented(all[i])...)
	}
	return all
}

func helpOf(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if code := run(t.Context(), append(args, "--help"), &stdout, &stderr); code != cli.ExitOK {
		t.Fatalf("lpmos %v --help: exit code %d and %s", args, code, &stderr)
	}
	return stdout.String()
}

func TestNoLineOfHelpIsOver80Columns(t *testing.T) {
	t.Parallel()
	for _, cmd := range everyCommand() {
		for line := range strings.SplitSeq(helpOf(t, strings.Fields(cmd.CommandPath())[1:]...), "\n") {
			if cli.TextWidth(line) > 80 || strings.ContainsAny(line, "\t\x1b") {
				t.Errorf("%s --help has a line of %d columns: %q", cmd.CommandPath(), cli.TextWidth(line), line)
			}
		}
	}
}

func TestHelpFitsANarrowTerminal(t *testing.T) {
	t.Parallel()
	for _, cmd := range everyCommand() {
		for line := range strings.SplitSeq(helpText(cmd, &helpPage{width: 60}), "\n") {
			words, _ := splitExample(strings.TrimSuffix(line, `\`))
			if cli.TextWidth(line) > 60 && len(words) != 1 {
				t.Errorf("%s --help could break this line: %q", cmd.CommandPath(), line)
			}
		}
	}
}

func TestHelpIsAsWideAsTheTerminal(t *testing.T) {
	t.Parallel()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = screen.Close() }()
	for columns, want := range map[uint16]int{0: 80, 10: 40, 72: 72, 250: 100} {
		if err := unix.IoctlSetWinsize(int(screen.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: columns}); err != nil {
			t.Fatal(err)
		}
		if got := helpWidth(screen); got != want {
			t.Errorf("on %d columns the help has %d, want %d", columns, got, want)
		}
	}
}

func TestLongListsOfCommandsAreInGroups(t *testing.T) {
	t.Parallel()
	for _, parent := range everyCommand() {
		for _, group := range groupsOf(parent) {
			switch {
			case group.title == otherCommandsTitle:
				t.Errorf("%s is in none of commandGroups", group.commands[0].CommandPath())
			case len(group.commands) == 0 || len(group.commands) > 9:
				t.Errorf("%s has %d commands under the title %q; see commandGroups", parent.CommandPath(), len(group.commands), group.title)
			}
		}
	}
}

// Programs have found commands and flags in this way since the first release.
func TestHelpListsEveryCommandAndFlag(t *testing.T) {
	t.Parallel()
	for _, cmd := range everyCommand() {
		text := helpText(cmd, &helpPage{width: widestHelp})
		_, list, _ := strings.Cut(text, "Available Commands:\n")
		list, _, _ = strings.Cut(list, "\n\n")
		for _, sub := range cli.Documented(cmd) {
			if strings.Count("\n"+list, "\n  "+sub.Name()+" ") != 1 {
				t.Errorf("%s is not listed once", sub.CommandPath())
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if listed := regexp.MustCompile(`(?m)^  (-\w, )?--` + f.Name + `[ \[\n]`).MatchString(text); listed == f.Hidden {
				t.Errorf("%s --%s: listed is %t, hidden is %t", cmd.CommandPath(), f.Name, listed, f.Hidden)
			}
		})
	}
}

func TestOwnFlagsComeFirst(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"doctor":  `\nFlags:\n  --listen-for DURATION .*\n.*\n\nConfiguration Flags:\n(?s:.*)--boot-port PORT (?s:.*)\nGlobal Flags:\n`,
		"install": `(?s)\nFlags:\n.*--dry-run.*\nOS Flags:\n  --image .*\nDisk Flags:\n  --disk .*\nNetwork Flags:\n.*--vlan .*\nGlobal Flags:\n`,
	} {
		if got := outputWithExit(t, "help --all "+command, cli.ExitOK); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("lpmos help --all %s is not like %s:\n%s", command, want, got)
		}
	}
}

func TestLayoutOfAPage(t *testing.T) {
	t.Parallel()
	cmd := &cobra.Command{Use: "paint WALL", Run: func(*cobra.Command, []string) {},
		Long: "Paints a wall,\nand waits until the last of the coats is dry.\n\n  matt   does not shine, not even in the light of noon\n  gloss  shines",
		Example: "  # In two coats, which is what most of the older walls need\n" +
			"  lpmos paint north --coats 2 \\\n    --note 'mind  the # cat' --sand=fine   # slow"}
	cmd.Flags().String("note", "", "what to tell the painter before the first of the coats")
	cmd.Flags().IntP("coats", "c", 1, "how many")
	cmd.Flags().String("sand", "", "with `fine or coarse` paper")
	cmd.Flag("sand").NoOptDefVal = "fine"
	(&cobra.Command{Use: "lpmos"}).AddCommand(cmd)
	want := `Paints a wall, and waits until the last of the
coats is dry.

  matt   does not shine, not even in the light of
         noon
  gloss  shines

Usage:
  lpmos paint WALL [flags]

Examples:
  # In two coats, which is what most of the older
  # walls need
  # slow
  lpmos paint north --coats 2 \
      --note 'mind  the # cat' --sand=fine

Flags:
  --note NOTE
        what to tell the painter before the first
        of the coats
  -c, --coats NUMBER
        how many (default 1)
  --sand[=fine|coarse]
        with fine or coarse paper (without a
        value: fine)

Global Flags:
  -h, --help  show this help
`
	if diff := cmp.Diff(want, helpText(cmd, &helpPage{width: 50})); diff != "" {
		t.Error(diff)
	}
}

func FuzzHelpKeepsEveryWord(f *testing.F) {
	f.Add("Some prose.\n\n  name  its text\n\tlpmos up --name 'a b' # why", uint8(0))
	f.Add("  it's \"open\n #\n  …  "+strings.Repeat("long", 30), uint8(60))
	f.Fuzz(func(t *testing.T, text string, extra uint8) {
		p := &helpPage{width: narrowestHelp + int(extra)}
		p.prose(text)
		// Comments move, and marks are added where a comment or a command is continued.
		letters := func(s string) []rune {
			all := []rune(strings.NewReplacer("#", "", `\`, "").Replace(strings.Join(strings.Fields(string([]rune(s))), "")))
			slices.Sort(all)
			return all
		}
		if !slices.Equal(letters(text), letters(p.text.String())) {
			t.Errorf("%q became %q", text, p.text.String())
		}
	})
}
