//go:build linux

package hostcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/host/systemd"
)

func UnitCommand() *cobra.Command {
	return &cobra.Command{Use: "unit", Short: "Print a systemd unit for a node", Args: cobra.NoArgs,
		Long: "Prints a systemd unit that runs a node in a tight sandbox and as its own user. The node keeps only\n" +
			"the capabilities to open low ports and to send to machines that have no address yet.\n\n" +
			"The unit expects the program in /usr/local/bin. You do not need it with the .deb or the .rpm, which\n" +
			"bring their own.",
		Example: "  lpmos unit | sudo tee /etc/systemd/system/lpmos.service\n" +
			"  sudo lpmos setup",
		Run: func(cmd *cobra.Command, _ []string) { _, _ = fmt.Fprint(cmd.OutOrStdout(), systemd.Unit) }}
}
