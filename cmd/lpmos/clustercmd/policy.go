package clustercmd

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func PolicyCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "policy", Short: "Show or change the rules for approving installs and switching machines"}
	show := &cobra.Command{Use: "show", Short: "Show the policy", Args: cobra.NoArgs,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			p, err := c.Policy(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPolicy(w, p) })
		})}
	var limit, window, life, gap, softOff int
	var second, confirmShutdowns, concerns string
	set := &cobra.Command{Use: "set", Short: "Change the policy; settings that are not given keep their values", Args: cobra.NoArgs,
		Long: "Changes the settings that are given, and keeps the others. The defaults below are those of a new\n" +
			"cluster.\n\n" +
			"The cap limits what one mistake can erase: once more machines than --cap are approved within\n" +
			"--window, an admin has to approve as a second person.",
		Example: "  # Allow 50 approvals in half an hour without a second person\n" +
			"  lpmos policy set --cap 50 --window 30\n" +
			"  # Have two people approve everything\n" +
			"  lpmos policy set --second-approver always\n" +
			"  # Power machines on 5 seconds apart, and give a system 10 minutes to shut down\n" +
			"  lpmos policy set --power-gap 5 --soft-off 600",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			p, err := c.Policy(cmd.Context())
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("cap") {
				p.ApprovalCap = limit
			}
			if cmd.Flags().Changed("window") {
				p.ApprovalWindowMinutes = window
			}
			if cmd.Flags().Changed("approval-life") {
				p.ApprovalLifeMinutes = cmp.Or(life, -1) // 0 would be left out of the request instead of refused
			}
			if cmd.Flags().Changed("second-approver") {
				p.SecondApprover = second
			}
			p.PowerGapSeconds, p.SoftOffSeconds = nil, nil // a cluster that is being upgraded cannot store them
			if cmd.Flags().Changed("power-gap") {
				p.PowerGapSeconds = &gap
			}
			if cmd.Flags().Changed("soft-off") {
				p.SoftOffSeconds = &softOff
			}
			p.ConfirmShutdowns, p.Concerns = confirmShutdowns, concerns
			if p, err = c.SetPolicy(cmd.Context(), p.PolicyRequest); err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPolicy(w, p) })
		})}
	set.Flags().IntVar(&limit, "cap", 10, "how many plans may be approved in the window before a second person is needed")
	set.Flags().IntVar(&window, "window", 10, "the time in which approvals count toward the cap, in `minutes`")
	set.Flags().IntVar(&life, "approval-life", 60, "how long a new approval stays valid, in `minutes` (5 to 1440)")
	set.Flags().StringVar(&second, "second-approver", "cap", "`when` a second person has to approve: cap (beyond the cap), always or never")
	set.Flags().IntVar(&gap, "power-gap", 1, "`seconds` between two machines being powered on (0 to 60)")
	set.Flags().IntVar(&softOff, "soft-off", 120, "`seconds` that a system has to shut down before its power is cut (0 to 1800)")
	set.Flags().StringVar(&confirmShutdowns, "confirm-shutdowns", "", "`who` has to give the number of running machines that are shut down: interactive (only people) or always (scripts too)")
	set.Flags().StringVar(&concerns, "concerns", "", "`what` to do about an install that is likely to go wrong, as on a bad machine: warn or refuse")
	cmd.AddCommand(show, set)
	return cmd
}

func showPolicy(w io.Writer, p types.ErasePolicy) {
	cli.Row(w, "cap", fmt.Sprintf("%d approvals in %d min", p.ApprovalCap, p.ApprovalWindowMinutes))
	cli.Row(w, "second approver", map[string]string{"cap": "cap: beyond the cap", "always": "always: for every plan", "never": "never"}[p.SecondApprover])
	if p.ApprovalLifeMinutes > 0 { // older nodes do not report it
		cli.Row(w, "approval life", fmt.Sprintf("%d min", p.ApprovalLifeMinutes))
	}
	if p.PowerGapSeconds != nil && p.SoftOffSeconds != nil {
		cli.Row(w, "power gap", fmt.Sprintf("%d s between power-ons", *p.PowerGapSeconds))
		cli.Row(w, "soft off", fmt.Sprintf("%d s to shut down", *p.SoftOffSeconds))
	}
	cli.OptionalRows(w, "confirm shutdowns", p.ConfirmShutdowns)
	cli.OptionalRows(w, "concerns", p.Concerns)
	if p.By != "" {
		cli.Row(w, "changed", fmt.Sprintf("by %s at %s", p.By, cli.When(p.ChangedAt)))
	}
}
