package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/shared"
)

// firstWords are commands that people know from other programs, with what does that job here.
var firstWords = []struct{ words, hint string }{
	{"start serve server run daemon init enable", "start a node as a service with sudo lpmos setup, or in this terminal with lpmos up"},
	{"stop down shutdown kill disable", "stop the service with sudo systemctl stop lpmos, or press Ctrl-C to stop lpmos up"},
	{"restart", "restart the service with sudo systemctl restart lpmos; to reboot a machine, run lpmos machine power MACHINE restart"},
	{"reboot", "to reboot a machine, run lpmos machine power MACHINE restart"},
	{"reload", "to reload the node configuration, run sudo systemctl reload lpmos, or send SIGHUP"},
	{"log logs journal tail events", "for the service log, run journalctl -u lpmos; for boot progress, lpmos watch MACHINE; for the audit log, lpmos audit"},
	{"health healthz ready ping info state stats", "check a running node with lpmos status, or its host with lpmos doctor"},
	{"upgrade update", "install the newer package, or replace the binary and restart the node; upgrade a cluster one node at a time (docs/upgrade.md)"},
	{"uninstall purge", "remove the package with apt or dnf; see docs/install.md for the files left behind"},
	{"ps ls list top jobs host hosts servers", "list machines with lpmos machine list, installs with lpmos task list, or cluster nodes with lpmos node list"},
	{"rm del delete remove", "specify what to remove, as in lpmos machine rm MACHINE or lpmos image rm NAME"},
	{"check test validate diagnose debug", "check the configuration with lpmos config check, or this host with lpmos doctor; for a support bundle, run lpmos support"},
	{"cluster join controller rack-controller conductor proxy", "list cluster nodes with lpmos node list; to add a node, get its join command with lpmos node token"},
	{"dashboard ui web open browse", "to get a dashboard sign-in link, run sudo lpmos login-link"},
	{"get describe view", "the noun comes first, as in lpmos machine list or lpmos machine show MACHINE"},
	{"auth", "sign in with lpmos login, show the current user with lpmos whoami, or sign out with lpmos logout"},
	{"ssh", "to log in to an installed machine, run lpmos machine ssh MACHINE; for its console, lpmos machine console MACHINE"},
	{"baremetal", "to manage servers, see lpmos machine --help"},
	{"inspect", "view hardware with lpmos machine show MACHINE, or test it with lpmos machine check MACHINE"},
	{"acquire", "to get a machine from a pool, use lpmos machine allocate"},
	{"boot-resources boot-sources os distro", "list imported OS images with lpmos image list, or available images with lpmos image catalog"},
	{"hostgroup template", "to save install settings for reuse, use lpmos preset add"},
	{"subnet subnets fabric fabrics vlan vlans dhcp", "list networks with lpmos network list, or DHCP leases with lpmos lease list"},
	{"demo try", "to try LPMOS with virtual machines on a private network, run lpmos lab up"},
}

// laterWords are the same for words that follow a noun.
var laterWords = []struct{ group, words, hint string }{
	{"machine", "log logs events", "for boot progress, run lpmos watch MACHINE; for the console, lpmos machine console MACHINE; for the audit log, lpmos audit --machine MACHINE"},
	{"node", "add create new join", "to add a cluster node, get its join command with lpmos node token --setup; to add a server to provision, use lpmos machine add"},
	{"node", "decommission retire", "remove a cluster node with lpmos node remove; to wipe a provisioned server, use lpmos erase MACHINE"},
	{"lab", "down stop destroy", "to stop the lab, press Ctrl-C in the terminal running lpmos lab up"},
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
	if hint := provisioningHint(group, word); hint != "" {
		return hint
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
		if len(word) >= 3 && strings.HasPrefix(name, word) || len(name) >= 4 && (strings.HasPrefix(word, name) || shared.OneTypo(word, name)) {
			similar = append(similar, cmd.CommandPath())
		}
	}
	for _, found := range [][]string{below, same, similar} {
		if len(found) > 0 {
			return "did you mean " + Alternatives(found) + "?"
		}
	}
	if !group.HasParent() {
		return "to list all commands, run lpmos help --all"
	}
	return "to list the commands, run " + group.CommandPath() + " --help"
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
