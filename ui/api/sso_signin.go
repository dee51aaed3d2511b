package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type ssoStartedOut struct {
	SetCookie *http.Cookie `header:"Set-Cookie"`
	Body      types.SSOStarted
}

type ssoFinishedOut struct {
	SetCookie []http.Cookie `header:"Set-Cookie"`
	Body      types.SSOFinished
}

func (s *Server) startSSO(ctx context.Context, in *struct{ Body types.SSOStart }) (*ssoStartedOut, error) {
	url, cookie, err := s.auth.StartSSO(ctx, requestOf(ctx), in.Body.Challenge, in.Body.Test)
	if p := authProblem(err); p != nil {
		return nil, p
	}
	return &ssoStartedOut{cookie, types.SSOStarted{URL: url}}, err
}

func (s *Server) finishSSO(ctx context.Context, in *struct{ Body types.SSOAnswer }) (*ssoFinishedOut, error) {
	r := requestOf(ctx)
	admitted, err := s.auth.FinishSSO(ctx, r, auth.Answer(in.Body))
	if p := authProblem(err); p != nil {
		return nil, p
	}
	if err != nil {
		return nil, err
	}
	cookies := []http.Cookie{*s.auth.AttemptCookie(r, in.Body.State, "")}
	if admitted.Trial != nil {
		test := ssoTestOf(*admitted.Trial)
		return &ssoFinishedOut{cookies, types.SSOFinished{Name: test.Name, Test: &test}}, nil
	}
	if admitted.Secret != "" {
		cookies = append(cookies, *s.auth.Cookie(r, admitted.Secret))
	}
	return &ssoFinishedOut{cookies, types.SSOFinished{Name: admitted.User.Name, Code: admitted.Code}}, nil
}

// ServeCallback passes the identity provider's response to the dashboard. This request is cross-site, so it carries no
// SameSite=Strict cookies and changes nothing. The dashboard's own request to /sso/finish carries the cookies.
func ServeCallback(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Location", "/#sso="+r.URL.Query().Encode())
	w.WriteHeader(http.StatusSeeOther)
}
