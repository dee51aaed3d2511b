package clustercmd

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func PolicyCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "policy", Short: "Show or change the policy for approvals and power actions"}
	show := &cobra.Command{Use: "show", Short: "Show the policy", Args: cobra.NoArgs,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			p, err := c.Policy(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPolicy(w, p) })
		})}
	var limit, window, life, gap, softOff, keepTasks int
	var second, confirmShutdowns, concerns string
	set := &cobra.Command{Use: "set", Short: "Change policy settings", Args: cobra.NoArgs,
		Long: "Changes only the settings that you specify. The defaults shown below apply to a new\n" +
			"cluster.\n\n" +
			"The cap limits how many machines a single mistake can erase. Approving more than --cap machines\n" +
			"within --window requires an admin as second approver.",
		Example: "  # Allow 50 approvals in 30 minutes without a second approver\n" +
			"  lpmos policy set --cap 50 --window 30\n" +
			"  # Always require a second approver\n" +
			"  lpmos policy set --second-approver always\n" +
			"  # Power on machines 5 seconds apart, and allow 10 minutes for a graceful shutdown\n" +
			"  lpmos policy set --power-gap 5 --soft-off 600",
		RunE: node.WithRetries(func(cmd *cobra.Command, c *client.Client, _ []string) error {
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
			p.PowerGapSeconds, p.SoftOffSeconds = nil, nil // nil keeps the stored value
			if cmd.Flags().Changed("power-gap") {
				p.PowerGapSeconds = &gap
			}
			if cmd.Flags().Changed("soft-off") {
				p.SoftOffSeconds = &softOff
			}
			p.KeepTasks = nil
			if cmd.Flags().Changed("keep-tasks") {
				p.KeepTasks = &keepTasks
			}
			p.ConfirmShutdowns, p.Concerns = confirmShutdowns, concerns
			if p, err = c.IfVersion(p.Version).SetPolicy(cmd.Context(), p.PolicyRequest); err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPolicy(w, p) })
		})}
	set.Flags().IntVar(&limit, "cap", 10, "number of plans that can be approved within --window without a second approver")
	set.Flags().IntVar(&window, "window", 10, "period during which approvals count toward the --cap limit, in `minutes`")
	set.Flags().IntVar(&life, "approval-life", 60, "how long a new approval stays valid, in `minutes` (5 to 1440)")
	set.Flags().StringVar(&second, "second-approver", "cap", "`when` to require a second approver: cap (if the cap is exceeded), always or never")
	set.Flags().IntVar(&gap, "power-gap", 1, "delay between powering on machines, in `seconds` (0 to 60)")
	set.Flags().IntVar(&softOff, "soft-off", 120, "`seconds` to wait for a graceful shutdown before forcing the power off (0 to 1800)")
	set.Flags().StringVar(&confirmShutdowns, "confirm-shutdowns", "", "`who` must confirm the number of running machines to shut down: interactive (interactive users only) or always (scripts too)")
	set.Flags().StringVar(&concerns, "concerns", "", "`action` to take for an install on failing hardware: warn or refuse")
	set.Flags().IntVar(&keepTasks, "keep-tasks", 0, "`number` of finished tasks to keep per machine (up to 1000), or 0 for all; older tasks are permanently deleted")
	cmd.AddCommand(show, set)
	return cmd
}

func showPolicy(w io.Writer, p types.ErasePolicy) {
	cli.Row(w, "cap", fmt.Sprintf("%s in %d min", plain.Count(p.ApprovalCap, "approval"), p.ApprovalWindowMinutes))
	cli.Row(w, "second approver", map[string]string{"cap": "cap: when the cap is exceeded", "always": "always: for every plan", "never": "never"}[p.SecondApprover])
	cli.Row(w, "approval life", fmt.Sprintf("%d min", p.ApprovalLifeMinutes))
	if p.PowerGapSeconds != nil && p.SoftOffSeconds != nil {
		cli.Row(w, "power gap", fmt.Sprintf("%d s between power-ons", *p.PowerGapSeconds))
		cli.Row(w, "soft off", fmt.Sprintf("%d s to shut down", *p.SoftOffSeconds))
	}
	cli.OptionalRows(w, "confirm shutdowns", p.ConfirmShutdowns)
	cli.OptionalRows(w, "concerns", p.Concerns)
	switch {
	case p.KeepTasks == nil:
	case *p.KeepTasks == 0:
		cli.Row(w, "keep tasks", "all")
	default:
		cli.Row(w, "keep tasks", fmt.Sprintf("%d per machine", *p.KeepTasks))
	}
	if p.By != "" {
		cli.Row(w, "changed", fmt.Sprintf("by %s at %s", p.By, cli.When(p.ChangedAt)))
	}
}
