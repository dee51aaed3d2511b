//go:build linux

package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/ui/api/client"
)

const needsRoot = `sign in with lpmos login "$(sudo lpmos login-link)", or run this command with sudo`

// checkSocket returns nil if dir holds a node's socket that this user may open.
func checkSocket(dir string) error { return unix.Access(client.SocketIn(dir), unix.W_OK) }

// nodeInDataDir connects to the socket in LPMOS_DATA_DIR or the default directory. It is nil without one.
func nodeInDataDir() *client.Client {
	dir := cmp.Or(os.Getenv("LPMOS_DATA_DIR"), config.DefaultDataDir)
	if checkSocket(dir) != nil {
		return nil
	}
	return client.AtTheNode(dir)
}

// whyNoSocket says why nodeInDataDir found no node in dir.
func whyNoSocket(dir string) error {
	if err := checkSocket(dir); errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run this command with sudo", err)
	}
	return errors.New("no node is running there")
}

// configuredNode connects to the node that lpmos up would run with the same configuration.
func (n *Node) configuredNode() (*client.Client, error) {
	dir, err := config.DataDir(ConfigFile(n.Root), os.Getenv)
	if errors.Is(err, fs.ErrPermission) {
		return nil, &Hinted{err, needsRoot}
	}
	if err != nil {
		return nil, &Hinted{err, "check the file with lpmos config check, or set LPMOS_DATA_DIR to use the data directory directly"}
	}
	switch err := checkSocket(dir); {
	case errors.Is(err, fs.ErrPermission):
		return nil, &Hinted{fmt.Errorf("cannot reach the node in %s: %w", dir, err), needsRoot}
	case err != nil:
		return nil, &Hinted{fmt.Errorf("no node is running in %s", dir), "start the node with lpmos up, or as a service with sudo lpmos setup"}
	}
	return client.AtTheNode(dir), nil
}

// SocketOnly marks a command that a node accepts only on its socket.
func (n *Node) SocketOnly(cmd *cobra.Command) *cobra.Command {
	cmd.PreRun = func(*cobra.Command, []string) { n.needsSocket = true }
	return cmd
}

// explainLocal adds why this host's node could not be used, if a command fell back to the default
// address and was turned away there.
func (n *Node) explainLocal(c *client.Client, err error) error {
	fellBack := n.URL == "" && !c.Local() && c.Address() == DefaultNode && os.Getenv("LPMOS_TOKEN") == ""
	turnedAway := errors.Is(err, syscall.ECONNREFUSED) || client.StatusOf(err) == http.StatusUnauthorized
	if !fellBack || !turnedAway {
		return err
	}
	_, local := n.configuredNode()
	var why *Hinted
	if errors.Is(local, fs.ErrPermission) && errors.Is(err, syscall.ECONNREFUSED) {
		return local // the node may well be running, at another address
	}
	if errors.As(local, &why) && (ConfigFile(n.Root) != "" || errors.Is(local, fs.ErrPermission)) {
		return &Hinted{err, why.Error() + "; " + why.Hint}
	}
	return err
}

// explainOldSession says how to reach this host's node, if a saved session that has ended is in the way.
func (n *Node) explainOldSession(c *client.Client, err error) error {
	if n.URL != "" || c.Key().Cookie == nil || client.StatusOf(err) != http.StatusUnauthorized {
		return err
	}
	if _, away := n.configuredNode(); away != nil {
		return err
	}
	return &Hinted{err, "the saved session is no longer valid; sign in again with lpmos login " + c.Address() + ". To use the local node without signing in, run lpmos logout"}
}

// WithConfiguredDataDir makes a command's --data-dir optional where there is a configuration file.
// Without one it stays required, because these commands rewrite the directory.
func WithConfiguredDataDir(cmd *cobra.Command) *cobra.Command {
	flag := cmd.Flag("data-dir")
	flag.Usage += " (default: data_dir from the configuration)"
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		file := ConfigFile(cmd)
		if flag.Changed || file == "" {
			return nil
		}
		dir, err := config.DataDir(file, os.Getenv)
		if err != nil {
			return &Hinted{err, "fix the configuration, or specify --data-dir"}
		}
		return flag.Value.Set(dir)
	}
	return cmd
}

// ConfigFile returns the file given by flag or variable (an empty name means none), else the default
// file if it exists, else "".
func ConfigFile(cmd *cobra.Command) string {
	if f := cmd.Flag("config"); f.Changed {
		return f.Value.String()
	}
	if file, set := os.LookupEnv("LPMOS_CONFIG"); set {
		return file
	}
	if _, err := os.Stat(DefaultConfig); err == nil {
		return DefaultConfig
	}
	return ""
}
