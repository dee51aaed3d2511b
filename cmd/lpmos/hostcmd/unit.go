//go:build linux

package hostcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/host/systemd"
)

func UnitCommand() *cobra.Command {
	return &cobra.Command{Use: "unit", Short: "Print a systemd unit for a node", Args: cobra.NoArgs,
		Long: "Prints a systemd unit that runs a node in a strict sandbox as a dedicated user. The node keeps only\n" +
			"the capabilities to bind privileged ports and to send packets to machines without an IP address.\n\n" +
			"The unit expects the binary in /usr/local/bin. The .deb and .rpm packages already include\n" +
			"a unit file.",
		Example: "  lpmos unit | sudo tee /etc/systemd/system/lpmos.service\n" +
			"  sudo lpmos setup",
		Run: func(cmd *cobra.Command, _ []string) { _, _ = fmt.Fprint(cmd.OutOrStdout(), systemd.Unit) }}
}
