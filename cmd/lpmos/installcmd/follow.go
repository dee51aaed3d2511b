package installcmd

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	followPoll = 2 * time.Second
	// skipTime is how long a skipped machine is left alone. After that, the reason may be gone.
	skipTime = 15 * time.Second
)

// follower approves machines as they arrive, each in its own batch. Every approval carries the hash of the plan that
// was checked, so the node refuses it if a disk has changed in between.
type follower struct {
	cmd      *cobra.Command
	node     *cli.Node
	nodes    *cli.Ring
	flags    *reviewFlags
	request  types.BatchRequest
	settings []types.SettingsView // as the user has reviewed them
	end      time.Time

	arrivals      map[string]*arrival // by machine ID
	order         []*arrival
	deadlines     userDataDeadlines
	taken         int
	unconfirmed   *approval // counts as taken, and is settled before any other machine is considered
	isUnreachable bool
	offered       map[string]bool // the MACs of unknown machines that the user was told to add
	requested     []string        // the IDs of the machines that were asked to boot the agent

	hasTerminal   bool
	answers       chan string      // nil until the first question
	question      *types.ReviewRow // waits for an answer
	confirmed     *types.ReviewRow // counts only in the poll that follows the answer
	isPromptShown bool
}

// arrival is what has become of one machine.
type arrival struct {
	types.BatchItem
	BatchID string `json:"batch_id,omitempty"`

	isDecided bool // taken, or declined by the user
	isAbsent  bool // it has not been in the agent since the command started
	isOpen    bool // its batch is not done
	isBusy    bool // its batch continues without anybody's help
	retryAt   time.Time
	lastLine  string
}

func (f *follower) run() error {
	ctx := f.cmd.Context()
	defer f.abandonApproval()
	defer f.withdrawRequests()
	for {
		err := f.poll(ctx)
		f.confirmed = nil
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			f.isUnreachable = false
		case !isNodeFailure(err):
			return err
		default:
			if !f.isUnreachable {
				f.note("node " + f.nodes.Asked().Name() + " is not responding; retrying")
			}
			f.isUnreachable = true
			f.nodes.Next()
		}
		if !f.takesMore() {
			f.question = nil
			f.withdrawRequests()
			if !f.flags.wait || !slices.ContainsFunc(f.order, func(a *arrival) bool { return a.isBusy }) {
				return nil
			}
		}
		f.prompt()
		select {
		case <-ctx.Done():
			return nil
		case answer, ok := <-f.answers:
			f.takeAnswer(answer, ok)
		case <-time.After(followPoll):
		}
	}
}

func (f *follower) takesMore() bool {
	return (f.taken < f.request.Arrivals || f.unconfirmed != nil) && time.Now().Before(f.end)
}

// isNodeFailure reports whether a request failed without being refused.
func isNodeFailure(err error) bool {
	status := client.StatusOf(err)
	return !errors.As(err, new(*cli.ConflictError)) && (status == 0 || status >= http.StatusInternalServerError)
}

func (f *follower) poll(ctx context.Context) error {
	if err := f.updateResults(ctx); err != nil || !f.takesMore() {
		return err
	}
	if err := f.settleApproval(ctx); err != nil || !f.takesMore() {
		return err
	}
	waiting, err := f.plan(ctx, f.request.Selection)
	if err != nil {
		return err
	}
	f.offerToAdd(ctx)
	f.withdrawQuestion(waiting)
	if err := f.requestBoots(ctx, waiting); err != nil {
		return err
	}
	if f.confirmed != nil { // first, since it may be the last one to take
		if err := f.consider(ctx, f.arrivalOf(*f.confirmed)); err != nil {
			return err
		}
	}
	for _, row := range waiting.Machines {
		if !f.takesMore() {
			break
		}
		a := f.arrivalOf(row)
		switch {
		case a.isDecided || time.Now().Before(a.retryAt):
		case f.question != nil && f.whySkipped(row) == "" && whyReviewed(row) != "":
			f.record(a, "left_out", awaitsReview)
		default:
			if err := f.consider(ctx, a); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *follower) plan(ctx context.Context, machines types.Selection) (types.Review, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	req := f.request
	req.Selection = machines
	review, err := f.nodes.Asked().PlanBatch(ctx, req)
	if err == nil && !reflect.DeepEqual(review.Settings, f.settings) {
		err = &cli.Hinted{Err: &cli.ConflictError{Err: errors.New("the install settings have changed since you reviewed them; no more machines are approved")},
			Hint: "run the command again to review the new settings"}
	}
	return f.flags.withLockoutsLeftOut(review), err
}

func (f *follower) arrivalOf(row types.ReviewRow) *arrival {
	a := f.arrivals[row.MachineID]
	if a == nil {
		a = &arrival{BatchItem: types.BatchItem{MachineID: row.MachineID, Name: row.Name}}
		f.arrivals[row.MachineID] = a
	}
	return a
}

// consider plans the machine alone, so that skipped machines use up no hostnames.
func (f *follower) consider(ctx context.Context, a *arrival) error {
	review, err := f.plan(ctx, types.Selection{Machines: []string{a.MachineID}})
	if isRefusalOfMachine(err) {
		f.skip(a, err.Error())
		return nil
	}
	if err != nil || len(review.Machines) == 0 {
		return err
	}
	row := review.Machines[0]
	switch why := f.whySkipped(row); {
	case row.ReadingsDue: // for a few seconds, after which the review can name a failing disk
	case why != "":
		f.skip(a, why)
	case whyReviewed(row) == "" || f.isConfirmed(row):
		return f.approve(ctx, a, review)
	default:
		f.record(a, "left_out", awaitsReview)
		return f.ask(review)
	}
	return nil
}

// isRefusalOfMachine reports whether the node has refused a request that may still succeed for other machines.
func isRefusalOfMachine(err error) bool {
	status := client.StatusOf(err)
	isDenied := status == http.StatusUnauthorized || status == http.StatusForbidden
	return status != 0 && status < http.StatusInternalServerError && !isDenied
}

func (f *follower) whySkipped(row types.ReviewRow) string {
	switch why := f.flags.whyNot(row); {
	case row.Problem == "" && whyReviewed(row) != "" && !f.hasTerminal:
		return whyReviewed(row) + ", and there is no terminal to confirm it; run " + f.cmd.CommandPath() + " " + cli.ShellQuoted(row.Name)
	case why != "":
		return why
	case row.PlanHash == "":
		return "it has no plan to approve yet"
	}
	return ""
}

// whyReviewed is "" if the machine may be approved unattended.
func whyReviewed(row types.ReviewRow) string {
	switch {
	case !isAllBlank(row):
		return "its disks are not all blank"
	case len(row.UsedBlank) > 0:
		return "disk " + row.UsedBlank[0].String() + " looks blank, but may hold old data"
	case row.HiddenDisks:
		return "it may have disks that the agent cannot read"
	case len(row.OtherConcerns()) > 0:
		return "it is likely to fail (" + strings.Join(row.OtherConcerns(), "; ") + ")"
	}
	return ""
}

// isAllBlank also looks at the disks that the plan keeps. An OS on one of them means that the machine is somebody's.
func isAllBlank(row types.ReviewRow) bool {
	mayHoldData := func(d types.DiskContents) bool { return d.Role != types.RoleBlank && !d.ReadOnly }
	return !row.HasData && len(row.DiskContents) > 0 && !slices.ContainsFunc(row.DiskContents, mayHoldData)
}

func (f *follower) skip(a *arrival, why string) {
	a.retryAt = time.Now().Add(skipTime)
	f.record(a, "left_out", why)
}
