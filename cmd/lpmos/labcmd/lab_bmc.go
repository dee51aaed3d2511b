//go:build linux

package labcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func labBMC(node *cli.Node, dir *string) *cobra.Command {
	var faults []string
	var heal bool
	var swap string
	help := "Shows each BMC and how many power actions it performed. Use --fault to simulate any of these faults:\n"
	for _, f := range bmcsim.Faults() {
		help += fmt.Sprintf("\n  %-22s  %s", f.Name, f.Effect)
	}
	cmd := &cobra.Command{Use: "bmc [MACHINE]", Short: "Show the rack's BMCs, or simulate a BMC fault", Args: cobra.MaximumNArgs(1),
		Long: help,
		Example: "  lpmos lab bmc\n  # Simulate an unresponsive BMC, then clear the fault\n" +
			"  lpmos lab bmc m1 --fault silent\n  lpmos lab bmc m1 --heal",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, rack := cmd.Context(), lab.NewClient(*dir)
			if len(args) == 0 && (heal || len(faults) > 0 || swap != "") {
				return &cli.UsageError{Err: errors.New("specify a machine name, for example m1")}
			}
			if swap != "" {
				if err := rack.SwapBMCs(ctx, args[0], swap); err != nil {
					return err
				}
			}
			if heal || len(faults) > 0 {
				if err := rack.SetBMCFaults(ctx, args[0], faults...); err != nil {
					return err
				}
			}
			bmcs, err := chosenBMCs(ctx, rack, args)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), bmcs, func(w io.Writer) {
				cli.Header(w, "MACHINE", "MAC", "ADDRESS", "POWER", "ONS", "OFFS", "SHUTDOWNS", "FAULTS")
				for _, b := range bmcs {
					cli.Row(w, b.Machine, b.MAC, b.Address, labPower(b.Power), fmt.Sprint(b.PowerOns), fmt.Sprint(b.PowerOffs), fmt.Sprint(b.Shutdowns), strings.Join(b.Faults, ", "))
				}
			})
		}}
	cmd.Flags().StringSliceVar(&faults, "fault", nil, "`names` of the faults to simulate, replacing any current faults")
	cmd.Flags().BoolVar(&heal, "heal", false, "clear all simulated faults on the BMC")
	cmd.Flags().StringVar(&swap, "swap", "", "swap BMC addresses with this `machine`")
	cmd.MarkFlagsMutuallyExclusive("fault", "heal")
	return cmd
}

func chosenBMCs(ctx context.Context, rack *lab.Client, args []string) ([]lab.BMCState, error) {
	if len(args) == 0 {
		return rack.BMCs(ctx)
	}
	one, err := rack.BMC(ctx, args[0])
	return []lab.BMCState{one}, err
}

func labPower(on bool) string {
	if on {
		return "on"
	}
	return "off"
}
