package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// Help is as wide as the terminal, within these limits.
const (
	narrowestHelp = 40
	widestHelp    = 100
	pipedHelp     = 80
)

// printHelp is the help function of every command.
func printHelp(cmd *cobra.Command, _ []string) {
	out := cmd.OutOrStdout()
	render := helpText
	if showsOverview(cmd) {
		render = overviewText
	}
	_, _ = fmt.Fprint(out, render(cmd, &helpPage{width: helpWidth(out), bold: cli.Colourful(out), brief: !wantsAll(cmd)}))
	page := pageOfCommand(cmd)
	if page != "" && cli.IsTerminal(out) {
		if !showsOverview(cmd) { // the overview has no line to spare
			cli.Row(out)
		}
		cli.PointToManual(cmd, out, page)
	}
}

func helpWidth(w io.Writer) int {
	file, ok := w.(*os.File)
	if !ok {
		return pipedHelp
	}
	columns := cli.TerminalColumns(file)
	if columns == 0 {
		return pipedHelp
	}
	return min(max(columns, narrowestHelp), widestHelp)
}

// helpText is a command's page of help.
func helpText(cmd *cobra.Command, p *helpPage) string {
	brief := p.briefOf(cmd)
	p.prose(firstParts(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n", brief.paragraphs))

	p.section("Usage")
	for _, line := range usageLines(cmd) {
		p.flow("  ", "      ", line)
	}
	if aliases := documentedAliases(cmd); len(aliases) > 0 {
		p.section("Aliases")
		p.flow("  ", "  ", cmd.Name()+", "+strings.Join(aliases, ", "))
	}
	p.commands(cmd)
	if cmd.HasExample() && cmd.HasParent() {
		p.section("Examples")
		p.examples(firstParts(cmd.Example, "\n  #", brief.examples))
	}
	p.flags(cmd)
	if !cmd.HasParent() {
		p.section("Exit Codes")
		p.flow("  ", "  ", exitCodesHelp)
		// The full list is longer than a screen, and its end is what stays in view.
		p.section("Getting Started")
		p.examples(cmd.Example)
	}
	if cmd.HasAvailableSubCommands() {
		p.line("")
		p.flow("", "", commandHelpHint(cmd))
	}
	if brief != (briefPage{}) {
		p.line("")
		p.flow("", "", brief.note)
		p.flow("", "", "Run 'lpmos help --all "+cli.SubcommandPath(cmd)+"' for the full reference.")
	}
	return p.text.String()
}

func commandHelpHint(parent *cobra.Command) string {
	return "Run '" + parent.CommandPath() + " COMMAND --help' for flags and examples."
}

// usageLines are the ways to call a command: by itself, with a subcommand, or both.
func usageLines(cmd *cobra.Command) []string {
	var lines []string
	if !onlyGroups(cmd) {
		lines = append(lines, cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		lines = append(lines, cmd.CommandPath()+" COMMAND [flags]")
	}
	return lines
}

// commands lists the subcommands. Programs read this list from its heading to the first empty line,
// so the lines between its groups hold a space.
func (p *helpPage) commands(cmd *cobra.Command) {
	if !cmd.HasAvailableSubCommands() {
		return
	}
	nameWidth := 0
	for _, sub := range cli.Documented(cmd) {
		nameWidth = max(nameWidth, len(sub.Name()))
	}
	p.section("Available Commands")
	for _, group := range groupsOf(cmd) {
		listed := slices.DeleteFunc(group.commands, func(c *cobra.Command) bool { return c.Name() == p.briefOf(cmd).omitsCommand })
		if group.title != "" && len(listed) > 0 {
			p.line(" ")
			p.line(" " + p.strong(group.title))
		}
		for _, sub := range listed {
			p.entry("  "+sub.Name(), nameWidth+4, sub.Short)
		}
	}
}

// widestFlag limits the column of flags. A longer flag has its text on the next line.
const widestFlag = 28

func (p *helpPage) flags(cmd *cobra.Command) {
	for _, section := range flagSections(cmd) {
		section.flags = slices.DeleteFunc(section.flags, func(f *pflag.Flag) bool { return p.omitsFlag(cmd, f) })
		if len(section.flags) == 0 {
			continue
		}
		column := 0
		for _, f := range section.flags {
			if width := cli.TextWidth(cli.FlagLabel(f)); width <= widestFlag {
				column = max(column, width)
			}
		}
		p.section(section.title)
		for _, f := range section.flags {
			p.entry("  "+cli.FlagLabel(f), cmp.Or(column, widestFlag)+4, flagText(f, p.brief))
		}
	}
}

// exampleLines returns an example's lines without their indentation. A command that is continued with
// a backslash is one line.
func exampleLines(example string) []string {
	lines := strings.Split(strings.ReplaceAll(strings.Trim(example, "\n"), "\\\n", " "), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(line)
	}
	return lines
}
