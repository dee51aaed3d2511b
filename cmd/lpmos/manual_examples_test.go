package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/filter"
)

func TestEveryExampleInTheManualParses(t *testing.T) {
	t.Parallel()
	total := 0
	err := fs.WalkDir(lpmos.ManualSource, ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".md" || file == "CHANGELOG.md" { // it describes earlier releases
			return err
		}
		page, err := fs.ReadFile(lpmos.ManualSource, file)
		if err != nil {
			return err
		}
		count, problems := checkPageExamples(string(page))
		total += count
		for _, problem := range problems {
			t.Errorf("%s: %v", file, problem)
		}
		return nil
	})
	if err != nil || total < 500 {
		t.Errorf("found %d examples: %v", total, err)
	}
	t.Logf("checked %d examples", total)
}

func TestEveryExampleInTheHelpHasValidValues(t *testing.T) {
	t.Parallel()
	for _, cmd := range everyCommand() {
		for _, args := range exampleCalls(cmd.Example) {
			err := checkExampleValues(args)
			if err != nil {
				t.Errorf("%s --help: lpmos %s: %v", cmd.CommandPath(), strings.Join(args, " "), err)
			}
		}
	}
}

func TestTheExamplesInTheHelpOverviewParse(t *testing.T) {
	t.Parallel()
	var help strings.Builder
	run(t.Context(), []string{"--help"}, &help, io.Discard)
	count, problems := checkPageExamples("```sh\n" + help.String() + "```\n")
	if count == 0 || len(problems) > 0 {
		t.Errorf("found %d examples with the problems %v", count, problems)
	}
}

func TestWrongExamplesInAPageAreFound(t *testing.T) {
	t.Parallel()
	for _, page := range []string{
		"```sh\nlpmos machine list --columns name,last-seen\n```",
		"```sh\nlpmos machine list state=broken\n```",
		"```sh\nlpmos erase --select 'memory>lots'\n```",
		"```sh\nlpmos install a --names 'web-{1..'\n```",
		"```sh\ncat a | sudo lpmos image delete a \\\n  b\n```",
		"```console\nnode$ LPMOS_NODE= lpmos up --colour\nlpmos is ready\n```",
		"> ```sh\n> lpmos machine\n> ```",
		"1. Run:\n\n   ```\n   lpmos machine lsit\n   ```",
		"Run `lpmos machine\nlsit`.",
		"Run `lpmos install --colour`.",
	} {
		count, problems := checkPageExamples(page)
		if count != 1 || len(problems) != 1 {
			t.Errorf("%q has %d examples with the problems %v, want one of each", page, count, problems)
		}
	}
}

var (
	markdownIndent = regexp.MustCompile(`(?m)^[ >]+`)
	inlineCode     = regexp.MustCompile("`([^`]+)`")
	// Elsewhere in a line, lpmos may be the name of a user, a container or the service.
	lpmosInvocation = regexp.MustCompile(`(?:^|[|;&] +|\bdo +)(?:sudo +(?:-u \S+ +)?|\w+=\S* +)*(lpmos .*)|(\$\(lpmos .*)`)
)

// checkPageExamples checks the lpmos commands in a Markdown page without running them.
func checkPageExamples(page string) (count int, problems []error) {
	check := func(line string, checks ...func([]string) error) {
		invocation := lpmosInvocation.FindStringSubmatch(line)
		if invocation == nil || strings.HasPrefix(line, "#") {
			return
		}
		for _, args := range exampleCalls(invocation[1] + invocation[2]) {
			count++
			for _, check := range checks {
				err := check(args)
				if err != nil {
					problems = append(problems, fmt.Errorf("%s: %w", line, err))
					break
				}
			}
		}
	}
	page = markdownIndent.ReplaceAllString(page, "")
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		isScript := slices.Contains([]string{"", "sh", "bash"}, block[2])
		for _, line := range exampleLines(block[3]) {
			prompted := commandLine.FindStringSubmatch(line)
			if prompted != nil {
				check(prompted[2], parseCall, checkExampleValues)
			} else if isScript {
				check(line, parseCall, checkExampleValues)
			}
		}
	}
	for _, code := range inlineCode.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		check(strings.ReplaceAll(code[1], "\n", " "), checkMention)
	}
	return count, problems
}

// checkMention checks only the command and flag names, because a sentence often omits arguments and values.
func checkMention(args []string) error {
	cmd, rest, err := rootCommand(io.Discard, io.Discard).Find(args)
	if err != nil {
		return err
	}
	if onlyGroups(cmd) && len(rest) > 0 {
		if rest[0] == strings.ToUpper(rest[0]) { // a placeholder, such as COMMAND
			return nil
		}
		if !strings.HasPrefix(rest[0], "-") {
			return fmt.Errorf("unknown command %q", rest[0])
		}
	}
	cmd.InitDefaultHelpFlag()
	for _, arg := range rest {
		flag, isFlag := strings.CutPrefix(arg, "--")
		name, _, _ := strings.Cut(flag, "=")
		if isFlag && name != "" && cmd.Flag(name) == nil {
			return fmt.Errorf("unknown flag --%s", name)
		}
	}
	return nil
}

// exampleLabels are the labels that an example may use as columns.
var exampleLabels = []string{"rack", "unit", "role"}

// checkExampleValues validates the values that a command checks only when it runs.
func checkExampleValues(args []string) error {
	cmd, rest, err := rootCommand(io.Discard, io.Discard).Find(args)
	if err != nil {
		return err
	}
	cmd.InitDefaultHelpFlag()
	err = cmd.ParseFlags(rest)
	if err != nil {
		return err
	}
	if strings.Contains(cmd.Use, "[FILTER…]") {
		err = checkExampleFilter(cli.JoinWords(cmd.Flags().Args()...))
	}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		err = errors.Join(err, checkExampleFlag(cmd, flag.Name, flag.Value.String()))
	})
	return err
}

func checkExampleFlag(cmd *cobra.Command, name, value string) (err error) {
	switch {
	case name == "select":
		err = checkExampleFilter(value)
	case name == "disk":
		_, err = settings.ParseDiskRule(value)
	case name == "names":
		_, err = settings.ParseNames(value)
	case name == "columns" && cli.SubcommandPath(cmd) == "machine list": // other lists define columns as they print
		known := slices.Concat(cli.MachineColumnNames(), exampleLabels)
		for column := range strings.SplitSeq(strings.Trim(value, "[]"), ",") {
			if !slices.Contains(known, column) && !strings.HasPrefix(column, "label:") {
				return cli.UnknownColumn(column, known)
			}
		}
	}
	return err
}

func checkExampleFilter(query string) error {
	_, err := filter.Parse(query, func(key string) bool { return slices.Contains(exampleLabels, key) })
	return err
}
