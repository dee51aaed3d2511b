package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// machineIn is a request with a body about one machine.
type machineIn[T any] struct {
	ID   string `path:"id" maxLength:"256" doc:"Machine ID, name, MAC or serial"`
	Body T
}

// actorOf is an empty command of the caller, by which the rules can be asked what they would allow.
func actorOf(ctx context.Context) fleet.Command { return fleet.Command{}.AskedBy(fleet.OriginOf(ctx)) }

// CheckUse returns an error if the caller may not use the machine. The state machine checks every command; this is for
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
			row.err = cmp.Or(fleet.CheckInstallerUse(row.task.Spec.Settings, actor), d.state.CheckPoolCovers(row.machine, row.task.Plan, actor))
		}
		row.err = cmp.Or(d.state.CheckUse(row.machine, actor), row.err)
	}
}

func (s *Server) endOf(end types.AllocationEnd) (time.Time, error) {
	switch {
	case end.Seconds == 0:
		return end.Until, nil
	case !end.Until.IsZero():
		return time.Time{}, fieldProblem("until", "specify either until or seconds, not both")
	}
	return s.cfg.Now().Add(time.Duration(end.Seconds) * time.Second), nil
}

type extendIn struct {
	ID        string `path:"id" maxLength:"256" doc:"Machine ID, name, MAC or serial"`
	OnlyLater bool   `query:"only_later" doc:"Only allow the allocation to be extended. Returns 412 if the new expiry is earlier than the current expiry"`
	Body      types.AllocationEnd
}

func (s *Server) extendAllocation(ctx context.Context, in *extendIn) (*struct{ Body types.Machine }, error) {
	until, err := s.endOf(in.Body)
	if err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.ExtendAllocation{MachineID: id, Until: until, OnlyLater: in.OnlyLater}
	})
}

// checkRelease refuses a release that would do nothing to an allocated machine. Other products use that word for a
// return, so a success would suggest that the machine was handed back.
func checkRelease(m *fleet.Machine) error {
	if m.Allocation() == nil || m.Held != nil || m.Hung != nil {
		return nil
	}
	return types.NewProblem(http.StatusConflict, fmt.Sprintf("release only clears a network boot hold, and machine %s is not on hold; "+
		"to end its allocation to %s and erase the machine, run lpmos machine return %[1]s", m.Name, m.Allocation().Holder))
}

// inServiceWarnings says if an edit lets the erase of a return start.
func inServiceWarnings(r fleet.EditResult, now time.Time) []string {
	if r.After.PoolState() != fleet.PoolReturning || r.Before.OutOfService == "" || r.After.OutOfService != "" {
		return nil
	}
	return []string{view.PendingErase(r.Before, now)}
}

func (s *Server) returnMachine(ctx context.Context, in *machineIn[types.MachineReturn]) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.ReturnMachine{MachineID: id, AllocationID: in.Body.AllocationID}
	})
}
