package installcmd

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func PresetCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "preset", Short: "Manage saved install settings: image, disk, SSH keys, network"}
	add := presetSave(node, true, &cobra.Command{Use: "add NAME", Short: "Create a preset",
		Example: "  lpmos preset add web --image debian-13 --ssh-keys team.pub --names 'web-{01..40}'\n" +
			"  # Use an NVMe disk, a bond, a VLAN and each machine's static IP\n" +
			"  lpmos preset add db --image debian-13 --disk nvme --nic 1,2 --bond 802.3ad --vlan 20 --static\n" +
			"  # Mirror the OS on two SSDs and create a RAID 6 from the hard disks\n" +
			"  lpmos preset add files --image debian-13 --mirror --disk ssd --data 'disks=hdd raid=6 mount=/srv'\n" +
			"  # Add a second network, with IP addresses from the storage-ip label\n" +
			"  lpmos preset add ceph --static --network 'nic=3,4 bond=802.3ad mtu=9000 label=storage-ip'",
		Long: "Saves install settings for use with lpmos install --preset. The default preset applies when no preset is specified.\n\n" +
			"The first preset becomes the default, unless it has user data, --data, --mirror, --erase-others or\n" +
			"--old-data erase. Such a preset needs --default."})
	set := presetSave(node, false, &cobra.Command{Use: "set NAME", Short: "Change a preset",
		Long: "Changes only the settings you specify. An empty value, as in --user-data '',\n" +
			"clears a setting. Use --mirror=false or --fast-boot=false to disable those features.\n\n" +
			"Lists are replaced, not appended to: --ssh-keys replaces all keys, --route all routes, --network all\n" +
			"additional networks, and --data all data disks. --network-config replaces all network settings.\n" +
			"--image and --profile replace each other.",
		Example: "  lpmos preset set web --image debian-13\n" +
			"  # Make it the default preset\n" +
			"  lpmos preset set web --default"})
	list := cli.ListCommand(node, "List presets", (*client.Client).Presets, listPresets)
	show := &cobra.Command{Use: "show NAME", Short: "Show a preset", Args: cli.Exactly(1, "a preset name"),
		Example: "  lpmos preset show web\n" +
			"  # Include the user data\n" +
			"  lpmos preset show web --json",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			p, err := c.Preset(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPreset(w, p) })
		})}
	remove := &cobra.Command{Use: "delete NAME", Short: "Delete a preset; existing tasks keep their settings", Args: cli.Exactly(1, "a preset name"),
		Example: "  lpmos preset delete web",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return deletePreset(node, cmd, c, args)
		})}
	cmd.AddCommand(add, set, list, show, remove)
	return cmd
}

// presetSave completes add and set, which differ in whether the preset has to exist.
func presetSave(node *cli.Node, create bool, cmd *cobra.Command) *cobra.Command {
	var settings settingsFlags
	var isDefault bool
	settings.add(cmd)
	cmd.Flags().BoolVar(&isDefault, "default", false, "make this the default preset for lpmos install")
	cmd.Args = cli.Exactly(1, "a preset name")
	cmd.RunE = node.WithRetries(func(cmd *cobra.Command, c *client.Client, args []string) error {
		p, err := c.Preset(cmd.Context(), args[0])
		conditional := c.IfVersion(p.Version)
		switch {
		case create && err == nil:
			return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("preset %s already exists", p.Name)}, Hint: "to change it, use lpmos preset set " + p.Name}
		case create && client.StatusOf(err) == http.StatusNotFound:
			p.Name, conditional = args[0], c.IfAbsent()
		case err != nil:
			return err
		}
		setIfGiven(cmd, "default", &p.Default, isDefault)
		if err := settings.apply(cmd, &p.Settings); err != nil {
			return err
		}
		if p, err = conditional.PutPreset(cmd.Context(), p); err != nil {
			return err
		}
		return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPreset(w, p) })
	})
	return cmd
}

// listPresets has the last two columns only if a preset needs them.
func listPresets(w io.Writer, all []types.Preset) {
	names := []any{"NAME", "DEFAULT", "IMAGE", "DISK", "KEYS", "NAMES", "NETWORK"}
	if slices.ContainsFunc(all, func(p types.Preset) bool { return p.Mirror || len(p.Data) > 0 }) {
		names = append(names, "MIRROR", "DATA")
	}
	cli.Header(w, names...)
	for _, p := range all {
		var sets []string
		for _, d := range p.Data {
			sets = append(sets, view.DataText(d))
		}
		network := view.NetworkText(p.Settings)
		cells := []any{p.Name, cli.YesOrNo(p.Default), p.Source(), p.Disk, len(p.SSHKeys), p.Names, network, cli.YesOrNo(p.Mirror), strings.Join(sets, "; ")}
		cli.Row(w, cells[:len(names)]...)
	}
}

func showPreset(w io.Writer, p types.Preset) {
	cli.Row(w, "preset", p.Name)
	cli.Row(w, "default", cli.YesOrNo(p.Default))
	showImage(w, p.Source())
	cli.Row(w, "disk", cmp.Or(p.Disk, "chosen automatically"))
	cli.OptionalRows(w, "also disks", strings.Join(p.AlsoDisks, ", "))
	showStorageSettings(w, p.Mirror, p.Data, p.OldData)
	cli.OptionalRows(w, "erase others", string(p.EraseOthers))
	if p.Profile == "" || p.KeepRoot {
		cli.Row(w, "grow root", cli.YesOrNo(!p.KeepRoot))
	}
	showFastBootSetting(w, p.FastBoot)
	cli.Row(w, "hostnames", cmp.Or(p.Names, "same as the machine names"))
	noKeys := "inherited from the default preset"
	if p.Default {
		noKeys = "none"
	}
	cli.VerbatimRows(w, "ssh keys", cmp.Or(strings.Join(p.SSHKeys, "\n"), noKeys))
	if p.NetworkConfig != "" {
		cli.VerbatimRows(w, "network", p.NetworkConfig)
	} else {
		cli.OptionalRows(w, "network", strings.Join(view.NetworkLines(p.Network), "\n"))
	}
	if p.UserData != "" { // it may hold passwords
		cli.Row(w, "user data", plain.Count(len(p.UserData), "byte")+"; use --json to view")
	}
	for _, warning := range p.Warnings {
		cli.Row(w, "WARNING", warning)
	}
}
