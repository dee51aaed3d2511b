package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// checkPoll is the pause between polls during a check, and so the longest that an approval waits.
	checkPoll = time.Second
	// checkStopTime is how long a check that is stopped gets to give back its memory.
	checkStopTime = 2 * time.Second
	longestCheck  = 24 * 60 * 60 // seconds
)

// checkRun is one check. It runs beside the main loop, which goes on polling.
type checkRun struct {
	id     string
	stop   context.CancelFunc
	tested chan struct{} // closed when memory and disks are free again
	told   chan struct{} // closed when the result was sent once
	result wire.CheckResult
}

// runCheck answers VerdictCheck, which a node repeats until it has the result. It fails only when ctx
// has ended.
func (a *Agent) runCheck(ctx context.Context, order *wire.Check) error {
	if order == nil {
		return a.cfg.Sleep(ctx, refusedPause)
	}
	if a.checking == nil || a.checking.id != order.ID {
		a.stopCheck()
		a.startCheck(ctx, *order)
	}
	run := a.checking
	select {
	case <-run.told:
		// The result was lost or rejected, or it has not reached this node yet.
		if err := a.cfg.Sleep(ctx, checkPoll); err != nil {
			return err
		}
		if err := a.node.checkResult(ctx, run.result); err != nil {
			return a.backOff(ctx, err)
		}
		return nil
	default:
	}
	select {
	case <-run.told:
	case <-time.After(checkPoll):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (a *Agent) startCheck(ctx context.Context, order wire.Check) {
	limit := time.Duration(min(max(order.Seconds, 1), longestCheck)) * time.Second
	a.reason = ""
	a.con.Printf("running a read-only hardware check of the network link, memory and disks (up to %s)", limit)
	testing, stop := context.WithTimeout(ctx, limit)
	run := &checkRun{id: order.ID, stop: stop, tested: make(chan struct{}), told: make(chan struct{})}
	a.checking = run
	a.beside.Go(func() {
		defer close(run.told)
		defer stop()
		run.result = a.test(testing, limit)
		run.result.ID = order.ID
		close(run.tested)
		a.showCheck(run.result)
		a.readings.round(ctx, true)
		_ = a.node.checkResult(ctx, run.result) // a node that lacks it orders the check again
	})
}

// stopCheck ends the check that is under way, if any. It reports what it has by then.
func (a *Agent) stopCheck() {
	if a.checking == nil {
		return
	}
	a.checking.stop()
	select {
	case <-a.checking.tested:
	case <-time.After(checkStopTime):
	}
}

// test tries the link first, while the processor is idle.
func (a *Agent) test(ctx context.Context, limit time.Duration) wire.CheckResult {
	result := wire.CheckResult{
		Link:   a.node.tryLink(ctx, min(limit/4, linkTime)),
		Memory: wire.Trial{Grade: wire.GradeUnknown, Reason: "this agent does not support the memory test"},
	}
	if a.cfg.Test != nil {
		result.Memory, result.Disks = a.cfg.Test(ctx, a.readings.latestInventory())
	}
	return result
}

func (a *Agent) showCheck(result wire.CheckResult) {
	show := func(what string, t wire.Trial) {
		a.con.Printf("checked %s: %s", what, cmp.Or(wire.ReasonText(t.Reason), string(t.Grade)))
	}
	show("network link", result.Link)
	show("memory", result.Memory)
	for _, d := range result.Disks {
		show("disk "+d.Disk.String(), d.Trial)
	}
}

// checkResult posts the result of a check. It gives up after a round of the nodes.
func (c *client) checkResult(ctx context.Context, result wire.CheckResult) error {
	q := query{method: "POST", path: "/api/v1/agent/check", body: result, limit: requestTime, rounds: 1}
	return wrap("send the hardware check results", c.withSession(ctx, q))
}
