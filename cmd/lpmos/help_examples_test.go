package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// readOnlyCommands change nothing and write no file, as do all that are called list, show, status or
// watch. Every other command counts as one that changes something: a new one needs an example or a place here.
var readOnlyCommands = []string{
	"lpmos machine firmware",
	"lpmos audit kinds", "lpmos config reference", "lpmos node certificates", "lpmos version", "lpmos whoami",
	"lpmos completion bash", "lpmos completion fish", "lpmos completion powershell", "lpmos completion zsh",
}

func onlyReads(cmd *cobra.Command) bool {
	return onlyGroups(cmd) || slices.Contains([]string{"list", "show", "status", "watch"}, cmd.Name()) || slices.Contains(readOnlyCommands, cmd.CommandPath())
}

func TestEveryCommandThatChangesSomethingHasAnExample(t *testing.T) {
	t.Parallel()
	for _, cmd := range everyCommand() {
		if onlyReads(cmd) {
			continue
		}
		ofItself := slices.ContainsFunc(exampleCalls(cmd.Example), func(args []string) bool {
			found, _, err := cmd.Root().Find(args)
			return err == nil && found == cmd
		})
		if !ofItself {
			t.Errorf("%s has no example of itself", cmd.CommandPath())
		}
	}
}

func TestEveryExampleParses(t *testing.T) {
	t.Parallel()
	for _, cmd := range everyCommand() {
		for _, args := range exampleCalls(cmd.Example) {
			if err := parseCall(args); err != nil {
				t.Errorf("%s has the example lpmos %s: %v", cmd.CommandPath(), strings.Join(args, " "), err)
			}
		}
	}
}

func TestWrongExamplesAreFound(t *testing.T) {
	t.Parallel()
	for _, example := range []string{
		"lpmos machine lsit", "lpmos machine", "sudo lpmos up --colour", "lpmos image delete a b", "lpmos policy set --cap many",
		"lpmos lab up --demo --fleet", "cat f | lpmos image import > out", "A=$(lpmos token add)",
	} {
		if calls := exampleCalls(example); len(calls) != 1 || parseCall(calls[0]) == nil {
			t.Errorf("%s passes as %q", example, calls)
		}
	}
}

var shellQuoted = regexp.MustCompile(`'([^']*)'|"([^"]*)"`)

// exampleCalls returns the arguments of each call of lpmos in an example, as a shell would pass them.
func exampleCalls(example string) (calls [][]string) {
	for _, line := range exampleLines(example) {
		words, _ := splitExample(line)
		for start, word := range words {
			substituted := strings.HasSuffix(word, "$(lpmos")
			if word != "lpmos" && !substituted || start > 0 && slices.Contains([]string{"start", "stop"}, words[start-1]) { // the service
				continue
			}
			if !substituted && start > 0 && strings.HasPrefix(words[start-1], "--") { // a value, as in --user lpmos
				continue
			}
			var args []string
			for _, arg := range words[start+1:] {
				if strings.ContainsAny(arg[:1], "|<>&;") || strings.Contains(arg, "$(") {
					break
				}
				last := substituted && strings.HasSuffix(arg, ")")
				if last {
					arg = strings.TrimSuffix(arg, ")")
				}
				args = append(args, shellQuoted.ReplaceAllString(arg, "$1$2"))
				if last {
					break
				}
			}
			calls = append(calls, args)
		}
	}
	return calls
}

// parseCall does all that comes before a command runs.
func parseCall(args []string) error {
	cmd, rest, err := rootCommand(io.Discard, io.Discard).Find(args)
	if err != nil {
		return err
	}
	cmd.InitDefaultHelpFlag()
	if err := cmd.ParseFlags(rest); err != nil {
		return err
	}
	if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
		return err
	}
	if onlyGroups(cmd) && !cmd.Flags().Changed("help") {
		return fmt.Errorf("%s needs a command", cmd.CommandPath())
	}
	if err := cmd.ValidateRequiredFlags(); err != nil {
		return err
	}
	return cmd.ValidateFlagGroups()
}
