package main

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// checkRepeatedFlags refuses a second, different value for a flag that takes one, since the parser would keep only
// the last. It sets no flag, and leaves all other mistakes to the parser.
func checkRepeatedFlags(root *cobra.Command, args []string) error {
	cmd, rest, err := root.Find(args)
	if err != nil || cmd == root { // also a request for completions
		return nil
	}
	flags := cmd.Flags()
	flags.AddFlagSet(cmd.InheritedFlags())
	given, repeated := map[string]string{}, ""
	_ = flags.ParseAll(rest, func(f *pflag.Flag, value string) error {
		if alias, isAlias := f.Value.(flagAlias); isAlias {
			f = flags.Lookup(alias.taught)
		}
		_, addsUp := f.Value.(pflag.SliceValue)
		earlier, wasGiven := given[f.Name]
		if wasGiven && earlier != value && !addsUp {
			repeated = f.Name
		}
		given[f.Name] = value
		return nil
	})
	if repeated == "" {
		return nil
	}
	// The values are not shown, because some are secret.
	err = fmt.Errorf("--%s takes one value, but was given more than once with different values", repeated)
	if repeated == "select" {
		return &cli.Hinted{Err: &cli.UsageError{Err: err}, Hint: "put all terms in one filter, as in --select 'rack=r7 -name=db1'"}
	}
	return cli.FlagUsage(cmd, err)
}
