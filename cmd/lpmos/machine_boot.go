package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/spf13/cobra"
)

// machineBoot requests a one-time boot into a profile.
func machineBoot(node *nodeFlags) *cobra.Command {
	var req api.BootWish
	var serial string
	var yes, cancel, showOnly bool
	cmd := &cobra.Command{Use: "boot MACHINE PROFILE", Short: "Boot a machine into a profile once, at its next netboot",
		Long: "Boots a machine into a profile once, at its next netboot within an hour. If the profile can erase a disk,\n" +
			"shows the plan and asks for the serial of the disk. Without a terminal give --yes with --expect-serial\n" +
			"or with --plan-hash; anything else is refused.",
		Args: cobra.RangeArgs(1, 2),
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if cancel != (len(args) == 1) {
				return &usageError{errors.New("give a machine and a profile (lpmos profile list), or a machine and --cancel")}
			}
			id, err := machineID(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if cancel {
				m, err := c.CancelBoot(cmd.Context(), id)
				if err != nil {
					return err
				}
				return node.print(cmd.OutOrStdout(), m, func(w io.Writer) { row(w, "cancelled", m.ID, m.Name) })
			}
			req.Profile = args[1]
			p, err := c.PreviewBoot(cmd.Context(), id, req.Profile, req.Disk)
			if err != nil {
				return err
			}
			if p.Profile.Erases && p.Plan == nil {
				return &conflictError{fmt.Errorf("there is no plan to approve: %s", p.Problem)}
			}
			if showOnly {
				return node.print(cmd.OutOrStdout(), p, func(w io.Writer) {
					if p.Plan == nil {
						row(w, p.Profile.Name, "erases nothing")
						return
					}
					showPlan(w, p.Plan, p.PlanHash)
				})
			}
			if p.Plan != nil {
				if err := approvesErase(cmd, p, serial, req.PlanHash, yes); err != nil {
					return err
				}
				if req.PlanHash == "" {
					req.PlanHash = p.PlanHash
				}
				req.ConfirmSerial = p.Confirm
			}
			req.Digest = p.Profile.Digest
			m, err := c.AskBoot(cmd.Context(), id, req)
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), m, func(w io.Writer) { row(w, "requested", m.ID, m.Name, m.PhaseText) })
		})}
	f := cmd.Flags()
	f.BoolVar(&cancel, "cancel", false, "cancel the one-time boot")
	f.StringVar(&req.Disk, "disk", "", "serial number, WWN or path of the disk that may be erased (the smallest that fits if not given)")
	f.StringVar(&req.PlanHash, "plan-hash", "", "approve only the plan with this hash")
	f.StringVar(&serial, "expect-serial", "", "serial number, WWN or path of the disk that may be erased")
	f.StringVar(&req.Notes, "notes", "", "note to store with the approval")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	f.BoolVar(&showOnly, "plan", false, "show the plan and change nothing")
	return cmd
}

// approvesErase checks that the user approves this plan, by flags or at the terminal.
func approvesErase(cmd *cobra.Command, p api.BootPreview, serial, plan string, yes bool) error {
	switch {
	case serial != "" && !isDisk(p.Plan.Erase.DiskID, serial):
		return &hinted{&conflictError{fmt.Errorf("the plan erases %s, not %s; nothing was approved", p.Plan.Erase, serial)}, "--plan shows what it would erase"}
	case yes && serial == "" && plan == "":
		return &hinted{&usageError{errors.New("--yes needs to know what may be erased; nothing was approved")},
			"give --expect-serial with the disk's serial, or --plan-hash with the plan you saw"}
	case !yes && plan != "":
		return &usageError{errors.New("--plan-hash needs --yes")}
	case !yes:
		return confirmErase(cmd, api.Task{Plan: p.Plan, PlanHash: p.PlanHash, Confirm: p.Confirm})
	}
	return nil
}
