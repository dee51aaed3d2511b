package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// reviewFlags are the flags of the commands that approve erasing many disks.
type reviewFlags struct {
	showUserData, eraseData, anyContents, dryRun, wait, restart, overCap bool

	allowLockout bool
	nextBoot     bool

	ssh *takeover // nil without --ssh
	// reviewsLater has the machines that LPMOS starts before it knows their disks, if somebody is at the terminal to
	// approve those.
	reviewsLater map[string]bool
}

func (r *reviewFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&r.dryRun, "dry-run", false, "show each machine's plan without making changes")
	f.BoolVar(&r.eraseData, "erase-data", false, "allow erasing disks that contain data (not needed to reinstall over an OS that LPMOS installed)")
	f.BoolVar(&r.anyContents, "any-contents", false, "erase the reviewed disks even if their contents changed since the last inventory")
	showUserDataFlag(cmd, &r.showUserData)
	restartFlag(cmd, &r.restart)
	confirm.ConfirmFlag(cmd, "disks to erase. Add 1 for each running machine with unknown disks that will be shut down")
	f.BoolVar(&r.overCap, "over-cap", false, "approve without a second approver even if the policy's approval cap is exceeded (admins only)")
	f.BoolVar(&r.wait, "wait", false, "wait until the batch is done or needs attention")
}

// choice is what is approved of a review, and what is not.
type choice struct {
	types.BatchApproval
	withData, withOS      int // of the approved disks
	unseen                int // of the approved disks, those that may hold data
	oldSystems, otherData int // of withOS and withData, in a reinstall
	byIdentity            int // of the approved disks, whatever they hold
	restarts              int // machines that may be running
	unplanned             int // those of them that have no disk to approve yet
	leftOut               []types.BatchItem
	// unverified says that one of the restarts could reach another machine.
	unverified bool
	// atNextBoot says that every machine waits for its next network boot.
	atNextBoot bool
}

// whyNot returns the reason to leave a machine out, if there is one.
func (r *reviewFlags) whyNot(m types.ReviewRow) string {
	switch {
	case m.Problem != "" && r.lacksEraseData(m):
		return m.Problem + "; " + alsoEraseData
	case m.Problem != "":
		return m.Problem
	case m.AnyContents != nil && m.AnyContents.Required && !r.anyContents:
		return "no agent has read its disks since an installer wrote them; use --any-contents to include this machine"
	case m.Erase != nil && m.Erase.Emptied: // an erase, whose purpose is the data
		return ""
	case m.OnlyOldOS && !needsEraseData(m, r.anyContents):
		return ""
	case m.OnlyOldOS && !r.eraseData:
		return "--any-contents may erase more than the old OS; use --erase-data to include this machine"
	case m.HasData && !r.eraseData && slices.ContainsFunc(m.Untouched, func(d types.DiskSummary) bool { return d.KeptAs != "" }):
		return "the target disks contain data; use --erase-data to include this machine (disks marked keep are not erased)"
	case m.HasData && !r.eraseData && losesOnlyOS(m):
		return "the existing OS would be replaced; use --erase-data to include this machine"
	case m.HasData && !r.eraseData && (m.Erasure != nil || m.Disks > 1):
		return "the disks contain data; use --erase-data to include this machine"
	case m.HasData && !r.eraseData:
		return "the disk contains data; use --erase-data to include this machine"
	case r.disksByIdentity(m) > 0 && !r.eraseData:
		return "the disks may contain data by now; use --erase-data to include this machine"
	}
	return ""
}

const alsoEraseData = "the install also needs --erase-data, because the disks are not empty"

// needsEraseData reports whether the plan erases data that asking for the install does not imply.
func needsEraseData(m types.ReviewRow, anyContents bool) bool {
	if anyContents && m.AnyContents.MayExceedOldOS() {
		return true
	}
	return m.HasData && !m.OnlyOldOS
}

// lacksEraseData reports whether a refused machine would be left out next for its data.
func (r *reviewFlags) lacksEraseData(m types.ReviewRow) bool {
	hasData := (needsEraseData(m, r.anyContents) && len(m.Lockout) > 0) || m.Args["has_data"] != ""
	return hasData && !r.eraseData
}

