package powercmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const raidChangeHelp = "The node makes the change while the machine waits in the agent, and then reboots it for a new inventory. " +
	"The command waits for that.\n\n" +
	"The exit code is 6 if a second approval is required. Otherwise it is 1 if a machine was left out or its change failed."

// raidOptions are the arguments and flags of "machine raid create" and "machine raid delete".
type raidOptions struct {
	types.RAIDRequest
	node                       *cli.Node
	filter                     string
	eraseData, overCap, dryRun bool
}

func raidCreate(node *cli.Node) *cobra.Command {
	o := &raidOptions{node: node}
	o.Action = hwraid.Create
	cmd := &cobra.Command{Use: "create MACHINE…|--select FILTER", Short: "Create a RAID volume (admins only)",
		Long: "Shows the drives that each machine would use, then prompts for the number of drives. Their data is lost. A machine that " +
			"already has a healthy volume of this level on such drives is unchanged.\n\n" + raidChangeHelp,
		Example: `  # Mirror two SSDs in each machine of a rack
  lpmos machine raid create --select rack=r7 --level 1 --drives 'count=2 ssd' --erase-data --restart
  # Name the drives by serial number
  lpmos machine raid create db-1 --level 5 --drives S1,S2,S3 --erase-data`,
		Args: func(*cobra.Command, []string) error {
			if o.Level == "" || o.Drives == "" {
				return &cli.UsageError{Err: errors.New("specify --level and --drives, such as --level 1 --drives 'count=2 ssd'")}
			}
			return nil
		},
		RunE: node.With(o.run)}
	confirm.SelectFlag(cmd, &o.filter)
	cmd.Flags().StringVar(&o.Level, "level", "", "RAID `level`: 0, 1, 5, 6, 10, 50 or 60")
	cmd.Flags().StringVar(&o.Drives, "drives", "", "the `drives`, as serial numbers separated by commas, or a rule such as 'count=2 ssd'")
	o.addFlags(cmd)
	return cmd
}

func raidDelete(node *cli.Node) *cobra.Command {
	o := &raidOptions{node: node}
	o.Action = hwraid.Delete
	cmd := &cobra.Command{Use: "delete MACHINE VOLUME", Short: "Delete a RAID volume (admins only)",
		Long: "Shows the volume's drives, then prompts for their number. The data is lost, but not erased. VOLUME is an ID from " +
			"lpmos machine raid, or CONTROLLER/ID. IDs are reused, so --confirm also needs --drives.\n\n" + raidChangeHelp,
		Example: `  lpmos machine raid delete db-1 239 --erase-data
  # Skip the prompt if the volume has exactly these drives
  lpmos machine raid delete db-1 239 --erase-data --drives S6,S7 --confirm 2`,
		Args: cli.Exactly(2, "a machine and a volume"),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			hasPrompt := cli.IsTerminal(cmd.InOrStdin()) && !cmd.Flag("confirm").Changed
			if o.Drives == "" && !hasPrompt && !o.dryRun {
				return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("volume IDs are reused, so a delete without a prompt requires --drives; nothing was changed")},
					Hint: "add --dry-run to get the command with the serial numbers of the volume's drives"}
			}
			if cli.IsRange(cmd.Context(), c, args[0]) {
				return &cli.UsageError{Err: errors.New("volume IDs differ between machines, so specify one machine")}
			}
			o.Volume = args[1]
			return o.run(cmd, c, args[:1])
		})}
	cmd.Flags().StringVar(&o.Drives, "drives", "", "delete the volume only if its drives have exactly these `serials`, separated by commas")
	o.addFlags(cmd)
	return cmd
}

func (o *raidOptions) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.SortFlags = false
	f.BoolVar(&o.eraseData, "erase-data", false, "allow losing the data on the drives (not needed if the agent sees them all blank)")
	f.BoolVar(&o.Restart, "restart", false, "reboot machines that may be running an OS into the agent")
	f.BoolVar(&o.dryRun, "dry-run", false, "show each machine's plan without making changes")
	confirm.ConfirmFlag(cmd, "drives")
	f.BoolVar(&o.overCap, "over-cap", false, "approve without a second approver even if the policy's approval cap is exceeded")
}

// whyNot returns the reason to leave a machine out, if there is one.
func (o *raidOptions) whyNot(m types.ReviewRow) string {
	if m.Problem == "" && m.HasData && !o.eraseData {
		return "the drives may hold data; use --erase-data to include this machine"
	}
	return m.Problem
}

