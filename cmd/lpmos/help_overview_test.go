package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// outputWithExit runs a command line and returns both of its output streams.
func outputWithExit(t *testing.T, line string, want int) string {
	t.Helper()
	var out bytes.Buffer
	if got := run(t.Context(), strings.Fields(line), &out, &out); got != want {
		t.Fatalf("lpmos %s: exit code %d, want %d:\n%s", line, got, want, &out)
	}
	return out.String()
}

func TestOverviewFitsOneScreen(t *testing.T) {
	t.Parallel()
	const maxLines = 24 - 2 // a terminal also shows the manual link and the next prompt
	for _, line := range []string{"", "--help", "-h", "help"} {
		text := outputWithExit(t, line, cli.ExitOK)
		if got := strings.Count(text, "\n"); got > maxLines {
			t.Errorf("lpmos %s printed %d lines, want at most %d", line, got, maxLines)
		}
		if !strings.Contains(text, "lpmos help --all") {
			t.Errorf("lpmos %s does not point to the full list:\n%s", line, text)
		}
	}
}

func TestOverviewListsExistingCommands(t *testing.T) {
	t.Parallel()
	root := rootCommand(io.Discard, io.Discard)
	linuxOnly := map[string]bool{}
	for _, c := range hostCommands {
		linuxOnly[c.path] = true
	}
	for _, c := range everydayCommands {
		if subcommand(root, c.name) == nil {
			t.Errorf("lpmos %s does not exist", c.name)
		}
		if c.linuxOnly != linuxOnly[c.name] {
			t.Errorf("lpmos %s: linuxOnly is %t, want %t", c.name, c.linuxOnly, linuxOnly[c.name])
		}
	}
}

func TestFullHelpAndManPageListEveryCommand(t *testing.T) {
	t.Parallel()
	root := rootCommand(io.Discard, io.Discard)
	help := outputWithExit(t, "help --all", cli.ExitOK)
	man := manPage(root)
	for _, cmd := range cli.Documented(root) {
		if !strings.Contains(help, "\n  "+cmd.Name()+" ") {
			t.Errorf("lpmos help --all omits %s", cmd.Name())
		}
		if !strings.Contains(man, roff(manName(cmd))+" (1)") {
			t.Errorf("the man page omits %s", cmd.Name())
		}
	}
}

func TestOldSpellingsAreHiddenButAccepted(t *testing.T) {
	t.Parallel()
	for path := range otherCommands {
		words := strings.Fields(path)
		last := len(words) - 1
		parentHelp := outputWithExit(t, "help --all "+strings.Join(words[:last], " "), cli.ExitOK)
		if strings.Contains(parentHelp, "\n  "+words[last]+" ") {
			t.Errorf("lpmos %s is listed in help", path)
		}
		if got := helpOf(t, words...); !strings.Contains(got, "Usage:\n  lpmos "+path) {
			t.Errorf("lpmos %s --help describes a different command:\n%s", path, got)
		}
	}
	if got := helpOf(t, "image", "catalogue"); strings.Contains(got, "Aliases") || !strings.Contains(got, "--builtin") {
		t.Errorf("lpmos image catalogue --help: want the help of image catalog without aliases, got:\n%s", got)
	}
}

func TestOtherToolsVerbsSuggestACommand(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"deploy web-1 --image x":   "lpmos install MACHINE",
		"machine deploy web-1":     "lpmos install MACHINE",
		"node deploy web-1":        "lpmos install MACHINE",
		"commission":               "lpmos machine check",
		"machine commission web-1": "lpmos machine check",
		"decommission":             "lpmos machine forget",
		"node decommission n2":     "lpmos node remove",
		"Wipe":                     "lpmos erase",
		"rescue web-1":             "lpmos machine boot MACHINE rescue",
		"rebuild":                  "lpmos reinstall",
		"release":                  "lpmos machine return",
		"machine mark-broken":      "--out-of-service",
		"hostgroup create":         "lpmos preset add",
		"node add":                 "lpmos node token",
		"image wipe":               "lpmos image --help",
		"xyzzy":                    "lpmos help --all",
	} {
		if got := outputWithExit(t, line, cli.ExitUsage); !strings.Contains(got, want) {
			t.Errorf("lpmos %s printed %q, want %q", line, got, want)
		}
	}
}
