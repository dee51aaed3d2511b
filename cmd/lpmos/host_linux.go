package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/osimage"
)

// addHostCommands adds the commands that need a node's host. Each has a row in hostCommands.
func addHostCommands(root *cobra.Command, node *nodeFlags) {
	root.AddCommand(setupCommand(), upCommand(), unitCommand(), configCommand(node), doctorCommand(node), bootImageCommand(node), labCommand(node),
		node.socketOnly(loginLinkCommand(node)), node.socketOnly(setupCodeCommand(node)),
		withConfiguredDataDir(restoreCommand(node)), withConfiguredDataDir(recoverCommand(node)))
	subcommand(root, "image").AddCommand(imageBuild(node), imagePrepare(node))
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

// asConfigError reports whether err is about a node's configuration, and returns its hint if it has one.
func asConfigError(err error) (hint string, ok bool) {
	var c *config.Error
	if !errors.As(err, &c) {
		return "", false
	}
	return c.Hint, true
}

// nodeMustNotRun reports whether a node has ended for a reason that another start would not change.
func nodeMustNotRun(err error) bool {
	return errors.Is(err, cluster.ErrMustJoin) || errors.Is(err, consensus.ErrDuplicate)
}

func builtInBootFiles() ([]bootimage.Source, error) { return bootimage.ReadSources() }
