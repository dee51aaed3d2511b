package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/auth"
)

// SSOStart is the body of POST /sso/start.
type SSOStart struct {
	Challenge string `json:"challenge,omitempty" pattern:"^[0-9a-f]{32}$" patternDescription:"the whole link that lpmos login has printed" doc:"Makes it a sign-in for a terminal: the first 32 hex digits of the SHA-256 of its verifier"`
}

// SSOStarted says where the browser goes next.
type SSOStarted struct {
	URL string `json:"url"`
}

// SSOAnswer is the body of POST /sso/finish: the parameters with which the provider has sent the browser back.
type SSOAnswer struct {
	State       string `json:"state" maxLength:"256"`
	Code        string `json:"code,omitempty" maxLength:"8192"`
	Issuer      string `json:"iss,omitempty" maxLength:"512"`
	Error       string `json:"error,omitempty" maxLength:"256"`
	Description string `json:"error_description,omitempty" maxLength:"4096"`
}

// SSOFinished is a sign-in that has succeeded.
type SSOFinished struct {
	Name string `json:"name"`
	Code string `json:"code,omitempty" doc:"For the terminal that began the sign-in; the browser then gets no session"`
}

type ssoStartedOut struct {
	SetCookie *http.Cookie `header:"Set-Cookie"`
	Body      SSOStarted
}

type ssoFinishedOut struct {
	SetCookie []http.Cookie `header:"Set-Cookie"`
	Body      SSOFinished
}

func (s *Server) startSSO(ctx context.Context, in *struct{ Body SSOStart }) (*ssoStartedOut, error) {
	url, cookie, err := s.auth.StartSSO(ctx, requestOf(ctx), in.Body.Challenge)
	if p := authProblem(err); p != nil {
		return nil, p
	}
	return &ssoStartedOut{cookie, SSOStarted{url}}, err
}

func (s *Server) finishSSO(ctx context.Context, in *struct{ Body SSOAnswer }) (*ssoFinishedOut, error) {
	r := requestOf(ctx)
	admitted, err := s.auth.FinishSSO(ctx, r, auth.Answer(in.Body))
	if p := authProblem(err); p != nil {
		return nil, p
	}
	if err != nil {
		return nil, err
	}
	cookies := []http.Cookie{*s.auth.AttemptCookie(r, in.Body.State, "")}
	if admitted.Secret != "" {
		cookies = append(cookies, *s.auth.Cookie(r, admitted.Secret))
	}
	return &ssoFinishedOut{cookies, SSOFinished{Name: admitted.User.Name, Code: admitted.Code}}, nil
}

// ServeCallback hands the provider's answer to the page. This request comes from another site, so it has
// no SameSite=Strict cookie and does nothing; the page's own request, to /sso/finish, has them.
func ServeCallback(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Location", "/#sso="+r.URL.Query().Encode())
	w.WriteHeader(http.StatusSeeOther)
}
