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
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/auth/provider"
)

const (
	defaultGroupsClaim   = "groups"
	defaultAccessMinutes = 60
)

// SSOSettings say how people sign in through an OpenID Connect provider.
type SSOSettings struct {
	Issuer         string   `json:"issuer" maxLength:"512" doc:"Exactly as the provider names itself. In an answer, empty if none is set up"`
	ClientID       string   `json:"client_id" maxLength:"512"`
	CA             string   `json:"ca,omitempty" maxLength:"65536" doc:"PEM certificates that are trusted for the provider, in place of the host's"`
	Scopes         []string `json:"scopes,omitempty" maxItems:"100" doc:"Beside openid. By default profile, email, groups and offline_access, if the provider offers them"`
	AskConsent     bool     `json:"ask_consent,omitempty" doc:"Sends prompt=consent, without which some providers give no refresh token"`
	GroupsClaim    string   `json:"groups_claim,omitempty" maxLength:"512" doc:"groups by default"`
	AdminGroups    []string `json:"admin_groups,omitempty" maxItems:"100"`
	OperatorGroups []string `json:"operator_groups,omitempty" maxItems:"100"`
	ViewerGroups   []string `json:"viewer_groups,omitempty" maxItems:"100"`
	AccessMinutes  int      `json:"access_minutes,omitempty" minimum:"1" maximum:"720" doc:"How long a person has access after the provider last confirmed them; 60 by default"`
}

// SSOChange is the body of PUT /sso.
type SSOChange struct {
	SSOSettings
	ClientSecret *string `json:"client_secret,omitempty" maxLength:"4096" doc:"Never shown again. Empty removes it; absent keeps it, unless the issuer or the client changes"`
}

// SSOStatus is the identity provider as admins see it.
type SSOStatus struct {
	SSOSettings
	HasSecret      bool     `json:"has_secret"`
	LocalAccounts  bool     `json:"local_accounts" doc:"Whether passwords and the API tokens of local accounts work"`
	RecheckSeconds int      `json:"recheck_seconds,omitempty" doc:"How often the provider is asked about a person, if it has given a refresh token"`
	RedirectURLs   []string `json:"redirect_urls" doc:"To register at the provider: one for each address at which browsers reach a node"`
	Problem        string   `json:"problem,omitempty" doc:"In the answer to a PUT, why this node cannot use the provider"`
}

// SSOCheck is what came of contacting the provider.
type SSOCheck struct {
	Node    string   `json:"node"`
	Issuer  string   `json:"issuer"`
	Scopes  []string `json:"scopes,omitempty" doc:"What a sign-in asks for"`
	Problem string   `json:"problem,omitempty"`
}

// LocalAccounts is the body of PUT /sso/local-accounts.
type LocalAccounts struct {
	Enabled bool `json:"enabled"`
}

// UserTie is the body of PUT /users/{id}/tie.
type UserTie struct {
	To string `json:"to" maxLength:"64" doc:"The id or name of a user of the identity provider; empty unties"`
}

type ssoOut struct{ Body SSOStatus }

func (s *Server) ssoRoutes() {
	route(s, http.MethodGet, "/sso", 200, auth.Admin, "Show the identity provider", s.getSSO)
	route(s, http.MethodPut, "/sso", 200, auth.Admin, "Set the identity provider", s.putSSO)
	route(s, http.MethodDelete, "/sso", 204, auth.Admin, "Remove the identity provider, and switch local accounts on", s.deleteSSO)
	route(s, http.MethodPost, "/sso/check", 200, auth.Admin, "Contact the identity provider from this node", s.checkSSO)
	route(s, http.MethodPut, "/sso/local-accounts", 200, auth.Admin, "Switch local accounts on or off", s.switchLocalAccounts)
	route(s, http.MethodPut, "/users/{id}/tie", 200, auth.Admin, "Count a local account and a user of the identity provider as one person", s.tieUser)
	route(s, http.MethodPost, "/sso/start", 200, auth.Anyone, "Begin a sign-in through the identity provider", s.startSSO)
	route(s, http.MethodPost, "/sso/finish", 200, auth.Anyone, "Sign in with the identity provider's answer", s.finishSSO)
}

