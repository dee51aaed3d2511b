package machinecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// burnIn is "machine check --for". Each machine starts its next test as soon as it has finished one, so a slow or
// dead machine holds up no other, and a reboot cannot go unnoticed between two rounds.
type burnIn struct {
	length   time.Duration
	log      io.Writer
	table    types.CheckTable // a row no longer changes once its machine has stopped
	machines map[string]*burnInMachine

	lost       []*burnInMachine // stopped without a result, and not yet taken out of service
	lastOutage time.Time        // when a request to a node last failed or stalled
}

type burnInMachine struct {
	row     *types.Checkup
	until   time.Time
	tests   int
	stopped bool
	since   time.Time // when its current test began; zero if it has not begun one
}

// newBurnIn refuses machines that would leave the agent. It changes nothing.
func newBurnIn(cmd *cobra.Command, c *client.Client, sel types.Selection, length time.Duration) (*burnIn, error) {
	table, err := c.CheckTable(cmd.Context(), types.CheckQuery{Selection: sel})
	if err != nil {
		return nil, err
	}
	if len(table.Machines) == 0 {
		return nil, confirm.NoMatch(cmd.Context(), c, sel.Select)
	}
	b := &burnIn{length: length, log: cmd.ErrOrStderr(), table: table, machines: map[string]*burnInMachine{}}
	var leaving []string
	for i, row := range table.Machines {
		b.machines[row.MachineID] = &burnInMachine{row: &table.Machines[i]}
		if row.StaysInAgent == nil || !*row.StaysInAgent {
			leaving = append(leaving, row.Name)
		}
	}
	if len(leaving) > 0 {
		return nil, &cli.Hinted{
			Err: &cli.ConflictError{Err: fmt.Errorf("%s would not stay in the agent; nothing was changed", strings.Join(leaving, ", "))},
			Hint: "--for needs blank or erased machines with no open task or boot profile; leave the others out, or erase them first; " +
				"a machine that has never booted the agent must be powered off"}
	}
	return b, nil
}

// running returns the IDs of the machines that have not stopped.
func (b *burnIn) running() (ids []string) {
	for _, row := range b.table.Machines {
		if !b.machines[row.MachineID].stopped {
			ids = append(ids, row.MachineID)
		}
	}
	return ids
}

// run returns the results so far even if it fails or is interrupted.
func (b *burnIn) run(ctx context.Context, c *client.Client, seconds int) (types.CheckTable, error) {
	cli.Row(b.log, fmt.Sprintf("testing %s for %s; keep this command running", plain.Count(len(b.machines), "machine"), &cli.Span{Duration: b.length}))
	err := b.repeatTests(ctx, checkNodes(ctx, c), seconds)
	for _, id := range b.running() {
		m := b.machines[id]
		m.markIncomplete("the burn-in was interrupted after " + plain.Count(m.tests, "passed test"))
	}
	b.table.Summary = shared.CheckSummary(b.table)
	if ctx.Err() != nil { // the table says so, and the exit code of an error would mean failing hardware
		return b.table, nil
	}
	return b.table, err
}

func (b *burnIn) repeatTests(ctx context.Context, nodes *cli.Ring, seconds int) error {
	for _, m := range b.machines {
		m.until = time.Now().Add(b.length)
	}
	for idle := b.running(); len(b.running()) > 0; {
		if len(idle) > 0 {
			started, err := b.request(ctx, nodes, idle, func(c *client.Client, sel types.Selection) (types.CheckTable, error) {
				return c.StartCheck(ctx, types.CheckOrder{Selection: sel, Seconds: seconds})
			})
			if err != nil {
				return err
			}
			b.table.Tests = started.Tests
			for _, row := range started.Machines {
				b.machines[row.MachineID].noteStart(row, time.Now())
			}
		}
		if err := installcmd.NextPoll(ctx); err != nil {
			return err
		}
		fresh, err := b.request(ctx, nodes, b.running(), func(c *client.Client, sel types.Selection) (types.CheckTable, error) {
			return c.CheckTable(ctx, types.CheckQuery{Selection: sel, Tests: b.table.Tests})
		})
		if err != nil {
			return err
		}
		idle = b.update(fresh, time.Now())
		b.takeLostOutOfService(ctx, nodes.Asked())
	}
	return nil
}

