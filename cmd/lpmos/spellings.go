package main

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// Each job has one spelling that is taught. The others, which people guess, work too. Completion,
// man pages and help leave them out.

// otherCommands says what is taught in their place. Each is a copy of that command.
var otherCommands = map[string]string{
	"machine erase":     "erase",
	"machine install":   "install",
	"machine reinstall": "reinstall",
	"machine watch":     "watch",
	"power":             "machine power",
	"token create":      "token add",
}

// documentedAliases returns a command's aliases, except those that are only another spelling of its name.
func documentedAliases(cmd *cobra.Command) []string {
	isOtherSpelling := func(alias string) bool { return alias == "catalogue" || alias == "expect" }
	return slices.DeleteFunc(slices.Clone(cmd.Aliases), isOtherSpelling)
}

// flagAliases are taken by every command that has the taught flag, and no flag of its own by the other name.
var flagAliases = []struct{ other, taught, value string }{
	{other: "plan", taught: "dry-run"},
	{other: "hostname", taught: "names"},
	{other: "notes", taught: "note"},
	{other: "out", taught: "output"},
	{other: "csv", taught: "format", value: "csv"},
}

// otherFlags have code of their own. They are hidden in the commands that also have the flag beside.
var otherFlags = []struct{ other, beside string }{
	{"bmc", "in-service"},
	{"bmc-user", "in-service"},
}

func addOtherSpellings(root *cobra.Command) {
	for path, taught := range otherCommands {
		parent, name := commandAt(root, path)
		original, _ := commandAt(root, taught)
		addCopy(parent, name, original)
	}
	addOtherFlags(root)
}

// commandAt follows a path as far as it exists, and returns the name at which it has stopped.
func commandAt(cmd *cobra.Command, path string) (found *cobra.Command, missing string) {
	for name := range strings.FieldsSeq(path) {
		sub := subcommand(cmd, name)
		if sub == nil {
			return cmd, name
		}
		cmd = sub
	}
	return cmd, ""
}

// addCopy shares the original's code and flags, so the copy asks for the same confirmations.
func addCopy(parent *cobra.Command, name string, original *cobra.Command) {
	cmd := &cobra.Command{Use: name + strings.TrimPrefix(original.Use, original.Name()), Hidden: true,
		Short: original.Short, Long: original.Long, Example: original.Example, Args: original.Args, RunE: original.RunE}
	cmd.Flags().AddFlagSet(original.Flags())
	parent.AddCommand(cmd)
}

func addOtherFlags(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		addOtherFlags(sub)
	}
	flags := cmd.Flags()
	acceptFormerNames(flags)
	for _, f := range otherFlags {
		if flags.Lookup(f.other) != nil && flags.Lookup(f.beside) != nil {
			flags.Lookup(f.other).Hidden = true
		}
	}
	for _, alias := range flagAliases {
		taught := flags.Lookup(alias.taught)
		if taught == nil || flags.Lookup(alias.other) != nil {
			continue
		}
		if alias.value != "" && alias.value != taught.DefValue { // such as the formats of a certificate
			continue
		}
		other := flags.VarPF(flagAlias{taught.Value, flags, alias.taught, alias.value}, alias.other, "", taught.Usage)
		other.NoOptDefVal = taught.NoOptDefVal
		if alias.value != "" {
			other.NoOptDefVal = alias.value
		}
		other.Hidden = true
	}
}

func acceptFormerNames(flags *pflag.FlagSet) {
	current := map[string]string{}
	flags.VisitAll(func(f *pflag.Flag) {
		for _, former := range f.Annotations[cli.FormerNameAnnotation] {
			current[former] = f.Name
		}
	})
	if len(current) > 0 {
		flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
			return pflag.NormalizedName(cmp.Or(current[name], name))
		})
	}
}

// flagAlias sets the taught flag, which then counts as given.
type flagAlias struct {
	pflag.Value
	flags        *pflag.FlagSet
	taught, only string
}

func (a flagAlias) Set(value string) error {
	if a.only != "" && value != a.only {
		return errors.New("this flag does not accept a value")
	}
	return a.flags.Set(a.taught, value)
}
