package api

import (
	"context"
	"errors"
	"math"
	"net/http"
	"strconv"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// request is what signing in needs to know of the request beside its body.
type request struct{ r *http.Request }

type requestKey struct{}

// cookieOut answers with a cookie.
type cookieOut struct {
	SetCookie *http.Cookie `header:"Set-Cookie"`
	Body      types.Who
}

type noCookieOut struct {
	SetCookie *http.Cookie `header:"Set-Cookie"`
}

func (s *Server) signInRoutes() {
	route(s, http.MethodGet, "/session", 200, auth.Anyone, "Get the current user", s.whoAmI)
	route(s, http.MethodPost, "/session", 200, auth.Anyone, "Sign in", s.signIn)
	route(s, http.MethodDelete, "/session", 204, auth.Anyone, "Sign out", s.signOut)
	route(s, http.MethodPost, "/setup", 200, auth.Anyone, "Create the administrator account", s.setUp)
	route(s, http.MethodPost, "/me/password", 204, auth.Viewer, "Change your own password", s.changeOwn)
	route(s, http.MethodPost, "/login-links", 201, auth.Local, "Create a one-time login link", s.newLink)
	route(s, http.MethodPost, "/setup-codes", 201, auth.Local, "Create a setup code (only if no accounts exist)", s.newSetupCode)
}

// withRequest lets handlers see the request itself.
func withRequest(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), requestKey{}, request{r}))
}

func requestOf(ctx context.Context) *http.Request {
	q, _ := ctx.Value(requestKey{}).(request)
	return q.r
}

// WhoIs is a caller as the page shows them.
func (s *Server) WhoIs(c auth.Caller) types.Who {
	sso := s.auth.SSO()
	offline := s.auth.Offline()
	return types.Who{Name: c.Name, Role: c.Role, Account: c.HasAccount(), Setup: !s.auth.HasUsers(),
		Provider: auth.ProviderName(sso.Issuer), BySSO: c.BySSO, LocalOff: sso.LocalOff, Holders: s.holdersOf(c),
		Offline: offline, Emergency: offline && c.IsRoot(), TokenExpiresAt: c.TokenExpires}
}

func (s *Server) whoAmI(ctx context.Context, _ *struct{}) (*struct{ Body types.Who }, error) {
	return &struct{ Body types.Who }{s.WhoIs(auth.CallerOf(ctx))}, nil
}

func (s *Server) signIn(ctx context.Context, in *struct{ Body types.SignIn }) (*cookieOut, error) {
	r := requestOf(ctx)
	from := auth.AddressOf(r)
	var secret string
	var session *people.Session
	var err error
	// The same words for an unknown or disabled user, so that names cannot be guessed.
	wrong := "incorrect username or password"
	switch b := in.Body; {
	case b.Code != "" && (b.Name != "" || b.Password != ""):
		return nil, fieldProblem("code", "specify either a username and password or a code, not both")
	case b.Verifier != "":
		wrong = "the code is invalid, expired, already used or for a different link; run lpmos login again"
		secret, session, err = s.auth.RedeemForTerminal(ctx, from, b.Code, b.Verifier)
	case b.Code != "":
		wrong = "the login link is invalid, expired or already used; run lpmos login-link on the node to get a new link"
		secret, session, err = s.auth.Redeem(ctx, from, b.Code)
	default:
		secret, session, err = s.auth.Login(ctx, from, b.Name, b.Password)
	}
	if p := authProblem(err); p != nil && p.Status == http.StatusUnauthorized {
		return nil, types.NewProblem(p.Status, wrong)
	}
	return s.signedIn(r, secret, session, err)
}

// signedIn responds with the new session's user, or why signing in failed.
func (s *Server) signedIn(r *http.Request, secret string, session *people.Session, err error) (*cookieOut, error) {
	if p := authProblem(err); p != nil {
		return nil, p
	}
	if err != nil {
		return nil, err
	}
	if session == nil {
		return nil, errors.New("the cluster did not return the new session")
	}
	c := auth.Caller{Name: people.LocalName, Role: session.Role, UserID: session.UserID}
	s.cfg.Cluster.View(func(st *fleet.State) {
		if u := st.User(session.UserID); u != nil {
			c.Name, c.Role, c.BySSO = u.Name, u.Role, u.Identity != nil
		}
	})
	if s.auth.Offline() {
		c = s.auth.OfflineCallerOf(session)
	}
	return &cookieOut{SetCookie: s.auth.Cookie(r, secret), Body: s.WhoIs(c)}, nil
}

