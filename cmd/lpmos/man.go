package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func manCommand() *cobra.Command {
	return &cobra.Command{Use: "man DIR", Short: "Generate man pages for all commands",
		Example: "  sudo lpmos man /usr/local/share/man/man1",
		Args:    cli.Exactly(1, "an output directory, such as /usr/local/share/man/man1; to read the help now, run lpmos help"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			return writeManPages(args[0], cmd.Root())
		}}
}

func writeManPages(dir string, cmd *cobra.Command) error {
	for _, c := range cli.Documented(cmd) {
		if err := writeManPages(dir, c); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, manName(cmd)+".1"), []byte(manPage(cmd)), 0o644)
}

func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// manPage is a command's help in the format of man(7). It has no date, so that it is reproducible.
func manPage(cmd *cobra.Command) string {
	var b, commands strings.Builder
	section := func(title, body string) {
		if body != "" {
			fmt.Fprintf(&b, ".SH %s\n%s", title, body)
		}
	}
	for _, group := range groupsOf(cmd) {
		if group.title != "" {
			fmt.Fprintf(&commands, ".SS %s\n", roff(group.title))
		}
		for _, c := range group.commands {
			fmt.Fprintf(&commands, ".TP\n.BR %s (1)\n%s\n", roff(manName(c)), roff(c.Short))
		}
	}
	fmt.Fprintf(&b, ".TH %s 1 \"\" \"lpmos %s\" \"LPMOS Manual\"\n.nh\n.ad l\n", strings.ToUpper(manName(cmd)), cmd.Root().Version)
	section("NAME", manName(cmd)+` \- `+roff(cmd.Short)+"\n")
	section("SYNOPSIS", roff(strings.Join(usageLines(cmd), "\n.br\n"))+"\n")
	section("DESCRIPTION", manText(cmd.Long))
	section("ALIASES", manText(strings.Join(documentedAliases(cmd), ", ")))
	section("COMMANDS", commands.String())
	for _, s := range flagSections(cmd) {
		section(strings.ToUpper(strings.Replace(s.title, "Flags", "Options", 1)), manFlags(s.flags))
	}
	if cmd.HasParent() {
		section("EXAMPLES", manText(cmd.Example))
		section("SEE ALSO", ".BR "+roff(manName(cmd.Parent()))+" (1)\n")
	} else {
		section("EXIT STATUS", manText(exitCodesHelp))
		section("GETTING STARTED", manText(cmd.Example))
	}
	return b.String()
}

func manFlags(flags []*pflag.Flag) string {
	var b strings.Builder
	for _, f := range flags {
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		fmt.Fprintf(&b, ".TP\n\\fB%s\\fR \\fI%s\\fR\n%s", roff(name), roff(cli.FlagValue(f)), manText(flagText(f, false)))
	}
	return b.String()
}

// manText lets prose flow, and keeps indented lines, which are commands and tables, as they are.
func manText(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		switch line = strings.TrimRight(line, " \n"); {
		case line == "":
			b.WriteString(".PP\n")
		case line[0] == ' ' || line[0] == '\t':
			b.WriteString(".nf\n" + roff(line) + "\n.fi\n")
		default:
			b.WriteString(roff(line) + "\n")
		}
	}
	return b.String()
}

// roffEscapes covers the characters that roff would interpret, or replace with ones that a shell does not know.
var roffEscapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`)

// roff escapes one line of text.
func roff(line string) string {
	if strings.HasPrefix(line, ".") {
		return `\&` + roffEscapes.Replace(line)
	}
	return roffEscapes.Replace(line)
}
