package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// commandGroups sorts the subcommands of the larger commands under titles, the most used first.
var commandGroups = map[string][]struct{ title, names string }{
	"lpmos": {
		{"Start here", "up setup doctor status login-link lab"},
		{"Machines and installs", "machine install reinstall erase watch batch task pool"},
		{"What is installed", "image preset profile"},
		{"A site in git", "export apply"},
		{"Hardware and network", "bmc bmc-network expectation network lease"},
		{"Signing in", "login logout whoami setup-code sso"},
		{"People and rules", "user token session policy audit"},
		{"The cluster", "node config backup restore recover support"},
		{"What machines boot", "boot-image boot-file firmware-ca"},
		{"Other programs", "api webhook inventory completion"},
		{"This program", "version man unit sbom"},
	},
	"lpmos machine": {
		{"Look", "list show history console check record"},
		{"Take from a pool", "allocate extend return reassign"},
		{"Keep records", "add import export known-hosts set rename forget"},
		{"Power and boot", "power boot medium bmc"},
		{"Protect data", "protect unprotect certificate"},
		{"Answer a warning", "resolve"},
		{"Advanced", "address"},
	},
	"lpmos task": {
		{"Look", "list show"},
		{"Decide", "approve reject retry cancel"},
		{"Advanced", "create scan delete"},
	},
	"lpmos node": {
		{"Look", "list status"},
		{"Add and remove", "token remove introduce"},
		{"Change roles", "promote demote transfer-leadership"},
		{"Certificates", "authority certificates renew"},
	},
	"lpmos lab": {
		{"Run a rack", "up sim status"},
		{"Use its machines", "on off reset ssh bmc"},
		{"Make its nodes fail", "kill pause cut limit heal"},
	},
}

// otherCommandsTitle is over the commands that commandGroups has missed.
const otherCommandsTitle = "Other commands"

type commandGroup struct {
	title    string // empty if it is the only group
	commands []*cobra.Command
}

// groupsOf returns a command's subcommands as the help lists them.
func groupsOf(parent *cobra.Command) []commandGroup {
	var groups []commandGroup
	rest := cli.Documented(parent)
	for _, planned := range commandGroups[parent.CommandPath()] {
		group := commandGroup{title: planned.title}
		for name := range strings.FieldsSeq(planned.names) {
			i := slices.IndexFunc(rest, func(c *cobra.Command) bool { return c.Name() == name })
			if i >= 0 {
				group.commands = append(group.commands, rest[i])
				rest = slices.Delete(rest, i, i+1)
			}
		}
		groups = append(groups, group)
	}
	if len(rest) == 0 {
		return groups
	}
	slices.SortStableFunc(rest, func(a, b *cobra.Command) int { return cmp.Compare(verbRank(a), verbRank(b)) })
	if len(groups) == 0 {
		return []commandGroup{{commands: rest}}
	}
	return append(groups, commandGroup{otherCommandsTitle, rest})
}

// verbRank orders a short list of commands: look, add, change, whatever else there is, and remove.
func verbRank(cmd *cobra.Command) int {
	first := []string{"list", "show", "watch", "catalog", "add", "create", "import", "set"}
	if i := slices.Index(first, cmd.Name()); i >= 0 {
		return i
	}
	if removes(cmd) {
		return len(first) + 1
	}
	return len(first)
}
