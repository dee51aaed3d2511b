// Package provider speaks OpenID Connect with the company's identity provider. It keeps nothing between
// calls, so a key that the provider has added or withdrawn counts at once.
package provider

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const googleIssuer = "https://accounts.google.com"

// ErrRefused means that the provider no longer honours a refresh token.
var ErrRefused = errors.New("the identity provider rejected the refresh token")

// ErrSilent means that the provider honours a refresh token, but says nothing about groups then.
var ErrSilent = errors.New("the identity provider returned no groups on token refresh")

// Provider is a provider that has just answered.
type Provider struct {
	settings people.SSO
	client   *http.Client
	remote   *oidc.Provider
	oauth    oauth2.Config
	verifier *oidc.IDTokenVerifier
}

// Discover reads the provider's description. The client secret may be empty.
func Discover(ctx context.Context, settings people.SSO, secret string, now func() time.Time) (*Provider, error) {
	client, err := newClient(settings.Issuer, settings.CA)
	if err != nil {
		return nil, err
	}
	remote, err := oidc.NewProvider(oidc.ClientContext(ctx, client), settings.Issuer)
	if mismatch, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		if strings.Contains(mismatch.Discovered, "{tenantid}") { // Entra ID's common and organizations
			return nil, fmt.Errorf("this is a multi-tenant issuer; use %.200q and replace {tenantid} with your tenant ID", mismatch.Discovered)
		}
		return nil, fmt.Errorf("the identity provider reports its issuer as %.200q; the configured issuer must match exactly", mismatch.Discovered)
	}
	if err != nil {
		return nil, fmt.Errorf("failed to fetch the OIDC discovery document: %w", err)
	}
	var offers struct {
		Scopes      []string `json:"scopes_supported"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if err := remote.Claims(&offers); err != nil {
		return nil, fmt.Errorf("invalid OIDC discovery document: %w", err)
	}
	endpoint := remote.Endpoint()
	if err := checkEndpoint(settings.Issuer, endpoint.AuthURL); err != nil { // browsers are sent there
		return nil, err
	}
	// Left to itself the library tries both styles, and would so use a code or a refresh token twice.
	endpoint.AuthStyle = oauth2.AuthStyleInParams
	if secret != "" && (len(offers.AuthMethods) == 0 || slices.Contains(offers.AuthMethods, "client_secret_basic")) {
		endpoint.AuthStyle = oauth2.AuthStyleInHeader
	}
	return &Provider{settings: settings, client: client, remote: remote,
		oauth:    oauth2.Config{ClientID: settings.ClientID, ClientSecret: secret, Endpoint: endpoint, Scopes: scopes(settings.Scopes, offers.Scopes)},
		verifier: remote.Verifier(&oidc.Config{ClientID: settings.ClientID, Now: now})}, nil
}

// scopes returns what to ask for. Some providers refuse a request with a scope that they do not know.
func scopes(chosen, offered []string) []string {
	all := []string{oidc.ScopeOpenID}
	if len(chosen) == 0 {
		for _, scope := range []string{"profile", "email", "groups", oidc.ScopeOfflineAccess} {
			if slices.Contains(offered, scope) {
				all = append(all, scope)
			}
		}
	}
	for _, scope := range chosen {
		if !slices.Contains(all, scope) {
			all = append(all, scope)
		}
	}
	return all
}

// Scopes are those that a sign-in asks for.
func (p *Provider) Scopes() []string { return p.oauth.Scopes }

// Attempt holds the secrets of one sign-in.
type Attempt struct {
	State, Nonce, Verifier string
	RedirectURL            string
}

// NewAttempt begins a sign-in that comes back to the address.
func NewAttempt(redirectURL string) Attempt {
	return Attempt{State: oauth2.GenerateVerifier(), Nonce: oauth2.GenerateVerifier(), Verifier: oauth2.GenerateVerifier(), RedirectURL: redirectURL}
}

// SignInURL is where the browser goes.
func (p *Provider) SignInURL(a Attempt) string {
	config := p.oauth
	config.RedirectURL = a.RedirectURL
	options := []oauth2.AuthCodeOption{oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier)}
	if p.settings.AskConsent {
		options = append(options, oauth2.ApprovalForce)
	}
	if p.settings.Issuer == googleIssuer { // its word for offline_access
		options = append(options, oauth2.AccessTypeOffline)
	}
	return config.AuthCodeURL(a.State, options...)
}

// Redeem finds out whose sign-in a code stands for. The refresh token may be empty.
func (p *Provider) Redeem(ctx context.Context, a Attempt, code string) (who Person, refreshToken string, err error) {
	ctx = oidc.ClientContext(ctx, p.client)
	config := p.oauth
	config.RedirectURL = a.RedirectURL
	tokens, err := config.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	if err != nil {
		return who, "", tokenError(err, code, p.oauth.ClientSecret)
	}
	id, claims, err := p.verify(ctx, tokens)
	if err != nil {
		return who, "", err
	}
	if id.Nonce != a.Nonce {
		return who, "", errors.New("the ID token belongs to a different sign-in (nonce mismatch)")
	}
	who, err = p.describe(ctx, id.Subject, claims, tokens)
	who.InAccessToken = !who.HasClaim && unverifiedClaims(tokens.AccessToken).find(p.settings.GroupsClaim) != nil
	return who, tokens.RefreshToken, err
}

// Recheck asks about a subject again. It returns the refresh token to use next time even with an error,
// because the old one may be spent by then.
func (p *Provider) Recheck(ctx context.Context, subject, refreshToken string) (who Person, next string, err error) {
	ctx = oidc.ClientContext(ctx, p.client)
	tokens, err := p.oauth.TokenSource(ctx, &oauth2.Token{RefreshToken: refreshToken}).Token()
	answer, answered := errors.AsType[*oauth2.RetrieveError](err)
	if answered && isRefusal(answer) {
		return who, "", ErrRefused
	}
	if err != nil {
		return who, refreshToken, tokenError(err, refreshToken, p.oauth.ClientSecret)
	}
	if rawIDToken(tokens) == "" { // it is optional here
		who, err = p.describe(ctx, subject, claimSet{}, tokens)
		if err == nil && !who.HasClaim {
			return who, "", ErrSilent
		}
		return who, tokens.RefreshToken, err
	}
	id, claims, err := p.verify(ctx, tokens)
	if err != nil {
		return who, tokens.RefreshToken, err
	}
	if id.Subject != subject {
		return who, "", ErrRefused
	}
	who, err = p.describe(ctx, subject, claims, tokens)
	return who, tokens.RefreshToken, err
}

// isRefusal tells a refresh token that is no longer honoured from a provider that is down or set up wrongly.
func isRefusal(answer *oauth2.RetrieveError) bool {
	switch answer.ErrorCode {
	case "invalid_grant", "access_denied", "interaction_required":
		return true
	case "invalid_request", "invalid_token", "token_inactive", "login_required", "consent_required":
		// Dex says invalid_request of a revoked token, and with status 500 also when its own backend is down.
		return slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}, answer.Response.StatusCode)
	}
	return false
}

func rawIDToken(tokens *oauth2.Token) string {
	raw, _ := tokens.Extra("id_token").(string)
	return raw
}

// verify checks the ID token's signature, issuer, audience and time.
func (p *Provider) verify(ctx context.Context, tokens *oauth2.Token) (*oidc.IDToken, claimSet, error) {
	raw := rawIDToken(tokens)
	if raw == "" {
		return nil, nil, errors.New("the identity provider returned no ID token")
	}
	id, err := p.verifier.Verify(ctx, raw)
	if expired, ok := errors.AsType[*oidc.TokenExpiredError](err); ok {
		return nil, nil, fmt.Errorf("the ID token expired at %s; check the clocks on the node and the identity provider", expired.Expiry.UTC().Format(time.RFC3339))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("invalid ID token: %.300s", strings.TrimPrefix(err.Error(), "oidc: "))
	}
	var claims claimSet
	if err := id.Claims(&claims); err != nil {
		return nil, nil, fmt.Errorf("failed to parse the ID token: %w", err)
	}
	if party := claims.text("azp"); party != "" && party != p.settings.ClientID {
		return nil, nil, fmt.Errorf("the ID token was issued to another client, %.80q", party)
	}
	return id, claims, nil
}

// describe reads the person from the ID token's claims, and asks userinfo for what they lack.
func (p *Provider) describe(ctx context.Context, subject string, claims claimSet, tokens *oauth2.Token) (Person, error) {
	who := claims.person(subject, p.settings.GroupsClaim)
	who.IDToken = claims
	knowsGroups := who.HasClaim || who.TooManyGroups
	if knowsGroups && who.Name != "" || p.remote.UserInfoEndpoint() == "" {
		return who, nil
	}
	more, err := p.userInfo(ctx, subject, tokens)
	switch {
	case err != nil && knowsGroups:
		return who, nil // a name is not worth a refusal
	case err != nil:
		return who, err
	}
	who.UserInfo = more.UserInfo
	if who.Name == "" {
		who.Name = more.Name
	}
	if !knowsGroups {
		who.Groups, who.HasClaim, who.Unverified = more.Groups, more.HasClaim, more.Unverified
	}
	return who, nil
}

func (p *Provider) userInfo(ctx context.Context, subject string, tokens *oauth2.Token) (Person, error) {
	info, err := p.remote.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err != nil {
		return Person{}, fmt.Errorf("failed to fetch groups from the userinfo endpoint: %w", err)
	}
	if info.Subject != subject {
		return Person{}, errors.New("the userinfo response is for a different user")
	}
	var claims claimSet
	if err := info.Claims(&claims); err != nil {
		return Person{}, fmt.Errorf("invalid userinfo response: %w", err)
	}
	who := claims.person(subject, p.settings.GroupsClaim)
	who.UserInfo = claims
	return who, nil
}

// tokenError words a failure of the token endpoint, without the body of its answer. Some providers quote what
// they were sent, so the secrets are taken out.
func tokenError(err error, secrets ...string) error {
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
		return fmt.Errorf("the token request to the identity provider failed: %w", err)
	case answer.ErrorCode == "invalid_client" || answer.ErrorCode == "unauthorized_client":
		return fmt.Errorf("the identity provider rejected the LPMOS client ID or secret (%s); an admin can update them with lpmos sso set", answer.ErrorCode)
	case answer.ErrorCode != "":
		description := answer.ErrorDescription
		for _, secret := range secrets {
			if secret != "" {
				description = strings.ReplaceAll(description, secret, "[redacted]")
			}
		}
		return fmt.Errorf("the identity provider rejected the token request: %.300q", strings.TrimSpace(answer.ErrorCode+" "+description))
	}
	return fmt.Errorf("the token request failed: the identity provider returned HTTP %d", answer.Response.StatusCode)
}
