package installcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (f *follower) updateResults(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	for _, a := range f.order {
		if !a.isOpen {
			continue
		}
		b, _, err := pollBatch(ctx, f.nodes.Asked(), a.BatchID)
		switch {
		case client.StatusOf(err) == http.StatusNotFound:
			f.takeResultFromMachine(ctx, a)
		case err != nil:
			return err
		default:
			f.takeResult(a, b)
		}
	}
	return nil
}

func (f *follower) takeResult(a *arrival, b types.Batch) {
	item := b.Machines[0]
	item.Name, item.Hostname = a.Name, cmp.Or(item.Hostname, a.Hostname) // the install renames the machine
	a.BatchItem = item
	a.isBusy = !f.deadlines.endsWait(f.cmd, b, needsPerson)
	a.isOpen = b.State != "done" || a.isBusy
	didNotBoot := item.State == "written" && !a.isOpen && !item.NoReport
	if didNotBoot || item.Incomplete || isSilentInstaller(item) {
		item.State = "failed"
	}
	f.record(a, item.State, item.Reason)
}

// takeResultFromMachine is for a batch that is gone. A cluster keeps only the latest finished batches.
func (f *follower) takeResultFromMachine(ctx context.Context, a *arrival) {
	a.isOpen, a.isBusy = false, false
	m, err := f.nodes.Asked().Machine(ctx, a.MachineID)
	switch {
	case err == nil && m.Booted:
		a.FirstBootResult = fleet.UserDataResult(m.Installed)
		f.record(a, "up", m.FirstBootText)
	case err == nil && m.Erased != nil && m.Erased.TaskID == a.TaskID && m.Erased.NotReached == 0:
		f.record(a, "erased", "")
	default:
		f.record(a, "failed", "its batch no longer exists; check with lpmos machine show "+a.MachineID)
	}
}

// record prints a line if a machine's state is new.
func (f *follower) record(a *arrival, state, reason string) {
	a.State, a.Reason = state, reason
	words := map[string]string{"left_out": "skipped", "running": "approved", "up": "booted"}
	text := cmp.Or(words[state], state)
	if a.NoReport {
		text = a.DisplayState // an installer has written nothing yet
	}
	if a.Hostname != "" {
		text += " as " + a.Hostname
	}
	switch {
	case reason == awaitsReview || state == "absent":
		text = reason
	case state == "waiting":
		text = reason + " (batch " + a.BatchID + ")"
	case state == "running":
		text += " in batch " + a.BatchID
	case reason != "":
		text += ": " + reason
	}
	if a.lastLine == "" {
		f.order = append(f.order, a)
	}
	if text == a.lastLine {
		return
	}
	a.lastLine = text
	out := f.cmd.OutOrStdout()
	if f.node.JSON {
		out = f.cmd.ErrOrStderr()
	}
	f.printLine(out, a.Name+": "+text)
}

func (f *follower) note(text string) { f.printLine(f.cmd.ErrOrStderr(), text) }

func (f *follower) printLine(w io.Writer, text string) {
	f.leavePrompt()
	cli.Row(w, time.Now().Format(time.TimeOnly)+"  "+text)
}

func (f *follower) leavePrompt() {
	if f.isPromptShown {
		_, _ = fmt.Fprintln(f.cmd.ErrOrStderr())
		f.isPromptShown = false
	}
}

// report prints the totals and chooses the exit code. It is no error that fewer machines have arrived.
func (f *follower) report() error {
	f.leavePrompt()
	counts := map[string]int{}
	var unapproved, absent []string
	var installed []types.BatchItem
	for _, a := range f.order {
		if (a.Reason == awaitsReview || a.isAbsent) && f.taken == f.request.Arrivals {
			continue // it was not needed
		}
		counts[a.State]++
		if a.State == "absent" {
			absent = append(absent, a.Name)
		}
		if a.State == "waiting" {
			unapproved = append(unapproved, a.BatchID)
		}
		hasTimedOut := a.FirstBootResult == fleet.UserDataRunning && !a.isBusy
		if a.State == "up" || a.NoReport || hasTimedOut {
			installed = append(installed, a.BatchItem)
		}
	}
	result := map[string]any{"taken": f.taken, "machines": append([]*arrival{}, f.order...)}
	err := f.node.Print(f.cmd.OutOrStdout(), result, func(w io.Writer) {
		cli.Row(w, fmt.Sprintf("took %d of %s; %d failed, %d skipped", f.taken, plain.Count(f.request.Arrivals, "machine"), counts["failed"], counts["left_out"]))
	})
	if method := f.request.Settings.Erase; f.taken > 0 && method != "" && method != wire.EraseQuick {
		_, _ = fmt.Fprintln(cli.Notes(f.cmd), "hint: to save the certificates of all finished erases, run lpmos machine certificate export DIR")
	}
	if len(absent) > 0 {
		cli.Row(cli.Notes(f.cmd), "note: these machines did not network boot: "+strings.Join(absent, ", "))
	}
	userDataErr := ReportUserData(f.cmd, installed, nil)
	switch {
	case err != nil:
		return err
	case len(unapproved) > 0:
		_, _ = fmt.Fprintf(f.cmd.ErrOrStderr(), "hint: approval is still required for %s: %s\n", plain.Count(len(unapproved), "machine"), approvalCommand(f.cmd, "MACHINE"))
		offerBatchesOverCap(f.node, f.cmd, f.nodes.Asked(), unapproved...)
		return &cli.ExitStatus{Code: cli.ExitWaiting}
	case counts["failed"]+counts["left_out"] > 0:
		return &cli.ExitStatus{Code: cli.ExitError}
	}
	return userDataErr
}
