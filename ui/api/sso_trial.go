package api

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type ssoTestIn struct {
	Ticket string `path:"id" maxLength:"200"`
}

func (s *Server) beginSSOTest(context.Context, *nothing) (*struct{ Body types.SSOTestTicket }, error) {
	if s.auth.SSO().Issuer == "" {
		return nil, errNoProvider()
	}
	return &struct{ Body types.SSOTestTicket }{types.SSOTestTicket{Ticket: s.auth.BeginTrial()}}, nil
}

func (s *Server) getSSOTest(_ context.Context, in *ssoTestIn) (*struct{ Body types.SSOTest }, error) {
	trial, valid := s.auth.Trial(in.Ticket)
	if !valid {
		return nil, types.NewProblem(http.StatusNotFound, "this test expired; run lpmos sso test to start a new test")
	}
	return &struct{ Body types.SSOTest }{ssoTestOf(trial)}, nil
}

func ssoTestOf(t auth.Trial) types.SSOTest {
	return types.SSOTest{Done: t.Done, Problem: t.Problem, Name: t.Person.Name, Role: string(t.Role), Notes: t.Notes,
		Claims: append(claimsIn("id_token", t.Person.IDToken), claimsIn("userinfo", t.Person.UserInfo)...)}
}

func claimsIn(place string, claims map[string]any) (all []types.SSOClaim) {
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		value, _ := json.Marshal(claims[name]) // it was read from JSON
		all = append(all, types.SSOClaim{In: place, Name: name, Value: string(value)})
	}
	return all
}