func (r *reviewFlags) withEraseDataHint(failure error) error {
	if slices.ContainsFunc(rowsOf(types.Review{}, failure), r.lacksEraseData) {
		return &cli.Hinted{Err: failure, Hint: alsoEraseData}
	}
	return failure
}

func (r *reviewFlags) choose(review types.Review) (ch choice) {
	ch.Restart, ch.OverCap = r.restart, r.overCap
	ch.AnyContents = r.anyContents
	ch.AllowLockout = r.allowLockout
	for _, m := range review.Machines {
		if why := r.whyNot(m); why != "" {
			ch.leftOut = append(ch.leftOut, types.BatchItem{MachineID: m.MachineID, Name: m.Name, State: "left_out", Reason: why})
			continue
		}
		// Without --erase-data, the node itself decides whether only the old OS is lost.
		hasData := m.HasData && (r.eraseData || !m.OnlyOldOS)
		ch.Plans = append(ch.Plans, types.ApprovedPlan{MachineID: m.MachineID, Hostname: m.Hostname, SettingsHash: m.SettingsHash, PlanHash: m.PlanHash, HasData: hasData,
			Disks: shownDisks(m), Power: m.Start.Change(), Replaces: new(m.Replaces)})
		if m.Start.Change() == fleet.ChangeRestart {
			ch.restarts++
			ch.unverified = ch.unverified || m.Start.Unverified
			if m.PlanHash == "" {
				ch.unplanned++
			}
		}
		if m.PlanHash != "" {
			ch.Confirm += max(m.Disks, 1)
			withOS, withData, unseen := countLosses(m)
			ch.unseen += unseen
			ch.byIdentity += r.disksByIdentity(m)
			ch.withOS += withOS
			ch.withData += withData
			ch.oldSystems += len(m.OldSystem)
			ch.otherData += len(m.OtherData)
		}
	}
	startsNow := func(m types.ReviewRow) bool { return m.Start == nil && r.whyNot(m) == "" }
	ch.atNextBoot = r.nextBoot && !slices.ContainsFunc(review.Machines, startsNow)
	ch.Shutdowns = new(ch.restarts) // through BMCs
	if r.ssh.startsAgents() {
		ch.restarts = len(ch.Plans)
	}
	return ch
}

// shownDisks is the number that the approval of a plan which empties disks or has storage has to give, and else 0.
func shownDisks(m types.ReviewRow) int {
	if m.Erasure == nil && m.Used == nil {
		return 0
	}
	return m.Disks
}

// countLosses counts the disks that a row erases by what they hold.
func countLosses(m types.ReviewRow) (withOS, withData, unseen int) {
	var erased []wire.PlanDisk
	if m.Used == nil && m.Erase != nil && !m.Erase.Emptied {
		erased = append(erased, *m.Erase)
	}
	for _, d := range m.Used {
		erased = append(erased, d.PlanDisk)
	}
	for _, d := range m.Emptied {
		erased = append(erased, d.PlanDisk)
	}
	for _, d := range erased {
		switch {
		case confirm.MayHoldData(d, m.PlanDisks):
			unseen++
		case d.Contents.Blank():
		case m.ContentsOf(d.DiskID).Role == types.RoleOS || slices.Contains(m.OldSystem, d.DiskID):
			withOS++
		default:
			withData++
		}
	}
	return withOS, withData, unseen
}

func losesOnlyOS(m types.ReviewRow) bool {
	withOS, withData, unseen := countLosses(m)
	return withOS > 0 && withData+unseen == 0
}

// confirm has the user give the number of machines that lose a disk or their power.
func (ch choice) confirm(cmd *cobra.Command, c *client.Client) error {
	n := ch.Confirm + ch.unplanned
	if ch.unplanned == 0 || (ch.Confirm > 0 && !cmd.Flag("confirm").Changed) {
		return confirm.ConfirmCount(cmd, n, ch.action())
	}
	return confirm.ConfirmThroughBMCs(cmd, c, n, ch.action(), ch.unverified, ch.Confirm)
}

