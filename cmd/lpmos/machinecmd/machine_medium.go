package machinecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// mediumFlags change what the node has drafted.
type mediumFlags struct {
	uplink wire.Uplink
	dhcp   bool
	arch   string
	valid  cli.Span
}

const sbatWarning = "Under Secure Boot, booting this ISO raises the machine's SBAT level, so an OS with an outdated GRUB or " +
	"shim will no longer boot. Update both first if you might keep that OS. To recover, turn Secure Boot off, update them, and turn " +
	"it on again. See docs/secure-boot.md."

func machineMedium(node *cli.Node) *cobra.Command {
	var output string
	var flags mediumFlags
	cmd := &cobra.Command{Use: "medium MACHINE", Short: "Create a boot ISO that runs the agent without PXE or DHCP",
		Long: "Creates a UEFI boot ISO for use as a CD, virtual media or USB drive. Secure Boot is supported. The ISO boots the agent, just like " +
			"a PXE boot. Nothing is erased without approval.\n\n" +
			sbatWarning + "\n\n" +
			"Keep the ISO secret. It works once, only on this machine, and invalidates the machine's previous ISO.\n\n" +
			"The agent's network settings come from the machine's record, last report and preset. Flags override them. The installed " +
			"OS keeps these settings unless the install specifies its own.",
		Example: "  lpmos machine medium edge-1 --address 192.0.2.10/24 --gateway 192.0.2.1\n  # For switch ports that require LACP\n" +
			"  lpmos machine medium edge-2 --vlan 30 --bond 802.3ad \\\n    --cards 3c:ec:ef:00:00:10,3c:ec:ef:00:00:11",
		Args: cli.Exactly(1, "a machine ID, name, MAC address or serial number"),
		RunE: node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			medium, err := c.DraftMedium(cmd.Context(), id)
			if err != nil {
				return err
			}
			flags.apply(cmd, &medium)
			// On stderr, so that it is also seen with --json and --output -.
			_, _ = fmt.Fprintln(cli.Notes(cmd), "warning: "+sbatWarning)
			if output == "-" {
				return c.MakeMedium(cmd.Context(), id, medium, cmd.OutOrStdout())
			}
			path := cmp.Or(output, types.MediumFileName(m.Name))
			err = saveNew(path, 0o600, func(w io.Writer) error { return c.MakeMedium(cmd.Context(), id, medium, w) })
			if errors.Is(err, os.ErrExist) {
				return &cli.Hinted{Err: err, Hint: "specify a different file with --output"}
			}
			if err != nil {
				return err
			}
			expires := time.Now().Add(time.Duration(medium.ValidSeconds) * time.Second)
			return node.Print(cmd.OutOrStdout(), map[string]any{"saved": path, "machine_id": m.ID, "uplink": medium.Uplink, "expires": expires}, func(w io.Writer) {
				cli.Row(w, "saved", path)
				cli.Row(w, "network", medium.Uplink.String())
				cli.Row(w, "works", "once, on "+m.Name+", until "+expires.Format("2006-01-02 15:04 MST")+"; keep it secret")
				for _, warning := range view.BootISOWarnings(m.Inventory) {
					cli.Row(w, "WARNING", warning)
				}
				cli.Row(w, "next", "boot the machine from the ISO, then run lpmos install "+m.Name)
			})
		})}
	cmd.Flags().StringVarP(&output, "output", "o", "", "output `file` (- for standard output)")
	flags.add(cmd)
	return cmd
}

func (m *mediumFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&m.uplink.Address, "address", "", "the agent's IPv4 `address` with its prefix length")
	f.StringVar(&m.uplink.Gateway, "gateway", "", "gateway `address`; may be outside the subnet")
	f.StringSliceVar(&m.uplink.DNS, "dns", nil, "DNS server `addresses` for the installed OS")
	f.BoolVar(&m.dhcp, "dhcp", false, "get an IP address from the network's existing DHCP server")
	f.IntVar(&m.uplink.VLAN, "vlan", 0, "tagged VLAN `ID`; 0 for none")
	f.StringSliceVar(&m.uplink.Cards, "cards", nil, "`MACs` of the NICs to use (default: try each NIC)")
	f.StringVar(&m.uplink.Bond, "bond", "", "bond the NICs in this `mode`, such as 802.3ad")
	f.IntVar(&m.uplink.MTU, "mtu", 0, "MTU in `bytes`")
	f.StringVar(&m.arch, "arch", "", "CPU `architecture`, if the machine has not been discovered yet: amd64 or arm64")
	f.Var(&m.valid, "valid", "`time` until the ISO expires, up to 20h (default 6h)")
	cmd.MarkFlagsMutuallyExclusive("address", "dhcp")
}

func (m *mediumFlags) apply(cmd *cobra.Command, to *types.Medium) {
	given, u := cmd.Flags().Changed, to.Uplink
	if m.dhcp || given("address") && m.uplink.Address != u.Address {
		u.Address, u.Gateway, u.Routes = m.uplink.Address, "", nil
	}
	override(given("gateway"), &u.Gateway, m.uplink.Gateway)
	override(given("dns"), &u.DNS, m.uplink.DNS)
	override(given("vlan"), &u.VLAN, m.uplink.VLAN)
	override(given("cards"), &u.Cards, m.uplink.Cards)
	override(given("bond"), &u.Bond, m.uplink.Bond)
	override(given("mtu"), &u.MTU, m.uplink.MTU)
	to.Arch, to.ValidSeconds = cmp.Or(m.arch, to.Arch), cmp.Or(int(m.valid.Seconds()), to.ValidSeconds)
}

func override[T any](given bool, field *T, value T) {
	if given {
		*field = value
	}
}
