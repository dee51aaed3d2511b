package main

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/ui/api/client"
)

// flagError explains a flag that could not be parsed.
func flagError(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); len(args) > 0 && cmd.HasAvailableSubCommands() {
		return unknownCommand(cmd, args[0]) // in lpmos logs -f, the flag is not the problem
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
	return flagUsage(cmd, err)
}

func flagUsage(cmd *cobra.Command, err error) error {
	return &hinted{&usageError{err}, cmd.CommandPath() + " --help describes its arguments and flags"}
}

// inFlagWords rewords the node's refusal of a request's field, which the user knows as a flag or an
// argument. Other errors are returned unchanged.
func inFlagWords(cmd *cobra.Command, err error) error {
	var p *client.Error
	if !errors.As(err, &p) || p.Status != http.StatusBadRequest || len(p.Errors) == 0 || unknownRequest(err) {
		return err
	}
	refused := p.Errors[0]
	dot := strings.LastIndex(refused.Location, ".")
	if dot < 0 || !strings.HasPrefix(p.Detail, refused.Location+": ") {
		return err
	}
	return flagUsage(cmd, fmt.Errorf("%s: %s", flagFor(cmd, refused.Location[dot+1:]), plainRule(refused.Message)))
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
		return "must be " + alternatives(strings.Split(strings.Trim(values, `"`), ", "))
	}
	return strings.NewReplacer("expected number >=", "must be at least", "expected number <=", "must be at most",
		"expected length >=", "its length must be at least", "expected length <=", "its length must be at most",
		"expected string to match pattern", "must match").Replace(message)
}
