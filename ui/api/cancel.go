package api

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// The rules check the precondition of a cancellation. Those below LevelHistory ignore it, and cancelling has to work
// during an upgrade, so this node also checks what it can see.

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

// cancelCommand returns the command that cancels the task with this ID. t is that task, or nil.
func cancelCommand(ctx context.Context, id string, t *fleet.Task, r types.CancelRequest) (fleet.Body, error) {
	cmd := fleet.CancelTask{TaskID: id, By: who(ctx), SpareWriting: r.Writing != nil && !slices.Contains(r.Writing, id)}
	if cmd.SpareWriting {
		return cmd, t.CheckNotWriting()
	}
	return cmd, nil
}

func (s *Server) cancelTask(ctx context.Context, in *cancelIn) (*taskOut, error) {
	return s.result(ctx, in.ID, s.cancelOne(ctx, in.ID, in.request()))
}

func (s *Server) cancelOne(ctx context.Context, taskID string, r types.CancelRequest) error {
	t, _ := s.findTask(taskID, false)
	cmd, err := cancelCommand(ctx, taskID, t, r)
	if err == nil {
		_, err = s.cfg.Cluster.Propose(ctx, cmd)
	}
	return err
}

// cancelStep cancels the open task of one machine of a selection, or else its one-time boot.
func cancelStep(ctx context.Context, a types.MachinesAction, m *fleet.Machine, t *fleet.Task) step {
	switch {
	case t != nil && t.Open():
		cmd, err := cancelCommand(ctx, t.ID, t, a.CancelRequest)
		return step{command: cmd, refusal: err, cancellation: view.Cancellation(t, m)}
	case m.NextBoot != nil:
		return step{command: fleet.CancelBoot{MachineID: m.ID, By: who(ctx)}}
	}
	return step{}
}

func (s *Server) cancelBatch(ctx context.Context, in *cancelIn) (*batchOut, error) {
	writing := in.request().Writing
	cmd := fleet.DecideBatch{ID: in.ID, Action: fleet.BatchCancel, SpareWriting: writing != nil, Interrupt: writing}
	var open []*fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) {
		b := st.Batch(in.ID)
		if b == nil || st.Level() >= fleet.LevelHistory {
			return
		}
		for _, item := range b.Items {
			if t := st.Task(item.TaskID); t != nil && t.Open() {
				open = append(open, t)
			}
		}
	})
	if !slices.ContainsFunc(open, cmd.Spares) {
		return s.proposeBatch(ctx, in.ID, cmd)
	}
	for _, t := range open {
		err := s.cancelOne(ctx, t.ID, in.request()) // which looks again, because a large batch takes a while
		hasEnded, isWriting := fleet.ErrorCode(err) == fleet.Conflict, fleet.ErrorCode(err) == fleet.Precondition
		if err != nil && !hasEnded && !isWriting {
			return nil, err
		}
	}
	return s.getBatch(ctx, &batchID{in.ID})
}
