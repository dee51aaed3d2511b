package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

var flagTitles = []string{cli.OwnFlagsTitle, cli.SystemFlagsTitle, cli.MachineFlagsTitle, cli.DiskFlagsTitle, cli.NetworkFlagsTitle, cli.RollFlagsTitle,
	cli.FaultFlagsTitle, cli.OutputFlagsTitle, cli.ConfigFlagsTitle, cli.GlobalFlagsTitle}

type flagSection struct {
	title string
	flags []*pflag.Flag
}

// flagSections returns the flags that the help lists, each section in the order of their definition.
func flagSections(cmd *cobra.Command) []flagSection {
	cmd.InitDefaultHelpFlag() // which also adds the parents' flags
	cmd.Flags().Lookup("help").Usage = "show this help"
	cmd.Flags().SortFlags = false
	byTitle := map[string][]*pflag.Flag{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			title := flagTitle(cmd, f)
			byTitle[title] = append(byTitle[title], f)
		}
	})
	var sections []flagSection
	for _, title := range flagTitles {
		if len(byTitle[title]) > 0 {
			sections = append(sections, flagSection{title, byTitle[title]})
		}
	}
	return sections
}

func flagTitle(cmd *cobra.Command, f *pflag.Flag) string {
	switch {
	case f.Annotations[cli.SectionAnnotation] != nil:
		return f.Annotations[cli.SectionAnnotation][0]
	case f.Annotations[cobra.FlagSetByCobraAnnotation] != nil, cmd.Root().PersistentFlags().Lookup(f.Name) == f:
		return cli.GlobalFlagsTitle
	case slices.Contains([]string{"columns", "quiet", "jq"}, f.Name):
		return cli.OutputFlagsTitle
	}
	return cli.OwnFlagsTitle
}

// flagText is what a flag does, with its default. Unless it is brief, it also has the flag's former name.
func flagText(f *pflag.Flag, brief bool) string {
	_, text := pflag.UnquoteUsage(f)
	if former := f.Annotations[cli.FormerNameAnnotation]; former != nil && !brief {
		text += " (also --" + former[0] + ")"
	}
	if f.NoOptDefVal != "" && cli.FlagValue(f) != "" {
		text += " (without a value: " + f.NoOptDefVal + ")"
	}
	if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
		text += " (default " + strings.Trim(f.DefValue, "[]") + ")"
	}
	return text
}
