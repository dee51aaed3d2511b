package installcmd

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/clustercmd"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// needsPerson reports whether nothing more happens in a batch until someone approves or sees to a BMC.
func needsPerson(b types.Batch) bool {
	busy := func(m types.BatchItem) bool { // a written system has a reason once it is no longer expected
		return (m.State == "running" && !isSilentInstaller(m)) || (m.State == "written" && m.Reason == "")
	}
	if b.Roll != nil && slices.ContainsFunc(b.Machines, isSilentInstaller) { // the other machines wait for it
		return true
	}
	rollsOn := b.Roll != nil && b.State == "running" // even between two rounds
	return !rollsOn && !slices.ContainsFunc(b.Machines, busy)
}

// isSettled reports whether no machine of a batch can make progress, even after an approval.
func isSettled(b types.Batch) bool {
	return b.Roll == nil && needsPerson(b) && len(itemsIn(b, "waiting")) == 0
}

// FollowBatch shows progress until the batch is done, or only a person can move it on.
func FollowBatch(cmd *cobra.Command, c *client.Client, id string) error {
	b, err := c.Batch(cmd.Context(), id)
	if err == nil {
		_, err = awaitBatch(cmd, c, b, needsPerson)
	}
	return err
}

// awaitBatch shows progress on standard error until the batch is done or enough says so. It polls,
// because the socket would begin with the whole fleet. If the node fails, it continues at another.
func awaitBatch(cmd *cobra.Command, c *client.Client, b types.Batch, enough func(types.Batch) bool) (types.Batch, error) {
	ctx, nodes := cmd.Context(), &cli.Ring{Named: c}
	if cluster, err := c.Cluster(ctx); err == nil {
		nodes.Learn(&cluster)
	}
	p := batchProgress{cmd: cmd, out: cmd.ErrOrStderr(), printed: map[string]string{}, settled: map[string]string{}}
	defer p.status("")
	deadlines := userDataDeadlines{}
	for !deadlines.endsWait(cmd, b, enough) {
		p.once(b.ID, "", "following batch "+b.ID+"; Ctrl-C stops watching but does not cancel the "+confirm.TaskNoun(b.Erase)+"s")
		at := nodes.Asked()
		now, machines, err := pollBatch(ctx, at, b.ID)
		switch status := client.StatusOf(err); {
		case err == nil:
			b = now
			p.followDisks(ctx, at, b)
			p.show(b, machines)
			delete(p.printed, at.Name())
		case ctx.Err() != nil || status != 0 && status < http.StatusInternalServerError:
			return b, err
		default:
			p.once(at.Name(), "", "node "+at.Name()+" is not responding; retrying")
			nodes.Next()
		}
		if !deadlines.endsWait(cmd, b, enough) && NextPoll(ctx) != nil {
			return b, ctx.Err()
		}
	}
	return b, nil
}

func pollBatch(ctx context.Context, c *client.Client, id string) (types.Batch, []types.Machine, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	b, err := c.Batch(ctx, id)
	if err != nil {
		return b, nil, err
	}
	machines, err := c.SelectMachines(ctx, "batch="+id)
	markSilentInstallers(&b, machines)
	return b, machines, err
}

// batchProgress prints a line for each step of each machine. A terminal also gets a status line.
type batchProgress struct {
	cmd     *cobra.Command
	out     io.Writer
	printed map[string]string     // the last step, by subject
	settled map[string]string     // by task: the state in the batch in which its disks have nothing more to say
	queued  map[string]queuedLine // by machine
}

// queuedLine is the last line about a queued machine, without its digits.
type queuedLine struct {
	words string
	at    time.Time
}

// isRecount reports whether only a figure has changed within the last minute, as it does while an image is copied.
func (p *batchProgress) isRecount(m types.Machine) bool {
	words := strings.Join(strings.FieldsFunc(m.PhaseText, unicode.IsDigit), "")
	last := p.queued[m.ID]
	if last.words == words && time.Since(last.at) < time.Minute {
		return true
	}
	if p.queued == nil {
		p.queued = map[string]queuedLine{}
	}
	p.queued[m.ID] = queuedLine{words, time.Now()}
	return false
}