// confirmation returns the flag that confirm takes. There is none if the real run waits for machines whose disks
// nobody has seen yet.
func (ch choice) confirmation(cmd *cobra.Command) []string {
	if ch.hasUnseenDisks() && cmd.Flags().Changed("wait-for-machines") {
		return nil
	}
	return []string{"--confirm", strconv.Itoa(ch.Confirm + ch.unplanned)}
}

func (ch choice) hasUnseenDisks() bool {
	return slices.ContainsFunc(ch.Plans, func(p types.ApprovedPlan) bool { return p.PlanHash == "" })
}

// action says what approving does, as in "erase 40 disks".
func (ch choice) action() string {
	text := "erase " + plain.Count(ch.Confirm, "disk")
	var losses []string
	count := func(n int, what string) {
		if n > 0 {
			losses = append(losses, fmt.Sprintf("%d %s", n, what))
		}
	}
	switch {
	case ch.otherData > 0:
		count(ch.otherData, "with OTHER DATA")
	case ch.withData == 0 && ch.withOS == ch.oldSystems:
		count(ch.withOS, "with the old OS")
	default:
		count(ch.withData, "with data")
		count(ch.withOS, "with an OS")
	}
	count(ch.unseen, "that MAY HOLD DATA")
	if len(losses) > 0 {
		text += " (" + strings.Join(losses, ", ") + ")"
	}
	switch ch.byIdentity {
	case 0:
	case ch.Confirm:
		text += " with ANY CONTENTS"
	default:
		text += fmt.Sprintf(" (%d with ANY CONTENTS)", ch.byIdentity)
	}
	if ch.atNextBoot {
		text += " at the next network boot"
	}
	if ch.restarts > 0 {
		text += " and reboot " + plain.Count(ch.restarts, "machine")
	}
	return text
}

// run shows a review, has it confirmed, passes it to approve and reports the result.
func (r *reviewFlags) run(cmd *cobra.Command, node *cli.Node, c *client.Client, review types.Review, approve func(types.BatchApproval) (types.Batch, error)) error {
	if r.ssh != nil {
		r.ssh.amend(&review)
	}
	review = r.withLockoutsLeftOut(review)
	for _, m := range review.Machines {
		if r.wait && m.NoReport && r.whyNot(m) == "" {
			return errCannotWait(m.Profile)
		}
	}
	ch := r.choose(review)
	if r.dryRun {
		result := struct {
			types.Review
			Confirm int               `json:"confirm"`
			LeftOut []types.BatchItem `json:"left_out,omitempty"`
		}{review, ch.Confirm, ch.leftOut}
		err := node.Print(cmd.OutOrStdout(), result, func(w io.Writer) {
			r.show(w, review, ch)
			cli.Row(w)
			cli.Row(w, "dry run: this would "+ch.action())
		})
		needsPreparing := func(m types.ReviewRow) bool { return m.PlanHash == "" && len(m.PrepareFlags) > 0 }
		if len(ch.Plans) > 0 && !slices.ContainsFunc(review.Machines, needsPreparing) {
			node.OfferCommand(cmd, ch.confirmation(cmd)...)
		}
		return cmp.Or(err, r.soleRefusal(review), leftOutError(ch.leftOut))
	}
	if second := review.Second; second.Refusal != "" && !r.overCap {
		refusal := &cli.ConflictError{Err: errors.New(second.Refusal)}
		if second.First == "" { // the caller can give neither approval, and the refusal says what to do
			return refusal
		}
		return &cli.Hinted{Err: refusal, Hint: second.Text}
	}
	// The review belongs with the question, so it stays visible when the result is piped.
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { r.show(w, review, ch) }); err != nil {
		return err
	}
	if len(ch.Plans) == 0 {
		return cmp.Or(r.soleRefusal(review), errors.New("every machine was left out; nothing was changed"))
	}
	if cmd.Flag("confirm").Changed || cli.IsTerminal(cmd.InOrStdin()) {
		cli.PrintOfferNow(cmd) // the install can go ahead, so a better command has to come before the question
	}
	if err := ch.confirm(cmd, c); err != nil {
		return err
	}
	b, err := approve(ch.BatchApproval)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(cmd.ErrOrStderr())
	isAttended := cli.IsTerminal(cmd.InOrStdin()) && !cmd.Flag("confirm").Changed && !node.JSON
	r.reviewsLater = map[string]bool{}
	for _, p := range ch.Plans {
		isStarted := p.Power == fleet.ChangePowerOn || p.Power == fleet.ChangeRestart
		if isAttended && r.restart && r.wait && isStarted && p.PlanHash == "" {
			r.reviewsLater[p.MachineID] = true
		}
	}
	return r.follow(cmd, node, c, b, ch.leftOut)
}