func (o *raidOptions) run(cmd *cobra.Command, c *client.Client, names []string) (err error) {
	o.Selection, err = cli.NamedOrSelected(cmd.Context(), c, names, o.filter)
	if err != nil {
		return err
	}
	review, err := c.ReviewRAID(cmd.Context(), o.RAIDRequest)
	if err != nil {
		return err
	}
	if len(review.Machines) == 0 {
		return confirm.NoMatch(cmd.Context(), c, o.filter)
	}
	chosen := slices.DeleteFunc(slices.Clone(review.Machines), func(m types.ReviewRow) bool { return o.whyNot(m) != "" || m.PlanHash == "" })
	if o.dryRun {
		return o.preview(cmd, review, chosen)
	}
	var approved types.RAIDJobs
	if len(chosen) > 0 {
		approved, err = o.approve(cmd, c, review, chosen)
		if err != nil {
			return err
		}
	}
	results := o.resultsOf(review, approved)
	var jobs []types.MachineJob
	for _, r := range results {
		jobs = append(jobs, r.MachineJob)
	}
	if err := watchJobs(cmd, c, jobs); err != nil {
		return err
	}
	return o.report(cmd, review, results)
}

func (o *raidOptions) preview(cmd *cobra.Command, review types.Review, chosen []types.ReviewRow) error {
	approval := types.ApprovalOf(chosen)
	flags := []string{"--confirm", strconv.Itoa(approval.Confirm)}
	if len(chosen) > 0 && o.Action == hwraid.Delete {
		flags = append(flags, "--drives", strings.Join(chosen[0].RAID.Change.DriveNames(), ","))
	}
	if len(chosen) > 0 {
		o.node.OfferCommand(cmd, flags...)
	}
	leftOut := slices.DeleteFunc(o.resultsOf(review, types.RAIDJobs{}), func(r raidResult) bool { return r.Result != raidLeftOut })
	result := struct {
		types.Review
		Confirm int          `json:"confirm"`
		LeftOut []raidResult `json:"left_out,omitempty"`
	}{review, approval.Confirm, leftOut}
	err := o.node.Print(cmd.OutOrStdout(), result, func(w io.Writer) {
		o.show(w, review, len(chosen))
		cli.Row(w)
		cli.Row(w, "dry run: this would "+o.question(approval))
	})
	if err == nil && len(leftOut) > 0 {
		return fmt.Errorf("%s left out", plain.Count(len(leftOut), "machine"))
	}
	return err
}

func (o *raidOptions) approve(cmd *cobra.Command, c *client.Client, review types.Review, chosen []types.ReviewRow) (none types.RAIDJobs, err error) {
	if second := review.Second; second.Refusal != "" && !o.overCap {
		installcmd.OfferOverCap(o.node, cmd, &second)
		return none, &cli.ConflictError{Err: errors.New(second.Refusal)}
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { o.show(w, review, len(chosen)) }); err != nil {
		return none, err
	}
	approval := types.ApprovalOf(chosen)
	approval.Restart, approval.OverCap = o.Restart, o.overCap
	if err := confirm.ConfirmCount(cmd, approval.Confirm, o.question(approval)); err != nil {
		return none, err
	}
	printLine(cmd.ErrOrStderr(), "")
	return c.ApproveRAID(cmd.Context(), types.RAIDApproval{RAIDSpec: o.RAIDSpec, BatchApproval: approval})
}

// question says what approving does.
func (o *raidOptions) question(a types.BatchApproval) string {
	if len(a.Plans) == 0 {
		return "change nothing"
	}
	text := fmt.Sprintf("%s %s on %s", o.Action, plain.Count(len(a.Plans), "volume"), plain.Count(a.Confirm, "drive"))
	if slices.ContainsFunc(a.Plans, func(p types.ApprovedPlan) bool { return p.HasData }) {
		text += " (their DATA WILL BE LOST)"
	}
	if *a.Shutdowns > 0 {
		text += " and reboot " + plain.Count(*a.Shutdowns, "machine")
	}
	return text
}

func (o *raidOptions) show(w io.Writer, review types.Review, chosen int) {
	installcmd.ShowPreface(w, review, o.overCap, chosen)
	cli.Header(w, "MACHINE", "ACTION", "BAY", "SERIAL", "SIZE", "CONTENTS")
	var notes confirm.SharedNotes
	for _, m := range review.Machines {
		action := string(o.Action)
		switch why := o.whyNot(m); {
		case why != "":
			action = "leave out"
			notes.Add("LEFT OUT", why, m.Name)
		case m.PlanHash == "":
			action = "none"
			notes.Add("NOTE", m.RAID.Text, m.Name)
		default:
			notes.Add("CHANGE", m.RAID.Text, m.Name)
			for _, note := range m.Notes {
				notes.Add("NOTE", note, m.Name)
			}
			if m.Start != nil {
				notes.Add("START", m.Start.Text, m.Name)
			}
			notes.AddWarnings(m)
		}
		if len(m.Used) == 0 {
			cli.Row(w, m.Name, action, "", "", "", "")
		}
		for _, d := range m.Used {
			cli.Row(w, m.Name, action, d.Name, d.Serial, sizeCell(d.SizeBytes), d.ContentsText)
		}
	}
	notes.Show(w, review.Warnings, review.Notices...)
}
