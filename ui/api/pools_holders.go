package api

import (
	"cmp"
	"context"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// machineIn is a request with a body about one machine.
type machineIn[T any] struct {
	ID   string `path:"id" maxLength:"256" doc:"An ID, name, MAC or serial"`
	Body T
}

// actorOf is an empty command of the caller, by which the rules can be asked what they would allow.
func actorOf(ctx context.Context) fleet.Command { return fleet.Command{}.AskedBy(fleet.OriginOf(ctx)) }

// CheckUse refuses the caller a machine that is not theirs. The rules do that for every command; this is for
// previews, and for consoles that are open.
func (s *Server) CheckUse(ctx context.Context, machineID string) (err error) {
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckUse(st.Machine(machineID), actorOf(ctx)) })
	return err
}

// holdersOf returns all for whom the caller acts.
func (s *Server) holdersOf(c auth.Caller) (holders []fleet.Holder) {
	if auth.Holder.Met(c) {
		s.cfg.Cluster.View(func(st *fleet.State) { holders = st.HoldersOf(fleet.Command{}.AskedBy(c.Origin())) })
	}
	return holders
}

// checkHolders leaves out the machines that are not the caller's. That comes last, so that no other problem
// quotes their settings.
func (d *batchDraft) checkHolders(actor fleet.Command) {
	for _, row := range d.rows {
		if row.err == nil {
			row.err = d.state.CheckPoolCovers(row.machine, row.task.Plan, actor)
		}
		row.err = cmp.Or(d.state.CheckUse(row.machine, actor), row.err)
	}
}

func (s *Server) endOf(end types.AllocationEnd) (time.Time, error) {
	switch {
	case end.Seconds == 0:
		return end.Until, nil
	case !end.Until.IsZero():
		return time.Time{}, fieldProblem("until", "give either until or seconds, not both")
	}
	return s.cfg.Now().Add(time.Duration(end.Seconds) * time.Second), nil
}

func (s *Server) extendAllocation(ctx context.Context, in *machineIn[types.AllocationEnd]) (*struct{ Body types.Machine }, error) {
	until, err := s.endOf(in.Body)
	if err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.ExtendAllocation{MachineID: id, Until: until} })
}

func (s *Server) returnMachine(ctx context.Context, in *machineIn[types.MachineReturn]) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.ReturnMachine{MachineID: id, AllocationID: in.Body.AllocationID}
	})
}
