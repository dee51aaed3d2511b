package installcmd

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// approval is the approval of one machine.
type approval struct {
	arrival    *arrival
	review     types.Review
	formerTask string // the machine's latest task before the approval
}

func (f *follower) approve(ctx context.Context, a *arrival, review types.Review) error {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	m, err := f.nodes.Asked().Machine(ctx, a.MachineID)
	if isRefusalOfMachine(err) {
		f.skip(a, err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	ap := &approval{arrival: a, review: review, formerTask: m.TaskID}
	b, err := f.createBatch(ctx, review)
	if isRefusalOfMachine(err) {
		f.skip(a, err.Error())
		return nil
	}
	if err != nil && !isNodeFailure(err) {
		return err
	}
	// Without a response, the node may have approved it, so it counts.
	a.isDecided = true
	f.taken++
	if err != nil {
		f.unconfirmed = ap
		return err
	}
	f.takeBatch(ap, b)
	return nil
}

func (f *follower) createBatch(ctx context.Context, review types.Review) (types.Batch, error) {
	return f.nodes.Asked().CreateBatch(ctx, types.NewBatch{Preset: review.Preset, Settings: f.request.Settings, Without: f.request.Without,
		OnlyArrivals: true, AllowLockout: f.flags.allowLockout, BatchApproval: f.flags.choose(review).BatchApproval})
}

// settleApproval adopts the batch of an approval that got no response, or else repeats the approval. The plan hash is
// the same, so it needs no new confirmation.
func (f *follower) settleApproval(ctx context.Context) error {
	ap := f.unconfirmed
	if ap == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	b, err := f.findBatch(ctx, ap)
	if err == nil && b.ID == "" {
		b, err = f.createBatch(ctx, ap.review)
		if isRefusalOfMachine(err) { // the first attempt may have been applied just now
			b, err = f.findBatch(ctx, ap)
		}
	}
	switch {
	case err != nil && !isRefusalOfMachine(err):
		return err
	case b.ID == "":
		f.abandonApproval()
	default:
		f.unconfirmed = nil
		f.takeBatch(ap, b)
	}
	return nil
}

// findBatch returns the zero value if the machine has no new task with the approved plan.
func (f *follower) findBatch(ctx context.Context, ap *approval) (types.Batch, error) {
	c := f.nodes.Asked()
	m, err := c.Machine(ctx, ap.arrival.MachineID)
	if err != nil || m.TaskID == "" || m.TaskID == ap.formerTask {
		return types.Batch{}, err
	}
	t, err := c.Task(ctx, m.TaskID)
	if err != nil || t.BatchID == "" || t.PlanHash != ap.review.Machines[0].PlanHash {
		return types.Batch{}, err
	}
	b, err := c.Batch(ctx, t.BatchID)
	if err != nil || len(b.Machines) != 1 { // a larger batch is somebody else's
		return types.Batch{}, err
	}
	return b, nil
}

// abandonApproval leaves the machine counted, so that the command can never take too many.
func (f *follower) abandonApproval() {
	if f.unconfirmed == nil {
		return
	}
	a := f.unconfirmed.arrival
	f.unconfirmed = nil
	f.record(a, "failed", "the node did not confirm the approval; check with lpmos machine show "+a.MachineID)
}

func (f *follower) takeBatch(ap *approval, b types.Batch) {
	a := ap.arrival
	a.BatchID = b.ID
	f.takeResult(a, b)
	if b.FirstBy != "" {
		offerBatchesOverCap(f.node, f.cmd, f.nodes.Asked(), b.ID)
		cli.PrintOfferNow(f.cmd)
	}
	for _, notice := range slices.Concat(ap.review.Notices, ap.review.Machines[0].Notices) {
		if notice.Level != types.NoticeRoutine {
			f.note("warning: " + a.Name + ": " + notice.Text)
		}
	}
}
