package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func TestGuessedVerbsLeadToTheHarmlessCommand(t *testing.T) {
	t.Parallel()
	root := rootCommand(io.Discard, io.Discard)
	for typed, want := range map[string]string{
		"machine rm": "machine forget", "machines delete": "machine forget", "machine remove": "machine forget",
		"machines ls": "machine list", "batches ls": "batch list", "machine certificate ls": "machine certificate list",
		"image remove": "image delete", "profile delete": "profile remove", "token rm": "token revoke",
		"session rm": "session end", "lease rm": "lease release",
		"batch rm": "batch", "lab rm": "lab", "rm": "", // these are unknown commands
	} {
		cmd, _, err := root.Find(strings.Fields(typed))
		if err != nil || cmd.CommandPath() != cli.JoinWords("lpmos", want) {
			t.Errorf("lpmos %s is %s, want lpmos %s: %v", typed, cmd.CommandPath(), want, err)
		}
	}
}

func TestTheAuditIsListedLikeTheRest(t *testing.T) {
	t.Parallel()
	for line, accepted := range map[string]bool{"audit ls --limit 5": true, "audit list": true, "audit rm": false, "audit ls now": false} {
		if err := parseCall(strings.Fields(line)); (err == nil) != accepted {
			t.Errorf("lpmos %s: %v", line, err)
		}
	}
}

func TestWhatIsListedCanBeRemovedByEveryVerb(t *testing.T) {
	t.Parallel()
	kept := []string{"lpmos batch", "lpmos machine certificate"} // records, which nobody removes
	for _, parent := range everyCommand() {
		list := subcommand(parent, "list")
		if subcommand(parent, "ls") != list {
			t.Errorf("%s ls is not its list", parent.CommandPath())
		}
		remove := subcommand(parent, "rm")
		if subcommand(parent, "delete") != remove || subcommand(parent, "remove") != remove {
			t.Errorf("%s rm, delete and remove differ", parent.CommandPath())
		}
		if list != nil && remove == nil && !slices.Contains(kept, parent.CommandPath()) {
			t.Errorf("%s has no rm", parent.CommandPath())
		}
		if removing := slices.DeleteFunc(cli.Documented(parent), func(c *cobra.Command) bool { return !removes(c) }); len(removing) > 1 {
			t.Errorf("%s rm could mean %s or %s", parent.CommandPath(), removing[0].Name(), removing[1].Name())
		}
	}
}