// request continues without any machine that has been forgotten, since the node refuses the whole selection then.
func (b *burnIn) request(ctx context.Context, nodes *cli.Ring, ids []string, send func(*client.Client, types.Selection) (types.CheckTable, error)) (types.CheckTable, error) {
	for len(ids) > 0 {
		table, err := requestAtAnyNode(ctx, nodes, func(c *client.Client) (types.CheckTable, error) {
			began := time.Now()
			table, err := send(c, types.Selection{Machines: ids})
			if isOutage(err) || time.Since(began) > stalledRequest {
				b.lastOutage = time.Now()
			}
			return table, err
		})
		if client.StatusOf(err) != http.StatusNotFound {
			return table, err
		}
		var remaining []string
		for _, id := range ids {
			if _, err := nodes.Asked().Machine(ctx, id); client.StatusOf(err) == http.StatusNotFound {
				b.abandon(b.machines[id], "the machine was removed from the inventory")
			} else {
				remaining = append(remaining, id)
			}
		}
		if len(remaining) == len(ids) {
			return table, err
		}
		ids = remaining
	}
	return types.CheckTable{Time: b.table.Time}, nil
}

// update takes in new results, and returns the machines that are due for another test.
func (b *burnIn) update(fresh types.CheckTable, now time.Time) (idle []string) {
	b.table.Time = fresh.Time
	for _, row := range fresh.Machines {
		m := b.machines[row.MachineID]
		if row.Testing == shared.TestingAfterNetboot { // booting is not testing
			m.until = now.Add(b.length)
		}
		m.noteStart(row, now)
		if row.Testing != "" {
			continue
		}
		hasResult, whyNone := row.TestedAt.After(m.row.TestedAt), row.NotTested
		row.NotTested = "" // the node only knows the latest test, which may have been for other machines
		*m.row = row
		if hasResult {
			m.tests++
			m.since = now
		}
		switch {
		case !hasResult:
			b.abandon(m, cmp.Or(whyNone, "the machine did not finish its test"))
			b.lost = append(b.lost, m)
		case len(row.Faults) > 0:
			b.stop(m, fmt.Sprintf("FAILED in test %d: %s", m.tests, strings.Join(row.Faults, "; ")))
		case !now.Before(m.until):
			b.stop(m, "passed "+plain.Count(m.tests, "test"))
		case row.StaysInAgent != nil && !*row.StaysInAgent:
			b.abandon(m, "the machine will leave the agent, because it has data on its disks, a task or a boot profile")
		default:
			idle = append(idle, row.MachineID)
		}
	}
	return idle
}

func (m *burnInMachine) noteStart(row types.Checkup, now time.Time) {
	if m.since.IsZero() && row.Testing == shared.TestingRunning {
		m.since = now
	}
}

func (b *burnIn) stop(m *burnInMachine, text string) {
	m.stopped = true
	cli.Row(b.log, time.Now().Format(time.TimeOnly)+"  "+m.row.Name+": "+text)
}

func (b *burnIn) abandon(m *burnInMachine, why string) {
	m.markIncomplete(why)
	b.stop(m, "NOT PASSED after "+plain.Count(m.tests, "test")+": "+why)
}

const notPassed = "not passed"

// markIncomplete keeps the results of earlier tests from reading as a pass.
func (m *burnInMachine) markIncomplete(why string) {
	m.row.NotTested = why
	if !m.row.Named() {
		m.row.Result, m.row.Cells.Result = string(wire.GradeUnknown), notPassed
	}
}
