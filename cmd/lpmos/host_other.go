//go:build !linux

package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/support"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/client"
)

const clientGettingStarted = `  # 1. Sign in to a node, with the address of its dashboard.
  lpmos login 10.0.0.1:8080
  # 2. Fetch a system to install.
  lpmos image import debian-13
  # 3. Start a machine on the node's network with a network boot (PXE), and find its name.
  lpmos machine list
  # 4. Install it. You are shown the disk, and asked before it is erased.
  lpmos install MACHINE --image debian-13 --ssh-keys id_ed25519.pub --wait`

// addHostCommands adds their stand-ins, and takes the node on this host out of the help.
func addHostCommands(root *cobra.Command, _ *nodeFlags) {
	addStandIns(root)
	root.Long = "LPMOS installs operating systems on bare-metal machines over the network. This program manages the\n" +
		"nodes that machines boot from, which run on Linux. If you are new, begin with Getting Started at the\n" +
		"end of this page."
	root.Example = clientGettingStarted
	root.Flag("config").Hidden = true
	root.Flag("node").Usage = "`address` of the node to work with (LPMOS_NODE); if not given, the one of lpmos login"
}

func (*nodeFlags) configuredNode() (*client.Client, error) {
	return nil, &hinted{&usageError{errors.New("--config names a node on this host, and nodes run only on Linux")}, nameANode}
}

// builtInBootFiles does not ask package bootimage, so that the linker leaves its files out.
func builtInBootFiles() ([]bootimage.Source, error) { return nil, nil }

// Without a node on this host, these have nothing to add.

func nodeInDataDir() *client.Client                      { return nil }
func hostValues() map[string]candidates                  { return nil }
func hostCollector(*cobra.Command) func(*support.Report) { return nil }
func asConfigError(error) (hint string, ok bool)         { return "", false }
func nodeMustNotRun(error) bool                          { return false }

func (*nodeFlags) explainLocal(_ *client.Client, err error) error      { return err }
func (*nodeFlags) explainOldSession(_ *client.Client, err error) error { return err }
