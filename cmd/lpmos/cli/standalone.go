package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
)

// StandaloneDirs are the directories of the private node of --standalone.
type StandaloneDirs struct {
	State string // the node's data directory, which an interrupted install needs to resume
	Cache string // may be deleted whenever no command runs
}

// Images is the node's image store.
func (d StandaloneDirs) Images() string { return filepath.Join(d.Cache, "images") }

// Log is the node's log file.
func (d StandaloneDirs) Log() string { return filepath.Join(d.State, "node.log") }

// FindStandaloneDirs follows the XDG Base Directory Specification. It creates nothing.
func FindStandaloneDirs() (dirs StandaloneDirs, err error) {
	dirs.State, err = standaloneDir("XDG_STATE_HOME", ".local/state", "standalone")
	if err != nil {
		return dirs, err
	}
	dirs.Cache, err = standaloneDir("XDG_CACHE_HOME", ".cache", "standalone-cache")
	return dirs, err
}

// RelayNotesDir is where relayed installs keep what a second run compares itself with.
func RelayNotesDir() (string, error) { return standaloneDir("XDG_STATE_HOME", ".local/state", "relay") }

func standaloneDir(variable, inHome, name string) (string, error) {
	base := os.Getenv(variable)
	if !filepath.IsAbs(base) { // the specification says to ignore a relative path
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("--standalone requires a directory for its files; set HOME or %s", variable)
		}
		base = filepath.Join(home, inHome)
	}
	return filepath.Abs(filepath.Join(base, "lpmos", name))
}

// StandaloneRun is a command that uses the private node.
type StandaloneRun struct {
	Installs bool
	Use      func(context.Context, *client.Client) error
	// ShowRecoveryKey has to succeed before an agent gets the key.
	ShowRecoveryKey func(machine, key string) error
}

// StandaloneGroups are the groups of commands that take --standalone.
var StandaloneGroups = []string{"image", "machine", "task", "batch"}

// AddStandaloneFlag lets a group of commands work on what lpmos install --standalone has stored.
func (n *Node) AddStandaloneFlag(group *cobra.Command) {
	group.PersistentFlags().BoolVar(&n.Standalone, "standalone", false, "use the private node created by lpmos install --standalone")
}

// CheckStandalone refuses --standalone where it cannot work.
func (n *Node) CheckStandalone() error {
	if n.RunStandalone == nil {
		return &Hinted{&UsageError{errors.New("--standalone works only on Linux; macOS and Windows require a separate node")},
			"run this command in a Linux VM, or sign in to a node with lpmos login ADDRESS and install with --relay"}
	}
	for _, name := range []string{"node", "config"} {
		if n.Root.Flag(name).Changed {
			return &UsageError{fmt.Errorf("--standalone runs its own node, so it cannot be combined with --%s", name)}
		}
	}
	return nil
}

func (n *Node) withStandalone(cmd *cobra.Command, f func(*client.Client) error) error {
	err := n.CheckStandalone()
	if err != nil {
		return err
	}
	parent := cmd.Context()
	defer cmd.SetContext(parent)
	return n.RunStandalone(parent, StandaloneRun{
		Installs: cmd.Flags().Changed("ssh"),
		Use: func(ctx context.Context, c *client.Client) error {
			cmd.SetContext(ctx)
			return withStandaloneHint(f(c.Pinned()))
		},
		ShowRecoveryKey: func(machine, key string) error {
			if n.ShowRecoveryKey == nil {
				return errors.New("only lpmos install --standalone can print the recovery key")
			}
			return n.ShowRecoveryKey(machine, key)
		},
	})
}

// withStandaloneHint completes advice that was worded for an ordinary node.
func withStandaloneHint(err error) error {
	if err == nil {
		return nil
	}
	advice := err.Error() + " " + HintOf(err)
	withFlag := func(flag, group string) error {
		return &Hinted{err, strings.TrimPrefix(HintOf(err)+"; add "+flag+" to lpmos "+group, "; ")}
	}
	dirs, noDirs := FindStandaloneDirs()
	if noDirs == nil && strings.Contains(advice, "lpmos boot-image ") && !strings.Contains(advice, "--data-dir") {
		return withFlag("--data-dir "+ShellQuoted(dirs.State), "boot-image")
	}
	for _, group := range StandaloneGroups {
		if strings.Contains(advice, "lpmos "+group+" ") && !strings.Contains(advice, "--standalone") {
			return withFlag("--standalone", group)
		}
	}
	return err
}
