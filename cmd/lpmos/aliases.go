package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// addAliases lets people guess: ls lists, add adds, and rm, delete and remove all remove, whatever a command calls
// that. What can be listed can also be named in the plural.
func addAliases(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		switch {
		case cmd.Name() == "list":
			addAlias(cmd, "ls")
		case slices.Contains([]string{"create", "import"}, cmd.Name()), cmd.CommandPath() == "lpmos expectation set":
			addAlias(cmd, "add")
		case removes(cmd):
			addAlias(cmd, "rm", "delete", "remove")
		case onlyGroups(cmd) && subcommand(cmd, "list") != nil:
			addAlias(cmd, pluralCommand(cmd.Name()))
		}
		addAliases(cmd)
	}
}

// removes reports whether a command takes one thing out of its parent's list. Erasing a machine and
// cancelling a batch are not that: they affect disks, and so have to be asked for by name.
func removes(cmd *cobra.Command) bool {
	return slices.Contains([]string{"delete", "remove", "forget", "revoke"}, cmd.Name()) ||
		slices.Contains([]string{"lpmos session end", "lpmos lease release"}, cmd.CommandPath())
}

// addAlias never takes a name that means something already.
func addAlias(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		if subcommand(cmd.Parent(), name) == nil {
			cmd.Aliases = append(cmd.Aliases, name)
		}
	}
}

// subcommand returns the command with this name or alias, or nil.
func subcommand(parent *cobra.Command, name string) *cobra.Command {
	for _, cmd := range parent.Commands() {
		if cmd.Name() == name || cmd.HasAlias(name) {
			return cmd
		}
	}
	return nil
}

func pluralCommand(noun string) string {
	if strings.HasSuffix(noun, "ch") {
		return noun + "es"
	}
	return noun + "s"
}

// withList lets a command that is itself a list be followed by list or ls, as the others are.
func withList(cmd *cobra.Command) *cobra.Command {
	check := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 && (args[0] == "list" || args[0] == "ls") {
			return nil
		}
		return check(cmd, args)
	}
	return cmd
}
