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
	"shim stops booting. Update them first if you may keep that OS. To recover, turn Secure Boot off, update them, and turn " +
	"it on again. See docs/secure-boot.md."

func machineMedium(node *cli.Node) *cobra.Command {
	var output string
	var flags mediumFlags
	cmd := &cobra.Command{Use: "medium MACHINE", Short: "Make an ISO that starts the agent on a machine, without PXE or DHCP",
		Long: "Saves an ISO that UEFI boots as a CD or from a stick, also with Secure Boot. The machine then waits in the agent, as after " +
			"a netboot. Nothing is erased without an approval.\n\n" +
			sbatWarning + "\n\n" +
			"The file is a secret. It works once, on this machine only, and ends the machine's earlier medium.\n\n" +
			"The agent's network comes from the machine's record, its last report and its preset, and flags override it. The installed " +
			"system keeps that network, unless the install has another.",
		Example: "  lpmos machine medium edge-1 --address 192.0.2.10/24 --gateway 192.0.2.1\n  # On ports that insist on LACP\n" +
			"  lpmos machine medium edge-2 --vlan 30 --bond 802.3ad \\\n    --cards 3c:ec:ef:00:00:10,3c:ec:ef:00:00:11",
		Args: cli.Exactly(1, "a machine's id, name, MAC or serial"),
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
				return &cli.Hinted{Err: err, Hint: "name a new file with --output"}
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
				cli.Row(w, "next", "boot the machine from it, and run lpmos install "+m.Name)
			})
		})}
	cmd.Flags().StringVarP(&output, "output", "o", "", "write it to this `file`, or with - to standard output")
	flags.add(cmd)
	return cmd
}

func (m *mediumFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&m.uplink.Address, "address", "", "the agent's IPv4 `address` with its prefix length")
	f.StringVar(&m.uplink.Gateway, "gateway", "", "the `address` of the gateway, which may be outside that prefix")
	f.StringSliceVar(&m.uplink.DNS, "dns", nil, "the `addresses` of name servers, for the installed system")
	f.BoolVar(&m.dhcp, "dhcp", false, "take the address from the network's own DHCP server")
	f.IntVar(&m.uplink.VLAN, "vlan", 0, "the `number` of a tagged VLAN, or 0 for none")
	f.StringSliceVar(&m.uplink.Cards, "cards", nil, "the `MACs` of the NICs to use; without any, each is tried")
	f.StringVar(&m.uplink.Bond, "bond", "", "the `mode` of a bond of those NICs, such as 802.3ad")
	f.IntVar(&m.uplink.MTU, "mtu", 0, "the MTU in `bytes`")
	f.StringVar(&m.arch, "arch", "", "the `architecture` of a machine that has never reported: amd64 or arm64")
	f.Var(&m.valid, "valid", "the `time` that it lasts, up to 20h; 6h unless given")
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
