package main

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
)

// settingsFlags are the install settings that preset and install take.
type settingsFlags struct {
	given fleet.Settings
	form  fleet.NetworkForm
	files taskFiles
}

func (s *settingsFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.given.Image, "image", "", "`name` of the image to install")
	f.StringVar(&s.given.Disk, "disk", "", "`rule` for the disk to erase, such as 'ssd <1TB' (see lpmos task create --help)")
	f.BoolVar(&s.given.KeepRoot, "keep-root-size", false, "do not grow the root partition")
	f.StringVar(&s.given.Names, "names", "", "`pattern` for host names: 'web-{01..40}', or '{role}-{rack}-{unit}' from labels")
	s.files.add(cmd)
	f.StringSliceVar(&s.form.Cards, "card", nil, "network `cards` to configure: boot, a position counted from 1, or a MAC")
	f.StringVar(&s.form.Bond, "bond", "", "bond the cards in this `mode`, such as 802.3ad or active-backup")
	f.IntVar(&s.form.VLAN, "vlan", 0, "VLAN `id`; 0 for none")
	f.BoolVar(&s.form.Static, "static", false, "configure the address in each machine's record; --static=false uses DHCP")
	f.IntVar(&s.form.Prefix, "prefix", 0, "prefix `length` for addresses that are recorded without one, with --static")
	f.StringVar(&s.form.Gateway, "gateway", "", "`address` of the default gateway, with --static")
	f.StringSliceVar(&s.form.DNS, "dns", nil, "`addresses` of name servers")
}

func networkFormGiven(cmd *cobra.Command) bool {
	return slices.ContainsFunc([]string{"card", "bond", "vlan", "static", "prefix", "gateway", "dns"}, cmd.Flags().Changed)
}

// apply changes the settings whose flags were given.
func (s *settingsFlags) apply(cmd *cobra.Command, to *fleet.Settings) error {
	s.files.keys = slices.DeleteFunc(s.files.keys, func(path string) bool { return path == "" }) // which clears them
	var wish api.TaskRequest
	var net fleet.NetworkConfig
	if err := s.files.read(&wish, &net, cmd.ErrOrStderr()); err != nil {
		return err
	}
	setIfGiven(cmd, "image", &to.Image, s.given.Image)
	setIfGiven(cmd, "disk", &to.Disk, s.given.Disk)
	setIfGiven(cmd, "keep-root-size", &to.KeepRoot, s.given.KeepRoot)
	setIfGiven(cmd, "names", &to.Names, s.given.Names)
	setIfGiven(cmd, "ssh-keys", &to.SSHKeys, net.SSHKeys)
	setIfGiven(cmd, "user-data", &to.UserData, wish.UserData)
	if cmd.Flags().Changed("network-config") {
		to.Network, to.NetworkConfig = nil, net.Config
	}
	if !networkFormGiven(cmd) {
		return nil
	}
	if to.NetworkConfig != "" {
		return &hinted{&usageError{errors.New("a network configuration file cannot be combined with network flags such as --card or --vlan")},
			"--network-config '' drops the file"}
	}
	if to.Network == nil {
		to.Network = &fleet.NetworkForm{}
	}
	setIfGiven(cmd, "card", &to.Network.Cards, s.form.Cards)
	setIfGiven(cmd, "bond", &to.Network.Bond, s.form.Bond)
	setIfGiven(cmd, "vlan", &to.Network.VLAN, s.form.VLAN)
	setIfGiven(cmd, "static", &to.Network.Static, s.form.Static)
	setIfGiven(cmd, "prefix", &to.Network.Prefix, s.form.Prefix)
	setIfGiven(cmd, "gateway", &to.Network.Gateway, s.form.Gateway)
	setIfGiven(cmd, "dns", &to.Network.DNS, s.form.DNS)
	return nil
}

func setIfGiven[T any](cmd *cobra.Command, flag string, field *T, value T) {
	if cmd.Flags().Changed(flag) {
		*field = value
	}
}
