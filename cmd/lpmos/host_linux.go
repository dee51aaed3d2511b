package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/hostcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/labcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/peoplecmd"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/osimage"
)

// addHostCommands adds the commands that need a node's host. Each has a row in hostCommands.
func addHostCommands(root *cobra.Command, node *cli.Node) {
	root.AddCommand(hostcmd.SetupCommand(), hostcmd.UpCommand(), hostcmd.UnitCommand(), hostcmd.ConfigCommand(node), hostcmd.DoctorCommand(node), hostcmd.BootImageCommand(node), labcmd.LabCommand(node),
		node.SocketOnly(peoplecmd.LoginLinkCommand(node)), node.SocketOnly(peoplecmd.SetupCodeCommand(node)),
		cli.WithConfiguredDataDir(hostcmd.RestoreCommand(node)), cli.WithConfiguredDataDir(hostcmd.RecoverCommand(node)))
	subcommand(root, "image").AddCommand(imagecmd.ImageBuild(node), imagecmd.ImagePrepare(node), imagecmd.ImageCapture(node, installcmd.SSHArgs))
	node.RunStandalone = hostcmd.RunStandalone
}

// hostValues are the completions of those commands; see completeValues.
func hostValues() map[string]candidates {
	values := map[string]candidates{strings.Join(osimage.Names(), "|"): oneOf(osimage.Names()...)}
	for _, k := range config.Keys {
		if k.Choices() != nil {
			values["--"+k.Flag()] = oneOf(k.Choices()...)
		}
	}
	return values
}

func builtInBootFiles() ([]bootimage.Source, error) { return bootimage.ReadSources() }
