package machinecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// machineBoot requests a one-time boot into a profile.
func machineBoot(node *cli.Node) *cobra.Command {
	var req types.BootRequest
	var a confirm.ApprovalFlags
	var cancel, everyTime bool
	var filter string
	cmd := &cobra.Command{Use: "boot MACHINE…|--select FILTER PROFILE", Short: "Boot a machine into a boot profile, once or every time",
		Long: "Boots a machine into a boot profile once, on its next network boot. The request expires after an hour.\n\n" +
			"If the profile can erase a disk, the command shows the plan and prompts for the disk serial number. The request " +
			"then expires with the approval. In scripts, use --yes with --expect-serial or --plan-hash. With " +
			"several machines or --select, only boot profiles that do not erase disks are allowed; use lpmos install --profile for the others.\n\n" +
			"With --every-time, the machine boots the profile instead of its local disk on every network boot, until you use " +
			"--every-time --cancel or install the machine. The profile must not erase disks.",
		Example: `  # Reboot a machine into a rescue shell
  lpmos machine boot web-01 rescue --restart
  # Cancel the request
  lpmos machine boot web-01 --cancel
  # Run a whole rack diskless
  lpmos machine boot --select rack=r7 live --every-time`,
		Args: func(cmd *cobra.Command, args []string) error {
			if everyTime { // --select with --cancel takes none
				return nil
			}
			return cobra.MinimumNArgs(1)(cmd, args)
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if everyTime {
				if req.Restart || req.Disk != "" || len(req.AlsoDisks) > 0 || a != (confirm.ApprovalFlags{}) {
					return &cli.UsageError{Err: errors.New("--every-time does not erase or reboot machines, and can be combined only with --select and --cancel")}
				}
				return bootEveryTime(cmd, c, node, args, filter, cancel)
			}
			names := args[:len(args)-1]
			if cancel {
				names = args
			}
			if cmd.Flags().Changed("select") || cli.AreSeveral(cmd.Context(), c, names) {
				if cancel || req.Disk != "" || len(req.AlsoDisks) > 0 || a != (confirm.ApprovalFlags{}) {
					return &cli.UsageError{Err: errors.New("with several machines or --select, specify a boot profile, and no flags other than --restart and --confirm")}
				}
				sel, err := cli.NamedOrSelected(cmd.Context(), c, names, filter)
				if err != nil {
					return err
				}
				return confirm.ActOnMachines(node, cmd, c, types.MachinesAction{Selection: sel, Action: "boot", Profile: args[len(args)-1], Restart: req.Restart})
			}
			if cancel && a.ShowOnly {
				return &cli.UsageError{Err: errors.New("--cancel does not support --dry-run; nothing was changed")}
			}
			if cancel != (len(args) == 1) {
				return &cli.UsageError{Err: errors.New("specify a machine, followed by either --cancel or a boot profile (see lpmos profile list)")}
			}
			id, err := cli.MachineID(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if cancel {
				m, err := c.CancelBoot(cmd.Context(), id)
				if err != nil {
					return err
				}
				return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "cancelled", m.ID, m.Name) })
			}
			req.Profile, req.PlanHash, req.Notes = args[1], a.PlanHash, a.Notes
			p, err := c.PreviewBoot(cmd.Context(), id, req.Profile, req.Disk, req.AlsoDisks...)
			if err != nil {
				return err
			}
			if p.Profile.Erases && p.Plan == nil {
				return &cli.ConflictError{Err: fmt.Errorf("there is no plan to approve: %s", p.Problem)}
			}
			req.Restart = req.Restart || p.RestartAsked
			if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { showBootStart(w, args[0], p.Start, req.Restart) }); err != nil {
				return err
			}
			warnings := p.Warnings
			if p.Plan != nil && (a.ShowOnly || !a.Yes) { // the plan is shown with its own warnings
				warnings = slices.DeleteFunc(slices.Clone(warnings), func(text string) bool { return slices.Contains(p.Plan.Warnings, text) })
			}
			if a.ShowOnly {
				node.OfferCommand(cmd, confirm.Confirmation(p.PlanHash, bootChange(p.Start, req.Restart))...)
				return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) {
					if p.Plan == nil {
						cli.Row(w, p.Profile.Name, "does not erase any disks")
						return
					}
					confirm.ShowPlan(w, p.Plan, p.PlanDisks, p.PlanHash)
					installcmd.ShowWarnings(w, warnings)
				})
			}
			if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { installcmd.ShowWarnings(w, warnings) }); err != nil {
				return err
			}
			if p.Plan != nil {
				if err := a.Check(cmd, p.Plan, p.PlanDisks, p.PlanHash, "--dry-run"); err != nil {
					return err
				}
				req.PlanHash = cmp.Or(a.PlanHash, p.PlanHash)
				req.ConfirmSerial, req.OverCap = p.Confirm, a.OverCap
				req.ShownPower, err = a.ConfirmRestart(cmd, c, args[0], bootChange(p.Start, req.Restart), p.Start.IsUnverified())
			} else {
				req.ShownPower, err = confirm.ConfirmRestart(cmd, c, args[0], bootChange(p.Start, req.Restart), p.Start.IsUnverified())
			}
			if err != nil {
				return err
			}
			req.Digest = p.Profile.Digest
			installcmd.OfferOverCap(node, cmd, &p.Second)
			m, err := c.AskBoot(cmd.Context(), id, req)
			if err != nil {
				return err
			}
			err = node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
				text := m.PhaseText
				if m.NextBoot != nil && m.Phase == types.PhaseQueued {
					text += " (until " + m.NextBoot.Expires.UTC().Format("15:04 MST") + ")"
				}
				cli.Row(w, "requested", m.ID, m.Name, text)
			})
			if err == nil && p.Profile.Erases && m.Phase == types.PhaseWaiting {
				err = &cli.ExitStatus{Code: cli.ExitWaiting}
			}
			return err
		})}
	f := cmd.Flags()
	f.BoolVar(&cancel, "cancel", false, "cancel the one-time boot or, with --every-time, the persistent boot profile")
	f.BoolVar(&everyTime, "every-time", false, "boot the profile on every network boot, for diskless machines")
	f.StringVar(&req.Disk, "disk", "", "serial number, WWN or path of the disk that the profile may erase (default: the disk in the machine's record, or else chosen automatically)")
	f.StringArrayVar(&req.AlsoDisks, "also-disk", nil, "additional `disk` that a multi-disk boot profile may erase; may be repeated")
	f.BoolVar(&req.Restart, "restart", false, "reboot the machine if it is running; any disks to erase are selected from its last inventory")
	confirm.SelectFlag(cmd, &filter)
	a.Add(cmd)
	return cmd
}

// bootChange is what showBootStart has said about the power.
func bootChange(s *types.Start, restart bool) fleet.PowerChange {
	if s.Change() == fleet.ChangeRestart && !restart {
		return fleet.ChangePowerOn
	}
	return s.Change()
}

// showBootStart is ShowStart for a preview, which assumes a restart.
func showBootStart(w io.Writer, machine string, s *types.Start, restart bool) {
	if s != nil && s.How == types.StartRestart && !restart {
		shown := *s
		shown.Text = "will be powered on if it is off; to reboot it if it is running, use --restart"
		s = &shown
	}
	installcmd.ShowStart(w, machine, s)
}
