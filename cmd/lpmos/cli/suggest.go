package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// firstWords are commands that people know from other programs, with what does that job here.
var firstWords = []struct{ words, hint string }{
	{"start serve server run daemon init enable", "sudo lpmos setup starts a node as a service; lpmos up runs one in this terminal"},
	{"stop down shutdown kill disable", "sudo systemctl stop lpmos stops the service; Ctrl-C stops lpmos up"},
	{"restart", "sudo systemctl restart lpmos restarts the service; for a machine, run lpmos machine power MACHINE restart"},
	{"reboot", "for a machine, run lpmos machine power MACHINE restart"},
	{"reload", "sudo systemctl reload lpmos, or SIGHUP, makes a node read its configuration again"},
	{"log logs journal tail events", "journalctl -u lpmos shows the service's log, lpmos watch MACHINE a machine's boot, and lpmos audit who did what"},
	{"health healthz ready ping info state stats", "lpmos status shows a running node's health; lpmos doctor checks its host"},
	{"upgrade update", "install the newer package, or replace this program and restart the node; in a cluster, one node at a time (docs/upgrade.md)"},
	{"uninstall purge", "remove the package with apt or dnf; docs/install.md lists what stays"},
	{"ps ls list top jobs host hosts servers", "lpmos machine list shows machines, lpmos task list installs, and lpmos node list the cluster"},
	{"rm del delete remove", "say what to remove, as in lpmos machine rm MACHINE or lpmos image rm NAME"},
	{"check test validate diagnose debug", "lpmos config check checks the configuration, lpmos doctor this host; lpmos support writes a file for a bug report"},
	{"cluster join", "lpmos node list shows the cluster; lpmos node token prints the command that adds a node"},
	{"dashboard ui web open browse", "sudo lpmos login-link prints a link that opens the dashboard"},
	{"deploy provision", "lpmos install MACHINE installs a system on a machine"},
	{"get describe view", "the noun comes first, as in lpmos machine list or lpmos machine show MACHINE"},
	{"auth", "lpmos login signs in, lpmos whoami shows who you are, and lpmos logout signs out"},
	{"ssh", "lpmos machine show MACHINE has the ssh command of an installed machine; lpmos machine console MACHINE opens its console"},
	{"demo try", "lpmos lab up runs nodes and virtual machines on a private network"},
}

// laterWords are the same for words that follow a noun.
var laterWords = []struct{ group, words, hint string }{
	{"machine", "log logs events", "lpmos watch MACHINE follows its boot, lpmos machine console MACHINE shows its console, and lpmos audit --machine MACHINE who did what"},
	{"machine", "provision deploy", "lpmos install MACHINE installs a system on a machine"},
	{"node", "add create new join", "lpmos node token --setup prints the command that adds a node"},
	{"lab", "down stop destroy", "Ctrl-C in the terminal of lpmos lab up stops the rack"},
}

// synonyms are verbs that people use for one another.
var synonyms = [][]string{
	{"list", "ls", "ps"},
	{"show", "view", "get", "info", "describe", "inspect", "status"},
	{"add", "create", "new", "import", "upload"},
	{"delete", "remove", "rm", "del", "forget", "revoke"},
	{"allocate", "take", "acquire", "reserve", "claim"},
	{"set", "edit", "update", "change"},
	{"check", "validate", "test"},
	{"up", "start"},
}

func UnknownCommand(group *cobra.Command, word string) error {
	err := &UsageError{fmt.Errorf("unknown command %q", group.CommandPath()+" "+word)}
	return &Hinted{err, suggest(group, strings.ToLower(word))}
}

// suggest goes by meaning before spelling, and would rather say nothing than guess: cobra's own
// suggestions lead from restart to restore.
func suggest(group *cobra.Command, word string) string {
	for _, first := range firstWords {
		if !group.HasParent() && slices.Contains(strings.Fields(first.words), word) {
			return first.hint
		}
	}
	for _, later := range laterWords {
		if group.Name() == later.group && slices.Contains(strings.Fields(later.words), word) {
			return later.hint
		}
	}
	var same, below, similar []string
	for _, cmd := range Documented(group) {
		name := cmd.Name()
		if name == word || cmd.HasAlias(word) || slices.ContainsFunc(synonyms, func(s []string) bool { return slices.Contains(s, word) && slices.Contains(s, name) }) {
			same = append(same, cmd.CommandPath())
		}
		for _, sub := range Documented(cmd) {
			if sub.Name() == word {
				below = append(below, sub.CommandPath())
			}
		}
		if len(word) >= 3 && strings.HasPrefix(name, word) || len(name) >= 4 && (strings.HasPrefix(word, name) || oneTypo(word, name)) {
			similar = append(similar, cmd.CommandPath())
		}
	}
	for _, found := range [][]string{below, same, similar} {
		if len(found) > 0 {
			return "did you mean " + Alternatives(found) + "?"
		}
	}
	return group.CommandPath() + " --help lists the commands"
}

// oneTypo reports whether the words differ by one wrong, missing or extra letter, or two swapped ones.
func oneTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && b == a[1:]+a[:1]
}

// Alternatives reads "a, b or c".
func Alternatives(all []string) string {
	last := len(all) - 1
	if last == 0 {
		return all[0]
	}
	return strings.Join(all[:last], ", ") + " or " + all[last]
}

// Documented returns the subcommands that the help lists.
func Documented(cmd *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return !c.IsAvailableCommand() })
}
