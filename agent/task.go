package agent

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/grant"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// work does one install or erase. It has an outcome if a system is installed and the node knows;
// otherwise the agent keeps polling. It fails only when ctx has ended.
func (a *Agent) work(ctx context.Context, signed *wire.SignedGrant) (Outcome, error) {
	a.reason = ""
	granted, allowed, err := a.cfg.Grants.Open(signed, a.id)
	if err != nil {
		// An invalid grant has no authority, so it does not fail the task either.
		a.con.Printf("REFUSED: %v; nothing was written; polling the node again", err)
		return "", a.cfg.Sleep(ctx, refusedPause)
	}
	a.announce(&granted)
	a.con.setTask(granted.TaskID)

	if refused := a.check(&granted); refused != nil {
		if err := a.fail(ctx, &granted, refused, nil); err != nil {
			return "", err
		}
		return "", a.report(ctx)
	}
	resume := a.readings.spareDisks(&granted.Plan)
	defer resume()

	// No byte is destroyed before the node has recorded that this grant is used.
	switch err := a.status(ctx, &granted, wire.StatusInstalling, nil, nil); {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		a.con.Printf("the node refused to start the install: %v", err)
		return "", a.cfg.Sleep(ctx, refusedPause)
	}
	var cache *share.Cache // an erase has nothing to pass on
	if granted.Plan.Installs() {
		var stop func()
		cache, stop = a.share()
		defer stop()
	}
	// After any failed install, report the disks again: a plan based on their old contents could be
	// approved but never carried out.
	last, err := a.install(ctx, &granted, allowed, source{a.node, cache})
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case errors.Is(err, errRevoked):
		a.con.Printf("stopped: %v", err)
		return "", a.report(ctx)
	case errors.Is(err, grant.ErrEnded): // the image was waited for
		a.con.Printf("%v; nothing was written; requesting a new grant", err)
		return "", nil
	case err != nil:
		if err := a.fail(ctx, &granted, asTaskError(err), withDisks(last)); err != nil {
			return "", err
		}
		return "", a.report(ctx)
	}
	fastBoot := a.loadKernel(&granted.Plan)
	completed := wire.StatusRequest{TaskID: granted.TaskID, Generation: granted.Generation, Status: wire.StatusCompleted,
		PlanHash: granted.PlanHash, Progress: &last, FastBoot: fastBoot}
	if a.cfg.HostKey != nil {
		completed.HostKey = a.cfg.HostKey()
	}
	if err := a.node.status(ctx, completed); err != nil {
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		a.con.Printf("the disk was written, but the node rejected the status update: %v", err)
		return "", a.report(ctx)
	}
	if !granted.Plan.Installs() {
		a.con.Printf("erase complete; waiting for the next task")
		return "", a.report(ctx)
	}
	a.con.Printf("installed")
	a.stay(ctx, &granted, cache)
	return installed(fastBoot), nil
}

// announce says on the console what was approved.
func (a *Agent) announce(g *wire.Grant) {
	for _, d := range g.Plan.Disks() {
		disk := strings.TrimSpace(d.Model + " " + d.String())
		set := dataSetOn(g.Plan.Storage, d.DiskID)
		switch {
		case d.Emptied:
			a.con.Printf("approved: task %s, erase disk %s (%s)", g.TaskID, disk, d.Command)
		case set != "":
			a.con.Printf("approved: task %s, erase disk %s for data set %s", g.TaskID, disk, set)
		case d.DiskID != g.Plan.Erase.DiskID:
			a.con.Printf("approved: task %s, mirror the OS to disk %s", g.TaskID, disk)
		default:
			a.con.Printf("approved: task %s, install image %s on disk %s", g.TaskID, cmp.Or(g.Plan.Image.Name, g.Plan.Image.Digest), disk)
		}
	}
}

// dataSetOn returns the name of the data set that has a part on the disk, if any.
func dataSetOn(s *wire.Storage, id wire.DiskID) string {
	if s == nil {
		return ""
	}
	for _, set := range s.Data {
		for _, part := range set.Parts {
			if part.Disk == id {
				return set.Name
			}
		}
	}
	return ""
}

// withDisks returns the progress if it says what has become of emptied disks, and else nil.
func withDisks(last wire.Progress) *wire.Progress {
	if len(last.Disks) == 0 {
		return nil
	}
	return &last
}

// check looks at the machine once more: what a person approved must still be
// what is here.
func (a *Agent) check(g *wire.Grant) *wire.TaskError {
	if g.PlanHash != g.Plan.Hash() {
		return &wire.TaskError{Code: wire.CodePlanMismatch, Message: "the approval grant does not match its plan; nothing was written"}
	}
	inv := a.cfg.Collect()
	if got := inv.Hash(); got != g.Plan.InventoryHash && !a.isAsReported(&inv, g.Plan.InventoryHash) {
		return &wire.TaskError{
			Code:    wire.CodePlanMismatch,
			Message: "the machine's disks, NICs or memory changed after approval; nothing was written",
			Details: "inventory hash is " + got + ", expected " + g.Plan.InventoryHash,
		}
	}
	return nil
}

// isAsReported reports whether the approved hash is one of the last report, and the machine has not changed since.
// Depending on its version and its vendor lists, a node's hash may count the BMC's NIC, whose MAC can change at any time.
func (a *Agent) isAsReported(now *wire.Inventory, approved string) bool {
	return slices.Contains(a.hashes, approved) && quirks.Fingerprint(now) == a.fingerprint
}

// install runs the installer, sends its progress to the node, and returns the last value.
func (a *Agent) install(ctx context.Context, g *wire.Grant, allowed func() error, src Source) (last wire.Progress, err error) {
	work, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	p := newProgress(g.TaskID, g.Generation, a.cfg.Now)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		p.send(work, a.node.progress, a.cfg.Sleep, cancel)
	}()
	err = a.cfg.Installer.Install(work, *g, allowed, src, func(pr wire.Progress) {
		if now, show := p.put(pr); show {
			a.con.Printf("%3.0f %% %s %s", now.Percentage, now.Stage, now.Message)
		}
	})
	p.close() // deliver pending progress before the final status
	<-sent
	if cause := context.Cause(work); errors.Is(cause, errRevoked) && err != nil {
		return p.last, cause
	}
	return p.last, err
}

// fail tells the node why an install did not happen, and the console too.
func (a *Agent) fail(ctx context.Context, g *wire.Grant, te *wire.TaskError, last *wire.Progress) error {
	a.con.Printf("FAILED: %s", te.Message)
	if te.Details != "" {
		a.con.Printf("        %s", te.Details)
	}
	if err := a.status(ctx, g, wire.StatusFailed, te, last); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		a.con.Printf("the node rejected the status update: %v", err)
		return a.cfg.Sleep(ctx, refusedPause)
	}
	a.con.Printf("the agent is still running and waiting for the next task")
	return nil
}

// status changes the task's status.
func (a *Agent) status(ctx context.Context, g *wire.Grant, s wire.Status, te *wire.TaskError, last *wire.Progress) error {
	return a.node.status(ctx, wire.StatusRequest{
		TaskID: g.TaskID, Generation: g.Generation, Status: s, PlanHash: g.PlanHash, Epoch: g.Epoch, Error: te, Progress: last,
	})
}

// asTaskError gives every error a code.
func asTaskError(err error) *wire.TaskError {
	var te *wire.TaskError
	if errors.As(err, &te) {
		return te
	}
	return &wire.TaskError{Code: wire.CodeInternal, Message: err.Error()}
}
