package machinecmd

import (
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// machineAddress shows a machine's addresses, or assigns it one.
func machineAddress(node *cli.Node) *cobra.Command {
	var clear bool
	var mac string
	cmd := &cobra.Command{Use: "address MACHINE [ADDRESS|--clear]", Short: "Manage DHCP reservations for a machine's individual NICs",
		Long: "Reserves an IP address for an existing machine. All nodes serve the address starting with the machine's next DHCP request. " +
			"If the machine has only one address, use lpmos machine set --address instead, adding --bond-macs for a bond.\n\n" +
			"The address must be on a network where LPMOS serves DHCP leases. It must be outside the DHCP range, unless the " +
			"machine already has that address. After --clear, the machine gets an address from the DHCP range again.",
		Example: `  # Show a machine's IP addresses
  lpmos machine address web-01
  # Add a reservation, then remove it
  lpmos machine address web-01 10.0.1.51 --mac 52:54:00:12:34:57
  lpmos machine address web-01 --clear`,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || len(args) > 2:
				return &cli.UsageError{Err: errors.New("specify a machine ID, name or MAC address, and optionally an IP address")}
			case len(args) == 2 && clear:
				return &cli.UsageError{Err: errors.New("specify an IP address or --clear, not both")}
			}
			return nil
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			id, err := cli.MachineID(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			var m types.Machine
			switch {
			case clear:
				m, err = c.ClearAddress(cmd.Context(), id, mac)
			case len(args) == 2:
				m, err = c.AssignAddress(cmd.Context(), id, types.AddressRequest{Address: args[1], MAC: mac})
			default:
				m, err = c.Machine(cmd.Context(), id)
			}
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
				if len(m.Addresses)+len(m.Assigned)+len(m.WaitingAddresses) == 0 {
					cli.Row(w, "none", m.ID, m.Name)
				}
				addresses(w, m)
				for _, mac := range slices.Sorted(maps.Keys(m.WaitingAddresses)) {
					cli.Row(w, "waiting", m.WaitingAddresses[mac], mac)
				}
			})
		})}
	f := cmd.Flags()
	f.BoolVar(&clear, "clear", false, "remove the machine's IP address reservation")
	f.StringVar(&mac, "mac", "", "MAC address of the NIC (default: the boot NIC); with --clear, clear only this NIC")
	return cmd
}

// addresses lists a machine's addresses, manually assigned ones first. These replace the address that
// the same card had kept.
func addresses(w io.Writer, m types.Machine) {
	for _, mac := range slices.Sorted(maps.Keys(m.Assigned)) {
		cli.Row(w, "assigned", m.Assigned[mac], mac)
	}
	for _, mac := range slices.Sorted(maps.Keys(m.Addresses)) {
		if m.Assigned[mac] == "" {
			cli.Row(w, "kept", m.Addresses[mac], mac)
		}
	}
}
