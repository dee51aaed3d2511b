package api

import (
	"context"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

// Answer resolves an ID conflict: the body of POST /machines/{id}/settle.
type Answer struct {
	Accept bool `json:"accept" doc:"Use the new IDs for the machine; otherwise discard them"`
}

// MachineList is a part of the list of machines, in the order they were first seen.
type MachineList struct {
	Machines   []Machine `json:"machines"`
	NextCursor string    `json:"next_cursor,omitempty" doc:"Pass as cursor to get the next page; absent on the last page"`
}

type machineID struct {
	ID string `path:"id" maxLength:"64"`
}

type listMachinesIn struct {
	Phase    string `query:"phase" enum:"discovered,waiting,queued,erasing,installing,installed,failed,lost"`
	RegionID string `query:"region_id" maxLength:"64"`
	Limit    int    `query:"limit" minimum:"1" maximum:"1000" default:"200"`
	Cursor   string `query:"cursor" maxLength:"64"`
}

type settleIn struct {
	ID   string `path:"id" maxLength:"64"`
	Body Answer
}

func (s *Server) machineRoutes() {
	route(s, http.MethodGet, "/machines", 200, auth.Viewer, "List machines", s.listMachines)
	route(s, http.MethodGet, "/machines/{id}", 200, auth.Viewer, "Get a machine with its hardware and boot events", s.getMachine)
	route(s, http.MethodDelete, "/machines/{id}", 204, auth.Operator, "Forget a machine", s.deleteMachine)
	route(s, http.MethodPost, "/machines/{id}/settle", 200, auth.Operator, "Resolve an ID conflict", s.settle)
}

func (s *Server) listMachines(_ context.Context, in *listMachinesIn) (*struct{ Body MachineList }, error) {
	list := MachineList{Machines: []Machine{}}
	p, present := s.Picture(), s.Presenter()
	for _, m := range p.Machines {
		if m.ID <= in.Cursor || in.RegionID != "" && m.RegionID != in.RegionID {
			continue
		}
		t := p.Task(m.TaskID)
		if phase, _ := present.phase(m, t); in.Phase != "" && string(phase) != in.Phase {
			continue
		}
		if len(list.Machines) == in.Limit {
			list.NextCursor = list.Machines[in.Limit-1].ID
			break
		}
		list.Machines = append(list.Machines, present.Machine(m, t))
	}
	return &struct{ Body MachineList }{list}, nil
}

func (s *Server) getMachine(_ context.Context, in *machineID) (*struct{ Body Machine }, error) {
	var m *fleet.Machine
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) {
		if m = st.Machine(in.ID); m != nil {
			t = st.Task(m.TaskID)
		}
	})
	if m == nil {
		return nil, NewProblem(http.StatusNotFound, "there is no machine "+clip(in.ID))
	}
	return &struct{ Body Machine }{s.Presenter().FullMachine(m, t, s.events(m.IDs.MACs))}, nil
}

// events of all the machine's cards, oldest first.
func (s *Server) events(macs []string) []Sighting {
	var all []Sighting
	for _, mac := range macs {
		all = append(all, s.cfg.Sightings.Of(mac)...)
	}
	slices.SortStableFunc(all, func(a, b Sighting) int { return a.At.Compare(b.At) })
	return all
}

func (s *Server) deleteMachine(ctx context.Context, in *machineID) (*nothing, error) {
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteMachine{MachineID: in.ID})
	return nil, err
}

func (s *Server) settle(ctx context.Context, in *settleIn) (*struct{ Body Machine }, error) {
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.SettleQuestion{MachineID: in.ID, Accept: in.Body.Accept, Remember: true}); err != nil {
		return nil, err
	}
	return s.getMachine(ctx, &machineID{ID: in.ID})
}