func (s *Server) getSSO(ctx context.Context, _ *nothing) (*ssoOut, error) {
	p := s.auth.SSO()
	return &ssoOut{SSOStatus{
		SSOSettings: SSOSettings{Issuer: p.Issuer, ClientID: p.ClientID, CA: p.CA, Scopes: p.Scopes, AskConsent: p.AskConsent, GroupsClaim: p.GroupsClaim,
			AdminGroups: p.Admins, OperatorGroups: p.Operators, ViewerGroups: p.Viewers, AccessMinutes: int(p.AccessLife.Minutes())},
		HasSecret: p.ClientSecret != "", LocalAccounts: !p.LocalOff, RecheckSeconds: int(p.RecheckEvery().Seconds()), RedirectURLs: s.redirectURLs(ctx),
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
	return cmp.Or(noToken(ctx, "change how people sign in"), s.checkLevel("sign in through an identity provider"))
}

func (s *Server) putSSO(ctx context.Context, in *struct{ Body SSOChange }) (*ssoOut, error) {
	if err := s.mayChangeSSO(ctx); err != nil {
		return nil, err
	}
	b := in.Body
	if err := provider.CheckIssuer(b.Issuer); err != nil {
		return nil, fieldProblem("issuer", err.Error())
	}
	if err := provider.CheckCA(b.CA); err != nil {
		return nil, fieldProblem("ca", "the certificate authority cannot be used: "+err.Error())
	}
	for _, scope := range b.Scopes {
		if scope == "" || !printable(scope, 512) || strings.ContainsAny(scope, ` "\`) {
			return nil, fieldProblem("scopes", "each scope must be one word of at most 512 bytes")
		}
	}
	put := fleet.PutSSO{KeepSecret: b.ClientSecret == nil, SSO: people.SSO{Issuer: b.Issuer, ClientID: b.ClientID, CA: b.CA, Scopes: b.Scopes, AskConsent: b.AskConsent,
		GroupsClaim: cmp.Or(b.GroupsClaim, defaultGroupsClaim), Admins: b.AdminGroups, Operators: b.OperatorGroups, Viewers: b.ViewerGroups,
		AccessLife: time.Duration(cmp.Or(b.AccessMinutes, defaultAccessMinutes)) * time.Minute}}
	if b.ClientSecret != nil {
		put.SSO.ClientSecret = s.auth.SealClientSecret(*b.ClientSecret)
	}
	if _, err := s.cfg.Cluster.Propose(ctx, put); err != nil {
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

func (s *Server) contactProvider(ctx context.Context) SSOCheck {
	settings := s.auth.SSO()
	check := SSOCheck{Node: s.cfg.Name, Issuer: settings.Issuer}
	p, err := s.auth.Discover(ctx, settings)
	if err != nil {
		check.Problem = err.Error()
		return check
	}
	check.Scopes = p.Scopes()
	return check
}

func (s *Server) checkSSO(ctx context.Context, _ *nothing) (*struct{ Body SSOCheck }, error) {
	if s.auth.SSO().Issuer == "" {
		return nil, NewProblem(http.StatusConflict, "no identity provider is set up; do that with lpmos sso set")
	}
	return &struct{ Body SSOCheck }{s.contactProvider(ctx)}, nil
}

func (s *Server) deleteSSO(ctx context.Context, _ *nothing) (*nothing, error) {
	if err := s.mayChangeSSO(ctx); err != nil {
		return nil, err
	}
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteSSO{})
	return nil, err
}

func (s *Server) switchLocalAccounts(ctx context.Context, in *struct{ Body LocalAccounts }) (*ssoOut, error) {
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
	Body UserTie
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
