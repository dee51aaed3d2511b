package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// Where a command is to be run instead.
const (
	nodeHost   = "the node's host"
	futureHost = "the host for the new node"
	linuxHost  = "the node's host or another Linux computer"
)

// hostCommands are the commands that only the program for Linux has.
var hostCommands = []struct{ path, short, where string }{
	{"up", "Run a node", futureHost},
	{"setup", "Run a node as a service", futureHost},
	{"unit", "Print a systemd unit for a node", nodeHost},
	{"config", "Print and check a node's configuration", nodeHost},
	{"doctor", "Diagnose network boot problems", nodeHost},
	{"boot-image", "Manage the agent boot image", nodeHost},
	{"login-link", "Print a dashboard sign-in link", nodeHost},
	{"setup-code", "Print a code for creating the first administrator", nodeHost},
	{"restore", "Create a node from a backup", futureHost},
	{"recover", "Recover from a single node after quorum is lost", nodeHost},
	{"lab", "Try LPMOS on a virtual rack", linuxHost},
	{"image build", "Build an image from Debian packages", linuxHost},
	{"image prepare", "Prepare an image for physical servers, an OS mirror or data disks", linuxHost},
	{"image capture", "Copy a running Linux machine into an image", linuxHost},
}

// addStandIns adds for each of them a command that says where to run it, whatever follows its name.
func addStandIns(root *cobra.Command) {
	for _, c := range hostCommands {
		parent, name := root, c.path
		group, verb, nested := strings.Cut(c.path, " ")
		if nested {
			parent, name = subcommand(root, group), verb
		}
		refusal := fmt.Sprintf("lpmos %s works only on Linux: run it on %s", c.path, c.where)
		parent.AddCommand(&cobra.Command{Use: name, Short: c.short + " (Linux only)", Long: refusal + ".",
			Args:               cobra.ArbitraryArgs,
			FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
			RunE: func(*cobra.Command, []string) error {
				return &cli.Hinted{Err: &cli.UsageError{Err: errors.New(refusal)}} // without the usual pointer to --help
			}})
	}
}
