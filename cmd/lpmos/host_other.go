//go:build !linux

package main

import (
	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/bootimage"
)

const clientGettingStarted = `  # 1. Sign in to a node, using its dashboard address.
  lpmos login 10.0.0.1:8080
  # 2. Download an OS image.
  lpmos image import debian-13
  # 3. PXE boot a machine on the node's network, then look up its name.
  lpmos machine list
  # 4. Install the OS. You review and confirm before any disk is erased.
  lpmos install MACHINE --image debian-13 --ssh-keys id_ed25519.pub --wait`

// addHostCommands adds placeholders for the Linux-only commands, and removes mentions of a local node from the help.
func addHostCommands(root *cobra.Command, _ *cli.Node) {
	addStandIns(root)
	root.Long = "LPMOS installs operating systems on bare-metal machines over the network. This client manages\n" +
		"LPMOS nodes, the Linux hosts that machines boot from. For a first install, see Getting Started at the\n" +
		"end of this page."
	root.Example = clientGettingStarted
	root.Flag("config").Hidden = true
	root.Flag("node").Usage = "`address` of the node to connect to (default: LPMOS_NODE, or the node you signed in to)"
}

// builtInBootFiles does not ask package bootimage, so that the linker leaves its files out.
func builtInBootFiles() ([]bootimage.Source, error) { return nil, nil }

// Without a node on this host, there are no such values.
func hostValues() map[string]candidates { return nil }
