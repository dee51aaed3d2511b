package installcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// addWithout is for commands whose settings are laid over those of a preset or an earlier install.
func (s *settingsFlags) addWithout(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&s.without, "without", nil, "`settings` to omit from the preset or previous install: "+optionalFlags())
	cmd.Flags().BoolVar(&s.given.AllowUnencrypted, "allow-unencrypted", false, "confirm an unencrypted OS for machines that are encrypted, or whose assigned preset is")
	cli.ListFlagsUnder(cmd, cli.SystemFlagsTitle, "without", "allow-unencrypted")
	s.addSkipClear(cmd)
}

// addSkipClear is for commands that install. A preset cannot have the setting.
func (s *settingsFlags) addSkipClear(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&s.given.SkipClear, "skip-clear", false, "do not overwrite used OS disks before an encrypted install; their old data stays readable")
	cli.ListFlagsUnder(cmd, cli.DiskFlagsTitle, "skip-clear")
}

func optionalFlags() string {
	return strings.ReplaceAll(strings.Join(settings.Optional(), ", "), "_", "-")
}

func settingOf(flag string) string { return strings.ReplaceAll(strings.TrimSpace(flag), "-", "_") }

// switchedOff returns the settings that --without names, and those whose own flag says no.
func (s *settingsFlags) switchedOff(cmd *cobra.Command) (names []string, err error) {
	for _, flag := range s.without {
		if !slices.Contains(settings.Optional(), settingOf(flag)) {
			return nil, &cli.UsageError{Err: fmt.Errorf("--without accepts %s, not %.40q", optionalFlags(), flag)}
		}
		names = append(names, settingOf(flag))
	}
	for _, flag := range []string{"mirror", "fast-boot", "keep-root-size"} {
		if cmd.Flags().Changed(flag) && cmd.Flag(flag).Value.String() == "false" {
			names = append(names, settingOf(flag))
		}
	}
	if s.others == "none" || s.others == "false" {
		names = append(names, "erase_others")
	}
	return names, nil
}

// errEmptyFlag refuses an empty value, which may be a script's variable that was not set.
func errEmptyFlag(flag string) error {
	err := &cli.UsageError{Err: fmt.Errorf("--%s is empty; specify a value", flag)}
	if !slices.Contains(settings.Optional(), settingOf(flag)) {
		return err
	}
	return &cli.Hinted{Err: err, Hint: "use --without " + flag + " to disable this setting"}
}
