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
		{"Setup and status", "up setup doctor status login-link lab"},
		{"Machines and installs", "machine install reinstall erase watch batch task pool"},
		{"Images and presets", "image preset profile"},
		{"Configuration as code", "export apply"},
		{"Hardware and network", "bmc bmc-network expectation network lease"},
		{"Authentication", "login logout whoami setup-code sso"},
		{"Users and access control", "user token session policy audit"},
		{"Cluster", "node config backup restore recover support"},
		{"Boot files", "boot-image boot-file firmware-ca"},
		{"Integrations", "api webhook inventory completion"},
		{"Utilities", "version man unit sbom"},
	},
	"lpmos machine": {
		{"View", "list show history console ssh check record"},
		{"Pools", "allocate extend return reassign"},
		{"Inventory", "add import export known-hosts set rename replace forget"},
		{"Power and boot", "power boot medium bmc bios raid cancel-job firmware"},
		{"Data protection", "protect unprotect certificate recovery-key"},
		{"Warnings", "resolve"},
		{"Advanced", "address"},
	},
	"lpmos image": {
		{"View", "list show fits catalog"},
		{"Manage", "import build prepare capture delete"},
		{"After a restore", "unregistered register"},
	},
	"lpmos task": {
		{"View", "list show"},
		{"Manage", "retry cancel"},
		{"Advanced", "create scan approve reject delete"},
	},
	"lpmos node": {
		{"View", "list status"},
		{"Membership", "token remove introduce"},
		{"Roles", "promote unpromote demote transfer-leadership"},
		{"Certificates", "authority certificates renew"},
	},
	"lpmos lab": {
		{"Virtual rack", "up sim status"},
		{"Machines", "on off reset ssh bmc"},
		{"Fault injection", "kill pause cut limit heal"},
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
