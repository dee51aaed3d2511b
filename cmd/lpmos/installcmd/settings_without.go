package installcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// addWithout is for commands whose settings are laid over those of a preset or an earlier install.
func (s *settingsFlags) addWithout(cmd *cobra.Command) {
	s.addWithoutAlone(cmd)
	cmd.Flags().BoolVar(&s.given.AllowUnencrypted, "allow-unencrypted", false, "confirm an unencrypted OS for machines that are encrypted, or whose assigned preset is")
	cli.ListFlagsUnder(cmd, cli.SystemFlagsTitle, "allow-unencrypted")
	s.addSkipClear(cmd)
}

func (s *settingsFlags) addWithoutAlone(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&s.without, "without", nil,
		"`settings` to omit from the preset or previous install, or to replace if their flag is given: "+optionalFlags())
	cli.ListFlagsUnder(cmd, cli.SystemFlagsTitle, "without")
}

// addSkipClear is for commands that install. A preset cannot have the setting.
func (s *settingsFlags) addSkipClear(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&s.given.SkipClear, "skip-clear", false, "do not overwrite used OS disks before an encrypted install; their old data stays readable")
	cli.ListFlagsUnder(cmd, cli.DiskFlagsTitle, "skip-clear")
}

func optionalFlags() string {
	return strings.ReplaceAll(strings.Join(settings.Omittable(), ", "), "_", "-")
}

func settingOf(flag string) string { return strings.ReplaceAll(strings.TrimSpace(flag), "-", "_") }

// switchedOff returns the settings that --without names, and those whose own flag says no.
func (s *settingsFlags) switchedOff(cmd *cobra.Command) (names []string, err error) {
	for _, flag := range s.without {
		if flag == "route" || flag == "also-disk" { // as their flags are spelled
			flag += "s"
		}
		if !slices.Contains(settings.Omittable(), settingOf(flag)) {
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

// omittedNetworkParts returns the parts of a preset's network that the flags of an install clear. The node would
// otherwise add them to the form again.
func (s *settingsFlags) omittedNetworkParts(cmd *cobra.Command, form *fleet.NetworkForm) (names []string) {
	isBlank := func(text string) bool { return strings.TrimSpace(text) == "" }
	if slices.ContainsFunc(s.network.routes, isBlank) {
		names = append(names, settings.Routes)
	}
	if slices.ContainsFunc(s.network.more, isBlank) {
		names = append(names, settings.AdditionalNetworks)
	}
	changesPrimary := func(flag string) bool { return flag != "route" && flag != "network" && cmd.Flags().Changed(flag) }
	if form.OnlyAdds() && slices.ContainsFunc(networkFormFlags, changesPrimary) { // as --vlan 0 can
		names = append(names, settings.PrimaryNetwork)
	}
	return names
}

// errEmptyFlag refuses an empty value, which may be a script's variable that was not set.
func errEmptyFlag(flag string) error {
	err := &cli.UsageError{Err: fmt.Errorf("--%s is empty; specify a value", flag)}
	if !slices.Contains(settings.Optional(), settingOf(flag)) {
		return err
	}
	return &cli.Hinted{Err: err, Hint: "use --without " + flag + " to disable this setting"}
}
