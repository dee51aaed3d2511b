package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// AddOutputFlags gives every command --jq, and the lists --columns and --quiet.
func AddOutputFlags(root *cobra.Command, node *Node) {
	root.PersistentFlags().StringVar(&node.jq, "jq", "", "filter JSON output with a jq `expression`")
	prepareOutputOf(root, node)
}

func prepareOutputOf(cmd *cobra.Command, node *Node) {
	for _, sub := range cmd.Commands() {
		prepareOutputOf(sub, node)
	}
	if !cmd.Runnable() {
		return
	}
	run := cmd.RunE
	if run == nil {
		run = func(cmd *cobra.Command, args []string) error {
			cmd.Run(cmd, args)
			return nil
		}
	}
	list := listFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkOutputFlags(cmd, node, list); err != nil {
			return FlagUsage(cmd, err)
		}
		if list != nil {
			list.notes = cmd.ErrOrStderr()
			node.List = list
		}
		if !cmd.Flags().Changed("jq") {
			return run(cmd, args)
		}
		out, err := NewJQWriter(cmd.Context(), node.jq, cmd.OutOrStdout())
		if err != nil {
			return err
		}
		node.JSON = true
		cmd.SetOut(out)
		return out.Finish(run(cmd, args))
	}
}

// SubcommandPath is the command's path without the program's name.
func SubcommandPath(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// listFlags returns nil for a command that prints no list.
func listFlags(cmd *cobra.Command) *listView {
	l, isList := Listings[SubcommandPath(cmd)]
	if !isList {
		return nil
	}
	view := &listView{listing: l}
	cmd.Flags().StringSliceVar(&view.Columns, "columns", nil, "comma-separated `names` of the columns to show")
	if l.key != "" {
		cmd.Flags().BoolVarP(&view.Quiet, "quiet", "q", false, "print only names or IDs, one per line")
	}
	return view
}

// checkOutputFlags refuses flags that ask for two forms of output.
func checkOutputFlags(cmd *cobra.Command, node *Node, list *listView) error {
	given := cmd.Flags().Changed
	var forms []string
	switch {
	case given("jq") && given("json") && !node.JSON:
		return errors.New("--jq cannot be combined with --json=false")
	case given("jq") && !printsJSON(cmd):
		return fmt.Errorf("%s has no JSON output, so --jq is not supported", cmd.CommandPath())
	case given("jq"):
		forms = append(forms, "--jq")
		if given("format") && cmd.Flag("format").Value.String() != "json" {
			forms = append(forms, "--format")
		}
	case node.JSON:
		forms = append(forms, "--json")
	}
	asCSV, _ := cmd.Flags().GetBool("csv") // false if the command has no such flag
	if asCSV {
		forms = append(forms, "--csv")
	}
	if list != nil && given("format") && cmd.Flag("format").Value.String() == "csv" && !asCSV {
		forms = append(forms, "--format")
	}
	if list != nil && given("columns") {
		if len(list.Columns) == 0 {
			return errors.New("--columns requires at least one column name")
		}
		choosesCSVColumns := SubcommandPath(cmd) == "machine list" && cmd.Flag("format").Value.String() == "csv"
		if !choosesCSVColumns {
			forms = append(forms, "--columns")
		}
	}
	if list != nil && list.Quiet {
		forms = append(forms, "--quiet")
	}
	if len(forms) > 1 {
		return fmt.Errorf("specify either %s or %s, not both", forms[0], forms[1])
	}
	return nil
}

// printsJSON is false for the commands that keep their own format even with --json.
func printsJSON(cmd *cobra.Command) bool {
	path := SubcommandPath(cmd)
	if path == "machine console" {
		return cmd.Flags().Changed("dump")
	}
	return !slices.Contains([]string{"up", "setup", "unit", "man", "lab up", "lab ssh", "machine ssh"}, path)
}
