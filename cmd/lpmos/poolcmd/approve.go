package poolcmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

type approveFlags struct{ eraseData, dryRun, overCap bool }

func poolApprove(node *cli.Node) *cobra.Command {
	var f approveFlags
	cmd := &cobra.Command{Use: "approve NAME", Short: "Give a pool and its holders standing approval to erase disks", Args: cli.Exactly(1, "a pool name"),
		Long: "Lists the disks of new pool machines and of machines whose disks changed, then prompts for the number of disks. After " +
			"approval, a holder can install and erase these machines without further approval. Each machine is shut down and erased when returned.\n\n" +
			"A machine that may contain data must be erased before it can be allocated. It is left out unless you specify --erase-data.\n\n" +
			"The exit code is 6 if a second approval is required, and 1 if a machine was left out.",
		Example: `  lpmos pool approve lab
  # Skip the prompt if there are exactly 40 disks
  lpmos pool approve lab --erase-data --confirm 40`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error { return f.run(cmd, node, c, args[0]) })}
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "show the plan for each machine without making changes")
	cmd.Flags().BoolVar(&f.eraseData, "erase-data", false, "immediately shut down and erase machines that may contain data")
	cmd.Flags().BoolVar(&f.overCap, "over-cap", false, "approve without a second approver even if the policy's approval cap is exceeded")
	confirm.ConfirmFlag(cmd, "disks")
	return cmd
}

func (f *approveFlags) whyNot(m types.ReviewRow) string {
	if m.HasData && !f.eraseData {
		return "the machine may contain data and must be erased first; use --erase-data to include it"
	}
	return m.Problem
}

func (f *approveFlags) run(cmd *cobra.Command, node *cli.Node, c *client.Client, name string) error {
	review, err := c.ReviewPool(cmd.Context(), name)
	if err != nil {
		return err
	}
	if len(review.Machines) == 0 {
		return node.Done(cmd.OutOrStdout(), "already approved", name)
	}
	chosen := slices.DeleteFunc(slices.Clone(review.Machines), func(m types.ReviewRow) bool { return f.whyNot(m) != "" })
	approval := types.ApprovalOf(chosen)
	approval.OverCap = f.overCap
	if f.dryRun {
		if len(chosen) > 0 {
			node.OfferCommand(cmd, "--confirm", strconv.Itoa(approval.Confirm))
		}
		return node.Print(cmd.OutOrStdout(), review, func(w io.Writer) {
			f.show(w, review, len(chosen))
			cli.Row(w)
			cli.Row(w, fmt.Sprintf("dry run: with --confirm %d, this would %s", approval.Confirm, action(name, approval)))
		})
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { f.show(w, review, len(chosen)) }); err != nil {
		return err
	}
	if len(chosen) == 0 {
		return errors.New("every machine was left out; nothing was changed")
	}
	if err := confirm.ConfirmCount(cmd, approval.Confirm, action(name, approval)); err != nil {
		return err
	}
	p, err := c.ApprovePool(cmd.Context(), name, approval)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(cmd.ErrOrStderr())
	err = printCounts(cmd, node, p)
	waits := func(m types.PoolMachine) bool {
		return m.Unapproved && slices.ContainsFunc(chosen, func(row types.ReviewRow) bool { return row.MachineID == m.ID })
	}
	switch {
	case slices.ContainsFunc(p.Machines, waits):
		cli.Row(cmd.ErrOrStderr(), "hint: a second admin must also approve: lpmos pool approve "+name)
		installcmd.OfferOverCap(node, cmd, &review.Second)
		return &cli.ExitStatus{Code: cli.ExitWaiting}
	case len(chosen) < len(review.Machines):
		return fmt.Errorf("%s left out", plain.Count(len(review.Machines)-len(chosen), "machine"))
	}
	return err
}

func action(pool string, a types.BatchApproval) string {
	text := "allow pool " + pool + " to erase " + plain.Count(a.Confirm, "disk") + " without further approval"
	atOnce := slices.DeleteFunc(slices.Clone(a.Plans), func(p types.ApprovedPlan) bool { return !p.HasData })
	if len(atOnce) > 0 {
		text += ", and ERASE " + plain.Count(len(atOnce), "machine") + " now"
	}
	return text
}

func (f *approveFlags) show(w io.Writer, review types.Review, chosen int) {
	installcmd.ShowPreface(w, review, f.overCap, chosen)
	cli.Header(w, "MACHINE", "ACTION", "DISK", "CONTENTS", "HOW")
	var notes confirm.SharedNotes
	for _, m := range review.Machines {
		action := "approve"
		if why := f.whyNot(m); why != "" {
			action = "leave out"
			notes.Add("LEFT OUT", why, m.Name)
		} else if m.HasData {
			action = "ERASE NOW"
		}
		if m.Start != nil && f.eraseData {
			notes.Add("START", m.Start.Text, m.Name)
		}
		if m.Allocation != nil {
			notes.Add("HOLDER", cli.AllocationText(m.Allocation), m.Name)
		}
		for _, d := range m.Emptied {
			cli.Row(w, m.Name, action, cli.JoinWords(d.String(), cli.Size(d.SizeBytes), d.Model), lostContents(m, d), confirm.HowText(d.PlanDisk))
		}
		for _, d := range confirm.KeptDisks(m) {
			cli.Row(w, m.Name, "NEVER ERASED", cli.JoinWords(d.ID, cli.Size(d.SizeBytes), d.Model), d.ContentsText, "")
		}
		notes.AddWarnings(m)
	}
	notes.Show(w, review.Warnings, review.Notices...)
}

// lostContents tells data from an OS, since the action is the same for all disks of a machine.
func lostContents(m types.ReviewRow, d types.EmptiedDisk) string {
	if m.ContentsOf(d.DiskID).Role == types.RoleData {
		return "DATA: " + d.ContentsText
	}
	return d.ContentsText
}
