package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const followHelp = "With --follow N, the command takes up to N discovered or erased machines that match --select as they boot the agent. " +
	"You confirm N once. A machine whose disks are all blank is approved without a prompt, unless it is likely to fail. For any other machine, you review its " +
	"disks and type its name; without a terminal, it is skipped. A discovered machine that would boot its own OS boots the agent instead " +
	"if you restart it while the command runs."

const (
	defaultFollowTime = 4 * time.Hour
	maxFollowTime     = 7 * 24 * time.Hour
)

// notWithFollow are the flags that reach running machines, skip a confirmation, or need all machines at the start.
var notWithFollow = []string{"restart", "ssh", "any-contents", "yes", "prepare", "wait-for-machines",
	"at-a-time", "ready", "drain", "patience"}

func followFlag(cmd *cobra.Command, count *int) {
	cmd.Flags().IntVar(count, "follow", 0, "take up to this `number` of machines as they PXE boot")
}

func checkFollow(cmd *cobra.Command, args []string, count int, within cli.Span) error {
	given := cmd.Flags().Changed
	for _, name := range notWithFollow {
		if given(name) && given("follow") {
			return &cli.UsageError{Err: fmt.Errorf("--%s cannot be combined with --follow, which takes machines one by one as they boot the agent", name)}
		}
	}
	switch {
	case !given("follow"):
		return &cli.UsageError{Err: errors.New("--within requires --follow or --next-boot")}
	case count < 1 || count > fleet.MaxBatch:
		return &cli.UsageError{Err: fmt.Errorf("--follow must be between 1 and %d", fleet.MaxBatch)}
	case len(args) > 0 || !given("select"):
		return &cli.UsageError{Err: errors.New("--follow requires a filter instead of machine names, such as --select state=discovered")}
	case given("within") && (within.Duration < time.Second || within.Duration > maxFollowTime):
		return &cli.UsageError{Err: errors.New("--within must be between 1s and 7d")}
	}
	return nil
}

// followArrivals has the user review the settings once, and then approves machines as they arrive.
func followArrivals(cmd *cobra.Command, node *cli.Node, c *client.Client, flags *reviewFlags, req types.BatchRequest, within cli.Span) error {
	ctx := cmd.Context()
	within.Duration = cmp.Or(within.Duration, defaultFollowTime)
	review, err := c.PlanBatch(ctx, req)
	if err != nil {
		return err
	}
	review = flags.withLockoutsLeftOut(review)
	if flags.overCap && !review.Second.MayLift {
		return &cli.ConflictError{Err: errors.New("--over-cap requires an admin, and a policy that does not always require two approvers; nothing was changed")}
	}
	if name := profileIn(review.Image); name != "" && flags.wait { // the review may have no machines yet
		profile, err := c.Profile(ctx, name)
		if err != nil {
			return err
		}
		if !profile.Reports {
			return errCannotWait(name)
		}
	}
	protected, err := c.SelectMachines(ctx, req.Select+" is:protected -state=installed")
	if err != nil {
		return err
	}
	if review.FilterHint == "" {
		review.FilterHint = confirm.WhyNoMatch(ctx, c, req.Select)
	}
	f := &follower{cmd: cmd, node: node, nodes: &cli.Ring{Named: c}, flags: flags, request: req, settings: review.Settings,
		arrivals: map[string]*arrival{}, offered: map[string]bool{}, deadlines: userDataDeadlines{}, hasTerminal: cli.IsTerminal(cmd.InOrStdin())}
	action := fmt.Sprintf("%s up to %s within %s", confirm.TaskNoun(review.Erase), plain.Count(req.Arrivals, "machine"), within.String())
	if flags.dryRun {
		node.OfferCommand(cmd, "--confirm", fmt.Sprint(req.Arrivals))
		return node.Print(cmd.OutOrStdout(), review, func(w io.Writer) {
			f.showStart(w, review, protected)
			cli.Row(w)
			cli.Row(w, "dry run: this would "+action)
		})
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { f.showStart(w, review, protected) }); err != nil {
		return err
	}
	if err := confirm.ConfirmCount(cmd, req.Arrivals, action); err != nil {
		return err
	}
	if cluster, err := c.Cluster(ctx); err == nil {
		f.nodes.Learn(&cluster)
	}
	f.end = time.Now().Add(within.Duration).Round(0) // by the wall clock, which also runs while a laptop sleeps
	_, _ = fmt.Fprintf(cli.Notes(cmd), "\nwaiting for machines until %s; Ctrl-C stops waiting, and approved machines continue\n", cli.When(f.end))
	err = f.run()
	return cmp.Or(err, f.report())
}

// showStart shows the settings, what would stop the command, and the machines that are already waiting.
func (f *follower) showStart(w io.Writer, review types.Review, protected []types.Machine) {
	ShowPreface(w, types.Review{Second: review.Second}, f.flags.overCap, f.request.Arrivals)
	if review.Erase != "" {
		cli.Row(w, "method", review.Erase)
		cli.OptionalRows(w, "only", strings.Join(f.request.Settings.EraseDisks, ", "))
	} else {
		showImage(w, review.Image)
		cli.OptionalRows(w, "preset", review.Preset)
		showReviewSettings(w, review, f.flags.showUserData)
	}
	cli.Row(w, "filter", f.request.Select+" (only discovered or erased machines, as they boot the agent)")
	cli.OptionalRows(w, "filter hint", review.FilterHint)
	cli.Row(w, "blank disks", "approved without a prompt, unless the machine is likely to fail")
	switch {
	case !f.hasTerminal:
		cli.Row(w, "other disks", "the machine is skipped, because standard input is not a terminal")
	case review.Erase == "" && !f.flags.eraseData:
		cli.Row(w, "other disks", "you confirm the machine; without --erase-data, it is skipped if a target disk contains data")
	default:
		cli.Row(w, "other disks", "you confirm the machine")
	}
	var notes confirm.SharedNotes
	for _, m := range protected {
		notes.Add("PROTECTED", "will be skipped until an admin runs lpmos machine unprotect", m.Name)
	}
	for _, row := range review.Machines {
		switch why := f.whySkipped(row); {
		case why != "":
			notes.Add("LEFT OUT", why, row.Name)
		case whyReviewed(row) == "":
			notes.Add("WAITING", "blank, will be approved at once", row.Name)
		default:
			notes.Add("WAITING", "will need your confirmation, because "+whyReviewed(row), row.Name)
		}
	}
	for _, m := range review.Absent {
		if why := f.whyNotRequested(m); why != "" {
			notes.Add("LEFT OUT", why, m.Name)
		} else {
			notes.Add("NOT IN AGENT", "will boot the agent if you restart it while this command waits", m.Name)
		}
	}
	notes.Show(w, review.Warnings, review.Notices...)
}