func (s *Server) signOut(ctx context.Context, _ *struct{}) (*noCookieOut, error) {
	if err := s.auth.End(ctx, auth.CallerOf(ctx)); err != nil {
		return nil, err
	}
	return &noCookieOut{s.auth.Cookie(requestOf(ctx), "")}, nil
}

func (s *Server) setUp(ctx context.Context, in *struct{ Body types.SetUp }) (*cookieOut, error) {
	r := requestOf(ctx)
	if err := checkAccount(in.Body.Name, in.Body.Password); err != nil {
		return nil, err
	}
	secret, session, err := s.auth.Setup(ctx, auth.AddressOf(r), in.Body.Code, in.Body.Name, in.Body.Password)
	return s.signedIn(r, secret, session, err)
}

func (s *Server) changeOwn(ctx context.Context, in *struct{ Body types.NewPassword }) (*noCookieOut, error) {
	if err := noToken(ctx, "change a password"); err != nil {
		return nil, err
	}
	c := auth.CallerOf(ctx)
	if !c.HasAccount() {
		return nil, types.NewProblem(http.StatusConflict, "cannot change the password: you are not signed in to an account")
	}
	if c.Offline {
		return nil, errOnlyViewer()
	}
	if c.BySSO {
		return nil, types.NewProblem(http.StatusConflict, "cannot change the password here: your account is managed by the identity provider")
	}
	if err := auth.CheckPassword(c.Name, in.Body.New); err != nil {
		return nil, fieldProblem("new", err.Error())
	}
	err := s.auth.CheckOwn(ctx, c, in.Body.Old)
	switch p := authProblem(err); {
	case p != nil && p.Status == http.StatusUnauthorized:
		return nil, fieldProblem("old", "the current password is incorrect")
	case p != nil:
		return nil, p
	case err != nil:
		return nil, err
	}
	phc, err := s.auth.Hash(ctx, in.Body.New)
	if err != nil {
		return nil, err
	}
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.ChangeUser{ID: c.UserID, PasswordHash: &phc, By: c.Name}); err != nil {
		return nil, err
	}
	// The change has ended every session of the account, this one too.
	return &noCookieOut{s.auth.Cookie(requestOf(ctx), "")}, nil
}

func (s *Server) newLink(ctx context.Context, in *struct{ Body types.LinkFor }) (*struct{ Body types.SignInCode }, error) {
	id := ""
	if in.Body.User != "" {
		u, err := s.userNamed(in.Body.User)
		if err != nil {
			return nil, err
		}
		id = u.ID
	}
	code, expires, err := s.auth.NewLoginCode(ctx, id, who(ctx))
	if p := authProblem(err); p != nil {
		return nil, p
	}
	return &struct{ Body types.SignInCode }{types.SignInCode{Code: code, ExpiresAt: expires}}, err
}

func (s *Server) newSetupCode(ctx context.Context, _ *struct{}) (*struct{ Body types.SignInCode }, error) {
	if s.auth.HasUsers() {
		return nil, types.NewProblem(http.StatusConflict, auth.ErrSetUp.Error())
	}
	code, expires, err := s.auth.NewSetupCode(ctx, who(ctx))
	return &struct{ Body types.SignInCode }{types.SignInCode{Code: code, ExpiresAt: expires}}, err
}

// authProblem converts a failed sign-in into a problem and leaves other errors unchanged.
func authProblem(err error) *types.Problem {
	var refused *auth.Refused
	var denied *auth.Denied
	switch {
	case errors.As(err, &denied):
		return types.NewProblem(denied.Status, denied.Reason)
	case errors.Is(err, auth.ErrSetUp):
		return types.NewProblem(http.StatusConflict, err.Error())
	case errors.As(err, &refused) && refused.Wait > 0:
		p := types.NewProblem(http.StatusTooManyRequests, err.Error())
		p.Header = http.Header{"Retry-After": {strconv.Itoa(int(math.Ceil(refused.Wait.Seconds())))}}
		return p
	case errors.As(err, &refused):
		return types.NewProblem(http.StatusUnauthorized, err.Error())
	}
	return nil
}
