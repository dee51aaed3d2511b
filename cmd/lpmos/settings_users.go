package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
)

// deleteImage deletes an image, and names the presets and machines whose settings name it.
func (n *nodeFlags) deleteImage(cmd *cobra.Command, c *client.Client, args []string) error {
	name := args[0]
	presets, err := c.Presets(cmd.Context())
	if err != nil {
		return err
	}
	machines, err := c.SelectMachines(cmd.Context(), "*")
	if err != nil {
		return err
	}
	if err := c.DeleteImage(cmd.Context(), name); err != nil {
		return err
	}
	for _, p := range presets {
		if p.Image == name {
			row(cmd.ErrOrStderr(), "WARNING: preset "+p.Name+" names this image; choose another: lpmos preset set "+p.Name+" --image NAME")
		}
	}
	var installed []string
	for _, m := range machines {
		if m.Installed != nil && m.Installed.Image == name && m.Preset == "" {
			installed = append(installed, m.Name)
		}
	}
	if len(installed) > 0 {
		row(cmd.ErrOrStderr(), "WARNING: these machines were installed with this image, so their reinstall needs --image: "+strings.Join(installed, ", "))
	}
	return n.done(cmd.OutOrStdout(), "deleted", name)
}

// deletePreset deletes a preset, and names the machines whose record names it.
func (n *nodeFlags) deletePreset(cmd *cobra.Command, c *client.Client, args []string) error {
	machines, err := c.SelectMachines(cmd.Context(), "*")
	if err != nil {
		return err
	}
	if err := c.DeletePreset(cmd.Context(), args[0]); err != nil {
		return err
	}
	var naming []string
	for _, m := range machines {
		if m.Preset == args[0] {
			naming = append(naming, m.Name)
		}
	}
	if len(naming) > 0 {
		row(cmd.ErrOrStderr(), "WARNING: these machines name this preset, and cannot be reinstalled until they name another: "+strings.Join(naming, ", "))
	}
	return n.done(cmd.OutOrStdout(), "deleted", args[0])
}
