//go:build linux

package hostcmd

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// noteOverrides reports on standard error which network settings of a configuration the cluster overrides, and
// returns them. It never fails, because a configuration must be readable while its node is down.
func noteOverrides(cmd *cobra.Command, cfg config.Config) map[string]types.StoredSubnet {
	_, err := os.Stat(filepath.Join(cfg.DataDir, "raft"))
	if len(cfg.Interfaces) == 0 || errors.Is(err, fs.ErrNotExist) {
		return nil // there is no network, or no cluster yet
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), 5*time.Second)
	defer cancel()
	network, err := client.AtTheNode(cfg.DataDir).Network(ctx)
	if err != nil {
		cli.Row(cmd.ErrOrStderr(), "note: the cluster may override network settings, but this host's node cannot be reached ("+
			cli.Cause(err).Error()+"); lpmos network list shows the values in effect")
		return nil
	}
	for _, line := range cli.NetworkOverrides(network.ClusterSettings) {
		cli.Row(cmd.ErrOrStderr(), "note: "+line)
	}
	return network.ClusterSettings
}
