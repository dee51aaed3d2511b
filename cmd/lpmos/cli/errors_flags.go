package cli

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
)

// FlagError explains a flag that could not be parsed.
func FlagError(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); len(args) > 0 && cmd.HasAvailableSubCommands() {
		return UnknownCommand(cmd, args[0]) // in lpmos logs -f, the flag is not the problem
	}
	var invalid *pflag.InvalidValueError
	if errors.As(err, &invalid) {
		f := invalid.GetFlag()
		kinds := map[string]string{"int": "a whole number", "uint": "a whole number, 0 or more", "float": "a number",
			"bool": "true or false", "duration": "a duration such as 90s, 10m or 2h"}
		if kind := kinds[strings.TrimRight(f.Value.Type(), "0123456789")]; kind != "" {
			err = fmt.Errorf("--%s: must be %s, not %q", f.Name, kind, invalid.GetValue())
		}
	}
	return FlagUsage(cmd, err)
}

// WithFlagHint says what may have been meant by a flag that the command does not have. It needs the
// arguments, because the parser names only the letter at which it gave up.
func WithFlagHint(cmd *cobra.Command, args []string, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	typed := "--" + unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" {
		i := slices.IndexFunc(args, func(arg string) bool {
			return strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--") && strings.HasSuffix(arg, letters)
		})
		if i < 0 {
			return err
		}
		typed = args[i]
	}
	hint := flagHint(cmd, typed)
	if hint == "" {
		return err
	}
	return &Hinted{&UsageError{fmt.Errorf("unknown flag: %s", strings.Map(Harmless, typed))}, hint}
}

// flagHint is empty if there is no good guess.
func flagHint(cmd *cobra.Command, typed string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(typed, "-"), "=")
	oneDash := !strings.HasPrefix(typed, "--")
	if oneDash && cmd.Flag(name) != nil {
		return "did you mean --" + name + ", with two dashes?"
	}
	if slices.Contains([]string{"y", "yes", "f", "force", "confirm"}, name) {
		return confirmationHint(cmd)
	}
	if slices.Contains([]string{"o", "ojson", "oyaml", "owide", "output", "format"}, name) && cmd.Flag("columns") != nil {
		return "use --json for JSON output, --jq to filter it, or --columns to select table columns"
	}
	if slices.Contains([]string{"o", "ojson", "output"}, name) && cmd.Flag("output") == nil {
		return "use --json for JSON output, or --jq to filter it"
	}
	if slices.Contains([]string{"l", "selector"}, name) && cmd.Flag("select") != nil {
		return "use --select to filter by label or field, as in --select role=worker"
	}
	if oneDash && len(typed) > 2 && cmd.Flag("select") != nil {
		term := SingleQuoted(strings.Map(Harmless, typed))
		return "a filter term that starts with - is parsed as a flag; pass the whole filter to --select, as in --select " + term
	}
	var similar []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && len(name) >= 3 && (strings.HasPrefix(f.Name, name) || shared.OneTypo(name, f.Name)) {
			similar = append(similar, "--"+f.Name)
		}
	})
	if len(similar) == 0 {
		return ""
	}
	return "did you mean " + Alternatives(similar) + "?"
}

// SingleQuoted makes any text one word for a shell.
func SingleQuoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// WithUsageHint points to the command's own help if a usage error has no better advice.
func WithUsageHint(cmd *cobra.Command, err error) error {
	var usage *UsageError
	if !errors.As(err, &usage) || HintOf(err) != HintOf(&UsageError{}) {
		return err
	}
	return FlagUsage(cmd, err)
}

// confirmationHint names the flags by which this command is confirmed, to somebody who tried another's.
func confirmationHint(cmd *cobra.Command) string {
	var ways []string
	for _, name := range []string{"yes", "confirm"} {
		if f := cmd.Flag(name); f != nil && !f.Hidden {
			ways = append(ways, FlagLabel(f))
		}
	}
	if len(ways) == 0 {
		return ""
	}
	return fmt.Sprintf("use %s to skip the confirmation prompt; see %s --help", Alternatives(ways), cmd.CommandPath())
}

func FlagUsage(cmd *cobra.Command, err error) error {
	return &Hinted{&UsageError{err}, "for usage, run " + cmd.CommandPath() + " --help"}
}

// InFlagWords rewords the node's refusal of a request's field, which the user knows as a flag or an
// argument. Other errors are returned unchanged.
func InFlagWords(cmd *cobra.Command, err error) error {
	var p *client.Error
	if !errors.As(err, &p) || p.Status != http.StatusBadRequest || len(p.Errors) == 0 || UnknownRequest(err) {
		return err
	}
	refused := p.Errors[0]
	dot := strings.LastIndex(refused.Location, ".")
	if dot < 0 || !strings.HasPrefix(p.Detail, refused.Location+": ") {
		return err
	}
	return FlagUsage(cmd, fmt.Errorf("%s: %s", flagFor(cmd, refused.Location[dot+1:]), plainRule(refused.Message)))
}

// flagFor returns the given flag that shares most of a field's name, as --cap does with approval_cap.
// Without one it returns the name in words.
func flagFor(cmd *cobra.Command, field string) string {
	best := ""
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if len(f.Name) > len(best) && strings.Contains("_"+field+"_", "_"+strings.ReplaceAll(f.Name, "-", "_")+"_") {
			best = f.Name
		}
	})
	if best == "" {
		return strings.ReplaceAll(field, "_", " ")
	}
	return "--" + best
}

// plainRule rewords a message of the API's schema validator.
func plainRule(message string) string {
	if values, ok := strings.CutPrefix(message, "expected value to be one of "); ok {
		return "must be " + Alternatives(strings.Split(strings.Trim(values, `"`), ", "))
	}
	return message // the node rewords the others
}
