package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/auth/provider"
)

const (
	defaultGroupsClaim   = "groups"
	defaultAccessMinutes = 60
)

type ssoOut struct{ Body types.SSOStatus }

func (s *Server) ssoRoutes() {
	route(s, http.MethodGet, "/sso", 200, auth.Admin, "Get the identity provider settings", s.getSSO)
	route(s, http.MethodPut, "/sso", 200, auth.Admin, "Configure the identity provider", s.putSSO)
	route(s, http.MethodDelete, "/sso", 204, auth.Admin, "Remove the identity provider and enable local accounts", s.deleteSSO)
	route(s, http.MethodPost, "/sso/check", 200, auth.Admin, "Test this node's connection to the identity provider", s.checkSSO)
	route(s, http.MethodPost, "/sso/tests", 200, auth.Admin, "Start a test sign-in", s.beginSSOTest)
	route(s, http.MethodGet, "/sso/tests/{id}", 200, auth.Admin, "Get the claims and resulting role from a test sign-in", s.getSSOTest)
	route(s, http.MethodPut, "/sso/local-accounts", 200, auth.Admin, "Enable or disable local accounts", s.switchLocalAccounts)
	route(s, http.MethodPut, "/users/{id}/tie", 200, auth.Admin, "Link a local account to an SSO user", s.tieUser)
	route(s, http.MethodPost, "/sso/start", 200, auth.Anyone, "Start an SSO sign-in", s.startSSO)
	route(s, http.MethodPost, "/sso/finish", 200, auth.Anyone, "Complete an SSO sign-in with the identity provider's response", s.finishSSO)
}

func (s *Server) getSSO(ctx context.Context, _ *nothing) (*ssoOut, error) {
	p := s.auth.SSO()
	return &ssoOut{types.SSOStatus{
		SSOSettings: types.SSOSettings{Issuer: p.Issuer, ClientID: p.ClientID, CA: p.CA, Scopes: p.Scopes, AskConsent: p.AskConsent, GroupsClaim: p.GroupsClaim,
			AdminGroups: p.Admins, OperatorGroups: p.Operators, HolderGroups: p.Holders, ViewerGroups: p.Viewers, AccessMinutes: int(p.AccessLife.Minutes())},
		Version:       fleet.VersionOf(&p),
		HasKeptSecret: p.Kept != nil,
		HasSecret:     p.ClientSecret != "", LocalAccounts: !p.LocalOff, RecheckSeconds: int(p.RecheckEvery().Seconds()), RedirectURLs: s.redirectURLs(ctx),
	}}, nil
}

// redirectURLs has one address for each node, and one for the name that this request has used.
func (s *Server) redirectURLs(ctx context.Context) []string {
	urls := []string{}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, n := range st.Nodes() {
			if n.Address != "" {
				urls = append(urls, strings.TrimSuffix(n.Address, "/")+auth.CallbackPath)
			}
		}
	})
	if !auth.CallerOf(ctx).Local {
		urls = append(urls, auth.Origin(requestOf(ctx))+auth.CallbackPath)
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// mayChangeSSO refuses tokens, whose holder could otherwise let themselves in for good.
func (s *Server) mayChangeSSO(ctx context.Context) error {
	return noToken(ctx, "change sign-in settings")
}

func (s *Server) putSSO(ctx context.Context, in *struct{ Body types.SSOChange }) (*ssoOut, error) {
	if err := s.mayChangeSSO(ctx); err != nil {
		return nil, err
	}
	b := in.Body
	if err := provider.CheckIssuer(b.Issuer); err != nil {
		return nil, fieldProblem("issuer", err.Error())
	}
	if err := provider.CheckCA(b.CA); err != nil {
		return nil, fieldProblem("ca", "invalid CA certificate: "+err.Error())
	}
	for _, scope := range b.Scopes {
		if scope == "" || !printable(scope, 512) || strings.ContainsAny(scope, ` "\`) {
			return nil, fieldProblem("scopes", "each scope must be one word of at most 512 bytes")
		}
	}
	put := fleet.PutSSO{KeepSecret: b.ClientSecret == nil, SSO: people.SSO{Issuer: b.Issuer, ClientID: b.ClientID, CA: b.CA, Scopes: b.Scopes, AskConsent: b.AskConsent,
		GroupsClaim: cmp.Or(b.GroupsClaim, defaultGroupsClaim), Admins: b.AdminGroups, Operators: b.OperatorGroups, Holders: b.HolderGroups, Viewers: b.ViewerGroups,
		AccessLife: time.Duration(cmp.Or(b.AccessMinutes, defaultAccessMinutes)) * time.Minute}}
	if b.ClientSecret != nil {
		put.SSO.ClientSecret = s.auth.SealClientSecret(*b.ClientSecret)
	}
	if _, err := s.proposeIf(ctx, put); err != nil {
		return nil, err
	}
	out, err := s.getSSO(ctx, nil)
	if err != nil {
		return nil, err
	}
	// It is stored all the same: a group must be removable while the provider is down.
	out.Body.Problem = s.contactProvider(ctx).Problem
	return out, nil
}

func (s *Server) contactProvider(ctx context.Context) types.SSOCheck {
	settings := s.auth.SSO()
	check := types.SSOCheck{Node: s.cfg.Name, Issuer: settings.Issuer}
	p, err := s.auth.Discover(ctx, settings)
	if err != nil {
		check.Problem = err.Error()
		return check
	}
	check.Scopes = p.Scopes()
	return check
}

func errNoProvider() error {
	return types.NewProblem(http.StatusConflict, "no identity provider is configured; run lpmos sso set")
}

func (s *Server) checkSSO(ctx context.Context, _ *nothing) (*struct{ Body types.SSOCheck }, error) {
	if s.auth.SSO().Issuer == "" {
		return nil, errNoProvider()
	}
	return &struct{ Body types.SSOCheck }{s.contactProvider(ctx)}, nil
}

func (s *Server) deleteSSO(ctx context.Context, _ *nothing) (*nothing, error) {
	if err := s.mayChangeSSO(ctx); err != nil {
		return nil, err
	}
	_, err := s.proposeIf(ctx, fleet.DeleteSSO{})
	return nil, err
}

func (s *Server) switchLocalAccounts(ctx context.Context, in *struct{ Body types.LocalAccounts }) (*ssoOut, error) {
	if err := s.mayChangeSSO(ctx); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.SwitchLocalAccounts{Off: !in.Body.Enabled}); err != nil {
		return nil, err
	}
	return s.getSSO(ctx, nil)
}

func (s *Server) tieUser(ctx context.Context, in *struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.UserTie
}) (*userOut, error) {
	if err := s.mayChangeSSO(ctx); err != nil {
		return nil, err
	}
	u, err := s.userNamed(in.ID)
	if err != nil {
		return nil, err
	}
	tie := fleet.TieUser{ID: u.ID}
	if in.Body.To != "" {
		to, err := s.userNamed(in.Body.To)
		if err != nil {
			return nil, err
		}
		tie.To = to.ID
	}
	out, err := s.cfg.Cluster.Propose(ctx, tie)
	if err != nil {
		return nil, err
	}
	return s.showUser(out)
}