// followDisks shows the disks that the batch's tasks empty. A request that fails is made again at the next poll.
func (p *batchProgress) followDisks(ctx context.Context, c *client.Client, b types.Batch) {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	const mostAsked = 50 // so that a poll of a large batch stays short
	asked := 0
	for _, item := range b.Machines {
		if item.TaskID == "" || item.State == "waiting" || p.settled[item.TaskID] == item.State || asked == mostAsked {
			continue
		}
		asked++
		t, err := c.PollTask(ctx, item.MachineID, item.TaskID)
		if err != nil {
			continue
		}
		p.showDisks(t)
		emptiesDisks := t.Erase != "" || t.EraseOthers != "" || (t.Plan != nil && len(t.Plan.Cleared()) > 0)
		if !emptiesDisks || item.State != "running" {
			p.settled[item.TaskID] = item.State
		}
	}
}

// eraseStatus is the progress of a single machine, or else how many are in each phase.
func eraseStatus(machines []types.Machine, phases map[types.Phase]int) string {
	if len(machines) == 1 {
		return machines[0].PhaseText
	}
	return clustercmd.Counts(phases)
}

func (p *batchProgress) show(b types.Batch, machines []types.Machine) {
	phases := map[types.Phase]int{}
	for _, m := range machines {
		phases[m.Phase]++
		if m.Stall != nil {
			p.once(m.ID, m.Stall.ID, m.Name+": STALLED: "+m.Stall.Text+"; next step: "+cli.StallHint(m.Stall.ID, m.Stall.Hint, m.Name))
			if cli.IsTerminal(p.out) && p.printed[m.Stall.ID] == "" { // once for all machines with this stall
				p.once(m.Stall.ID, "explained", "manual: "+cli.ManualAddress(p.cmd, cli.PageOfStall(m.Stall.ID)))
			}
			continue
		}
		if sparedSystem(b, m) {
			p.once(m.ID, "spared", m.Name+": the selected disks were erased; the other disks were kept")
			continue
		}
		if m.Phase == types.PhaseQueued && p.isRecount(m) {
			continue
		}
		// Neither a new percentage nor the other disks, which have lines of their own, make a new step.
		step, _, _ := strings.Cut(m.PhaseText, "; emptying ")
		if m.Phase == types.PhaseErasing {
			step, _, _ = strings.Cut(step, "%") // nor does a new estimate of the time left
		}
		step = strings.TrimRight(step, "0123456789 %")
		if b.Erase != "" && m.Phase == types.PhaseErasing {
			step = string(m.Phase) // its disks have lines of their own
		}
		p.once(m.ID, step, m.Name+": "+m.PhaseText)
	}
	if b.Erase != "" {
		p.status(fmt.Sprintf("%d of %d erased (%s)", b.Erased, b.Total, eraseStatus(machines, phases)))
		return
	}
	p.status(fmt.Sprintf("%d of %d up (%s)", b.Up, b.Total, clustercmd.Counts(phases)))
}

// sparedSystem reports whether the machine's erase is done and has left its state as it was. That state, such
// as "ready to install", would say nothing about the erase.
func sparedSystem(b types.Batch, m types.Machine) bool {
	isDone := func(item types.BatchItem) bool { return item.MachineID == m.ID && item.State == "erased" }
	keptState := m.Phase == types.PhaseDiscovered || m.Phase == types.PhaseInstalled
	return keptState && slices.ContainsFunc(b.Machines, isDone)
}

// once prints text, unless the subject's last line was about the same step.
func (p *batchProgress) once(subject, step, text string) {
	if last, ok := p.printed[subject]; ok && last == step {
		return
	}
	p.printed[subject] = step
	p.status("")
	cli.Row(p.out, time.Now().Format(time.TimeOnly)+"  "+text)
}

func (p *batchProgress) status(text string) {
	if cli.IsTerminal(p.out) {
		_, _ = fmt.Fprintf(p.out, "%s%.79s", cli.ClearLine, text) // a line that wraps could not be cleared
	}
}
