package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/host/systemd"
)

func unitCommand() *cobra.Command {
	return &cobra.Command{Use: "unit", Short: "Print a systemd unit for a node", Args: cobra.NoArgs,
		Long: "Prints a unit that runs a node in a tight sandbox, as its own user and with the capabilities\n" +
			"to open low ports and to send to machines without an address:\n\n" +
			"  lpmos unit > /etc/systemd/system/lpmos.service\n\n" +
			"It expects the program in /usr/local/bin. The .deb and the .rpm bring a unit of their own.",
		Run: func(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), systemd.Unit) }}
}
