package api

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// cancelIn names a task or a batch.
type cancelIn struct {
	ID   string `path:"id" maxLength:"64"`
	Body *cancelPrecondition
}

// cancelPrecondition may be null, which some clients send for a POST without a body.
type cancelPrecondition struct {
	_ struct{} `nullable:"true"`
	types.CancelRequest
}

func (in *cancelIn) request() types.CancelRequest {
	if in.Body == nil {
		return types.CancelRequest{}
	}
	return in.Body.CancelRequest
}

func cancelCommand(ctx context.Context, taskID string, r types.CancelRequest) fleet.CancelTask {
	return fleet.CancelTask{TaskID: taskID, By: who(ctx), SpareWriting: r.Writing != nil && !slices.Contains(r.Writing, taskID)}
}

func (s *Server) cancelTask(ctx context.Context, in *cancelIn) (*taskOut, error) {
	_, err := s.cfg.Cluster.Propose(ctx, cancelCommand(ctx, in.ID, in.request()))
	return s.result(ctx, in.ID, err)
}

// cancelStep cancels the open task of one machine of a selection, or else its one-time boot.
func cancelStep(ctx context.Context, a types.MachinesAction, m *fleet.Machine, t *fleet.Task) step {
	switch {
	case t != nil && t.Open():
		cmd := cancelCommand(ctx, t.ID, a.CancelRequest)
		cancel := step{command: cmd, cancellation: view.Cancellation(t, m)}
		if cmd.SpareWriting {
			cancel.refusal = t.CheckNotWriting() // a dry run does not reach the rule
		}
		return cancel
	case m.NextBoot != nil:
		return step{command: fleet.CancelBoot{MachineID: m.ID, By: who(ctx)}}
	}
	return step{}
}

func (s *Server) cancelBatch(ctx context.Context, in *cancelIn) (*batchOut, error) {
	writing := in.request().Writing
	cmd := fleet.DecideBatch{ID: in.ID, Action: fleet.BatchCancel, SpareWriting: writing != nil, Interrupt: writing}
	return s.proposeBatch(ctx, in.ID, cmd)
}
