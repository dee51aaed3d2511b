package main

import (
	"io"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func TestInstallHelpIsShort(t *testing.T) {
	t.Parallel()
	const maxLines = 65
	for _, command := range []string{"install", "reinstall"} {
		if text := helpOf(t, command); strings.Count(text, "\n") > maxLines {
			t.Errorf("lpmos %s --help has more than %d lines:\n%s", command, maxLines, text)
		}
	}
}

func TestBriefPagesNameWhatExists(t *testing.T) {
	t.Parallel()
	for path, page := range briefPages {
		cmd, missing := commandAt(rootCommand(io.Discard, io.Discard), path+" "+page.omitsCommand)
		if missing != "" {
			t.Fatalf("lpmos %s has no command %s", path, missing)
		}
		cmd.InitDefaultHelpFlag()
		for name := range strings.FieldsSeq(page.flags) {
			if cmd.Flag(name) == nil {
				t.Errorf("lpmos %s has no flag --%s", path, name)
			}
		}
	}
}

func TestTheFullReferenceHasWhatHelpLeavesOut(t *testing.T) {
	t.Parallel()
	for path, text := range map[string]string{
		"install": "--vlan", "reinstall": "--drain", "machine allocate": "--bond", "doctor": "--boot-port", "config show": "--region",
		"machine": "\n  address ", "machine list": "--standalone", "machine export": "--format ansible",
		"preset add": "--card", "network set": "--router",
	} {
		if help := helpOf(t, strings.Fields(path)...); strings.Contains(help, text) {
			t.Errorf("lpmos %s --help has %q", path, text)
		}
		if full := outputWithExit(t, "help --all "+path, cli.ExitOK); !strings.Contains(full, text) {
			t.Errorf("lpmos help --all %s lacks %q", path, text)
		}
		cmd, _ := commandAt(rootCommand(io.Discard, io.Discard), path)
		if !strings.Contains(manPage(cmd), roff(strings.TrimSpace(text))) {
			t.Errorf("the man page of lpmos %s lacks %q", path, text)
		}
	}
}

func TestRenamedFlagsTakeBothNames(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"install a --nic 1", "install a --card 1", "machine install a --card 1", "preset set a --card 1",
		"network set eth0 --gateway none", "network set eth0 --router none"} {
		if err := parseCall(strings.Fields(line)); err != nil {
			t.Errorf("lpmos %s: %v", line, err)
		}
	}
}