// follow sees an approved batch through, as far as the flags ask, and reports the result.
func (r *reviewFlags) follow(cmd *cobra.Command, node *cli.Node, c *client.Client, b types.Batch, leftOut []types.BatchItem) (err error) {
	if r.ssh != nil {
		b, err = r.ssh.start(b)
		if err != nil {
			return err
		}
		if r.ssh.relay {
			return r.ssh.report(b, leftOut)
		}
	}
	if r.wait {
		if b, err = awaitBatch(cmd, c, b, r.needsPerson); err != nil {
			return err
		}
	}
	if len(r.reviewsLater) > 0 && b.Waiting > 0 && slices.Contains(b.Actions, "approve") {
		r.restart = false
		return cmp.Or(r.approveBatch(cmd, node, c, b), leftOutError(leftOut))
	}
	if r.wait && r.ssh == nil { // --ssh prints its own logins
		defer showBatchLogins(cmd, c, b)
	}
	if r.nextBoot && !r.wait {
		defer hintNextBoot(cmd, b)
	}
	if b.FirstBy != "" {
		offerBatchesOverCap(node, cmd, c, b.ID)
	}
	return reportBatch(cmd, node, b, leftOut)
}

// needsPerson also waits for the reports of machines that are reviewed later.
func (r *reviewFlags) needsPerson(b types.Batch) bool {
	isBooting := func(m types.BatchItem) bool {
		return r.reviewsLater[m.MachineID] && m.State == "waiting" && m.Phase == "boot"
	}
	return needsPerson(b) && !slices.ContainsFunc(b.Machines, isBooting)
}

// approveBatch reviews the plans of a batch that wait for approval.
func (r *reviewFlags) approveBatch(cmd *cobra.Command, node *cli.Node, c *client.Client, b types.Batch) error {
	current := func() (types.Review, error) { return c.ReviewBatch(cmd.Context(), b.ID, r.restart) }
	review, err := current()
	if err != nil {
		return err
	}
	if len(review.Machines) == 0 {
		return &cli.ConflictError{Err: fmt.Errorf("batch %s has nothing to approve: %s", b.ID, b.Text)}
	}
	if review.Second.Refusal != "" && !r.overCap {
		offerBatchesOverCap(node, cmd, c, b.ID)
	}
	return r.run(cmd, node, c, review, func(a types.BatchApproval) (types.Batch, error) {
		if err := confirmLateReview(cmd, review, current); err != nil {
			return types.Batch{}, err
		}
		return c.ApproveBatch(cmd.Context(), b.ID, a)
	})
}

// soleRefusal returns why the only server of an install over SSH is left out, or nil. JSON has that in its rows.
func (r *reviewFlags) soleRefusal(review types.Review) error {
	if r.ssh == nil || r.ssh.node.JSON || len(review.Machines) != 1 {
		return nil
	}
	row := review.Machines[0]
	if r.whyNot(row) == "" {
		return nil
	}
	return fmt.Errorf("nothing was changed on %s: %s", row.Name, r.whyNot(row))
}

func leftOutError(leftOut []types.BatchItem) error {
	if len(leftOut) == 0 {
		return nil
	}
	return fmt.Errorf("%s left out", plain.Count(len(leftOut), "machine"))
}

// PowerPoll is how often a command asks whether a power request is over.
const PowerPoll = 200 * time.Millisecond
