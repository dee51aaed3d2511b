package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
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
	route(s, http.MethodGet, "/expectations", 200, auth.Viewer, "List what hardware is expected of machines", s.listExpectations)
	route(s, http.MethodPut, "/expectations/{name}", 200, auth.Operator, "Add or replace an expectation", s.putExpectation)
	route(s, http.MethodDelete, "/expectations/{name}", 204, auth.Operator, "Delete an expectation", s.deleteExpectation)
	route(s, http.MethodPost, "/machines/{id}/accept", 200, auth.Operator, "Accept a machine that is not as expected", s.acceptHardware)
	route(s, http.MethodDelete, "/machines/{id}/accept", 200, auth.Operator, "Take that acceptance back", s.endAcceptance)
}

// expectations are ready to be held against machines.
type expectations struct {
	all     []parsedExpectation
	subject func(*fleet.Machine) filter.Machine
}

type parsedExpectation struct {
	fleet.Expectation
	selects, expects filter.Filter
}

// expectations returns the site's. Call it and its methods outside Cluster.View.
func (s *Server) expectations() (e expectations) {
	var stored []*fleet.Expectation
	s.cfg.Cluster.View(func(st *fleet.State) { stored = st.Expectations() })
	isLabel := func(key string) bool { return labelsOf(s.Picture().Machines)(key) } // seldom asked
	for _, one := range stored {
		// Both were read when they were stored.
		selects, _ := filter.Parse(one.Select, isLabel)
		expects, _ := filter.ParseExpectation(one.Expect)
		e.all = append(e.all, parsedExpectation{*one, selects, expects})
	}
	present := s.Presenter()
	e.subject = func(m *fleet.Machine) filter.Machine {
		var t *fleet.Task
		s.cfg.Cluster.View(func(st *fleet.State) { t = st.Task(m.TaskID) })
		return filterSubject(present.Machine(m, t), t)
	}
	return e
}

// unmetBy says where a machine is not as expected. One that has never reported cannot be judged.
func (e expectations) unmetBy(m *fleet.Machine) (unmet []string) {
	if len(e.all) == 0 || m.Inventory == nil {
		return nil
	}
	subject := e.subject(m)
	for _, one := range e.all {
		if !one.selects.Match(subject) {
			continue
		}
		for _, term := range one.expects.Unmet(subject) {
			unmet = append(unmet, one.Name+" expects "+term)
		}
	}
	return unmet
}

func (s *Server) listExpectations(context.Context, *nothing) (*struct{ Body types.ExpectationList }, error) {
	e := s.expectations()
	list := make([]types.Expectation, len(e.all))
	for i, one := range e.all {
		list[i].Expectation = one.Expectation
	}
	for _, m := range s.Picture().Machines {
		if m.Inventory == nil || len(list) == 0 {
			continue
		}
		subject := e.subject(m)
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
		slices.SortFunc(one.UnmetBy, compareNames)
	}
	return &struct{ Body types.ExpectationList }{types.ExpectationList{Expectations: list}}, nil
}

func (s *Server) putExpectation(ctx context.Context, in *expectationIn) (*struct{ Body types.Expectation }, error) {
	e := fleet.Expectation{Name: in.Name, Select: strings.TrimSpace(in.Body.Select), Expect: strings.TrimSpace(in.Body.Expect)}
	if in.Body.Name != "" && in.Body.Name != in.Name {
		return nil, fieldProblem("name", "the body names expectation "+clip(in.Body.Name)+" and the path names "+in.Name+"; leave the name out of the body")
	}
	if _, err := filter.ParseExpectation(e.Expect); err != nil {
		return nil, fieldProblem("expect", err.Error())
	}
	_, err := s.selected(types.Selection{Select: e.Select})
	if err := cmp.Or(err, s.checkLevel("state expectations")); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.PutExpectation{Expectation: e}); err != nil {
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
	return nil, types.NewProblem(http.StatusNotFound, "expectation "+e.Name+" has just been deleted")
}

func (s *Server) deleteExpectation(ctx context.Context, in *expectationName) (*nothing, error) {
	if err := s.checkLevel("state expectations"); err != nil {
		return nil, err
	}
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteExpectation{Name: in.Name})
	return nil, err
}

func (s *Server) acceptHardware(ctx context.Context, in *acceptIn) (*struct{ Body types.Machine }, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	unmet := s.expectations().unmetBy(m)
	switch {
	case len(unmet) == 0:
		return nil, types.NewProblem(http.StatusConflict, "there is nothing to accept: machine "+m.Name+" falls short of no expectation")
	case !slices.Equal(unmet, in.Body.Unmet):
		return nil, &fleet.Error{Code: fleet.Precondition, Message: "that is not how machine " + m.Name + " falls short now; look at it again", Changed: unmet}
	}
	return s.changeMachine(ctx, m.ID, func(id string) fleet.Body { return fleet.AcceptHardware{MachineID: id, Unmet: unmet} })
}

func (s *Server) endAcceptance(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	if err := s.checkLevel("state expectations"); err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.AcceptHardware{MachineID: id} })
}
