package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// Call is one run of the program. It keeps the command that a dry run offers, which has to come after any error.
type Call struct {
	args    []string
	offered [][]string // commands, quoted for a shell
	purpose string     // of the offered command
}

type callKey struct{}

// NewCall returns the context in which to run the command with these arguments.
func NewCall(ctx context.Context, args []string) (context.Context, *Call) {
	call := &Call{args: args}
	return context.WithValue(ctx, callKey{}, call), call
}

// PrintOffer prints the offered command, if there is one.
func (c *Call) PrintOffer(w io.Writer) {
	if c.offered == nil {
		return
	}
	PrintCommands(w, c.purpose, c.offered...)
}

// PrintOfferNow prints the offered command, if there is one, instead of leaving it for the end of the program.
func PrintOfferNow(cmd *cobra.Command) {
	call, _ := cmd.Context().Value(callKey{}).(*Call)
	if call != nil {
		call.PrintOffer(cmd.ErrOrStderr())
		call.offered = nil
	}
}

// PrintCommands prints commands, whose words are quoted for a shell, so that they can be copied.
func PrintCommands(w io.Writer, purpose string, commands ...[]string) {
	if slices.Contains(slices.Concat(commands...), "-") {
		purpose += ", with the same standard input"
	}
	_, _ = fmt.Fprintln(w, purpose+":")
	for _, words := range commands {
		_, _ = fmt.Fprintln(w, FoldCommand(words, tableWidth(w)))
	}
}

// onlyForDryRuns are the flags that an offered command leaves out.
var onlyForDryRuns = []string{"--dry-run", "--plan", "--exit-code"}

// OfferCommand has a dry run end with the command that carries it out. confirmation is the flags and values that
// answer its questions. They replace those of the same names that were given.
func (n *Node) OfferCommand(cmd *cobra.Command, confirmation ...string) {
	n.offer(cmd, "to apply these changes", slices.Concat(onlyForDryRuns, confirmation), confirmation)
}

// OfferWithFlag has a refused command end with itself and one more flag. It drops --confirm, since the plan changes.
func (n *Node) OfferWithFlag(cmd *cobra.Command, purpose, flag string) {
	n.offer(cmd, purpose, []string{"--confirm"}, []string{flag})
}

func (n *Node) offer(cmd *cobra.Command, purpose string, leftOut, added []string) {
	if !n.JSON {
		OfferCommands(cmd, purpose, SameCommand(cmd, leftOut, added...))
	}
}

// OfferCommands has the program end with PrintCommands, after any error.
func OfferCommands(cmd *cobra.Command, purpose string, commands ...[]string) {
	call, _ := cmd.Context().Value(callKey{}).(*Call)
	if call != nil {
		call.purpose = purpose
		call.offered = commands
	}
}

func sudoIfUsed() []string {
	if os.Geteuid() == 0 && os.Getenv("SUDO_USER") != "" {
		return []string{"sudo"}
	}
	return nil
}

// NextCommand returns a command that follows the running one, quoted for a shell. It has the flags by which the user
// chose the node, and those of carried that the user has given.
func NextCommand(cmd *cobra.Command, args []string, carried ...string) string {
	words := slices.Concat(sudoIfUsed(), []string{"lpmos"}, args)
	carried = append(carried, "--node", "--config")
	if slices.Contains(StandaloneGroups, args[0]) {
		carried = append(carried, "--standalone")
	}
	var leftOut []string
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if name := "--" + f.Name; !slices.Contains(carried, name) {
			leftOut = append(leftOut, name)
		}
	})
	if call, _ := cmd.Context().Value(callKey{}).(*Call); call != nil {
		words = append(words, typedFlags(cmd, call.args, leftOut)...)
	}
	for i, word := range words {
		words[i] = ShellQuoted(word)
	}
	return strings.Join(words, " ")
}

// SameCommand returns the running command without some flags and with others, quoted for a shell.
func SameCommand(cmd *cobra.Command, leftOut []string, added ...string) []string {
	call, _ := cmd.Context().Value(callKey{}).(*Call)
	if call == nil {
		return nil
	}
	words := append(sudoIfUsed(), strings.Fields(cmd.CommandPath())...)
	args := cmd.Flags().Args()
	flags := append(typedFlags(cmd, call.args, leftOut), added...)
	if cmd.ArgsLenAtDash() < 0 {
		words = slices.Concat(words, args, flags)
	} else {
		words = slices.Concat(words, flags, []string{"--"}, args)
	}
	for i, word := range words {
		words[i] = ShellQuoted(word)
	}
	return words
}

// typedFlags reads the arguments again, because a parsed list or duration does not print as it was typed.
func typedFlags(cmd *cobra.Command, args, leftOut []string) (words []string) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.AddFlagSet(cmd.Flags())
	_ = flags.ParseAll(args, func(f *pflag.Flag, value string) error { // they have been parsed before
		name := "--" + f.Name
		switch {
		case slices.Contains(leftOut, name):
		case f.NoOptDefVal == "":
			words = append(words, name, withoutSecrets(f.Name, value))
		case f.NoOptDefVal == value:
			words = append(words, name)
		default:
			words = append(words, name+"="+value)
		}
		return nil
	})
	return words
}

// withoutSecrets cleans the addresses among the flags. All other secrets are in files, or are asked for.
func withoutSecrets(flag, value string) string {
	if flag == "node" {
		value, _, _ = strings.Cut(value, "#") // the code of a login link
	}
	return passwordInURL.ReplaceAllString(value, "${1}PASSWORD@")
}

var passwordInURL = regexp.MustCompile(`^(https?://[^/:]*:)[^/]*@`)

// ShellQuoted makes a text one word for a shell, with quotes only if it needs them.
func ShellQuoted(text string) string { return service.ShellWord(text) }
