package api

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/checkup"
	"github.com/lpmos/lpmos/ui/filter"
)

type expectationName struct {
	Name string `path:"name" maxLength:"64"`
}

type expectationIn struct {
	Name string `path:"name" maxLength:"64"`
	Body types.Expectation
}

type acceptIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.HardwareAcceptance
}

func (s *Server) expectationRoutes() {
	route(s, http.MethodGet, "/expectations", 200, auth.Viewer, "List hardware expectations", s.listExpectations)
	route(s, http.MethodPut, "/expectations/{name}", 200, auth.Operator, "Add or replace a hardware expectation", s.putExpectation)
	route(s, http.MethodDelete, "/expectations/{name}", 204, auth.Operator, "Delete a hardware expectation", s.deleteExpectation)
	route(s, http.MethodPost, "/machines/{id}/accept", 200, auth.Operator, "Accept a machine's hardware faults or unmet expectations", s.acceptHardware)
	route(s, http.MethodDelete, "/machines/{id}/accept", 200, auth.Operator, "Undo accepting a machine's hardware faults or unmet expectations", s.endAcceptance)
}

func (s *Server) listExpectations(context.Context, *nothing) (*struct{ Body types.ExpectationList }, error) {
	e := s.expectations()
	list := make([]types.Expectation, len(e.all))
	for i, one := range e.all {
		list[i].Expectation, list[i].Version = one.Expectation, fleet.VersionOf(&one.Expectation)
	}
	p := s.Picture()
	for _, m := range p.Machines {
		if m.Inventory == nil || len(list) == 0 {
			continue
		}
		subject := e.subject(m, p.Task(m.TaskID))
		for i, one := range e.all {
			if !one.selects.Match(subject) {
				continue
			}
			list[i].Machines++
			if !one.expects.Match(subject) {
				list[i].UnmetBy = append(list[i].UnmetBy, m.Name)
			}
		}
	}
	for _, one := range list {
		slices.SortFunc(one.UnmetBy, shared.CompareNames)
	}
	return &struct{ Body types.ExpectationList }{types.ExpectationList{Expectations: list}}, nil
}

func (s *Server) putExpectation(ctx context.Context, in *expectationIn) (*struct{ Body types.Expectation }, error) {
	e := fleet.Expectation{Name: in.Name, Select: strings.TrimSpace(in.Body.Select), Expect: strings.TrimSpace(in.Body.Expect)}
	if in.Body.Name != "" && in.Body.Name != in.Name {
		return nil, fieldProblem("name", "the expectation name is "+clip(in.Body.Name)+" in the body but "+in.Name+" in the path; omit the name from the body")
	}
	_, err := filter.ParseExpectation(e.Expect)
	if err != nil {
		return nil, fieldProblem("expect", err.Error())
	}
	_, err = s.selected(types.Selection{Select: e.Select})
	if err != nil {
		return nil, err
	}
	if _, err := s.proposeIf(ctx, fleet.PutExpectation{Expectation: e}); err != nil {
		return nil, err
	}
	list, err := s.listExpectations(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, one := range list.Body.Expectations {
		if one.Name == e.Name {
			return &struct{ Body types.Expectation }{one}, nil
		}
	}
	return nil, types.NewProblem(http.StatusNotFound, "expectation "+e.Name+" was just deleted")
}

func (s *Server) deleteExpectation(ctx context.Context, in *expectationName) (*nothing, error) {
	_, err := s.proposeIf(ctx, fleet.DeleteExpectation{Name: in.Name})
	return nil, err
}

func (s *Server) acceptHardware(ctx context.Context, in *acceptIn) (*struct{ Body types.Machine }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	unmet, faults, shown := s.expectations().unmetBy(m, s.latestTask(m)), checkup.Faults(m), in.Body
	switch {
	case len(unmet) == 0 && len(faults) == 0:
		return nil, types.NewProblem(http.StatusConflict, "nothing to accept: machine "+m.Name+" meets all expectations and has no hardware faults")
	case len(unmet) == 0 && len(shown.Faults) == 0:
		return nil, types.NewProblem(http.StatusConflict, "machine "+m.Name+" meets all expectations; to accept its hardware faults, set faults to the machine's checkup.faults")
	case !slices.Equal(filter.StoredUnmet(unmet), filter.StoredUnmet(shown.Unmet)),
		len(shown.Faults) > 0 && !slices.Equal(faults, shown.Faults):
		return nil, &fleet.Error{Code: fleet.Precondition, Message: "the hardware problems on machine " + m.Name + " changed; review them again", Changed: slices.Concat(unmet, faults)}
	}
	accept := fleet.AcceptHardware{MachineID: m.ID, Unmet: filter.StoredUnmet(unmet), Faults: m.AcceptedFaults()}
	if len(shown.Faults) > 0 {
		accept.Faults, accept.Shown = m.Faults(), faults
	}
	return s.changeMachine(ctx, m.ID, func(string) fleet.Body { return accept })
}

func (s *Server) endAcceptance(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.AcceptHardware{MachineID: id} })
}
