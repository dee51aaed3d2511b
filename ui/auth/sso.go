package auth

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/auth/provider"
)

// A sign-in through the identity provider is kept in a sealed cookie while the browser is away. So it
// works only in that browser, can end at any node, and costs the cluster nothing until it succeeds.

const (
	// CallbackPath is where the provider sends browsers back to.
	CallbackPath = "/sso/callback"
	// attemptLife is how long a user has to sign in at the identity provider.
	attemptLife = 15 * time.Minute
	// ssoPerMinute limits the steps of sign-ins from one address, each of which calls the provider.
	ssoPerMinute = 60
)

// The purposes of sealed values.
const (
	forAttempt      = "sso attempt"
	forTrial        = "sso trial"
	forClientSecret = "sso client secret"
	forRefreshToken = "sso refresh token"
)

// Sealer encrypts with the cluster's secret.
type Sealer interface {
	Seal(purpose string, plain []byte) []byte
	Open(purpose string, sealed []byte) ([]byte, error)
}

// Denied is a sign-in through the provider that has failed, in words for the person who tried.
type Denied struct {
	Status int // of HTTP
	Reason string
}

func (d *Denied) Error() string { return d.Reason }

// attempt is the content of the cookie.
type attempt struct {
	provider.Attempt
	Issuer, ClientID string
	Challenge        string // of the terminal that the sign-in is for
	Trial            string // its ticket
	ExpiresAt        time.Time
}

// Answer is what the provider has sent the browser back with.
type Answer struct{ State, Code, Issuer, Error, Description string }

// Admission is a sign-in that has succeeded. It has the secret of a session, or a code for a terminal.
type Admission struct {
	User         *people.User
	Secret, Code string
	Trial        *Trial // in place of all the others
}

// SSO returns the settings of the identity provider.
func (a *Authenticator) SSO() (settings people.SSO) {
	a.cfg.Cluster.View(func(s *fleet.State) { settings = s.SSO() })
	return settings
}

// ProviderName is how people are told about an issuer.
func ProviderName(issuer string) string {
	u, err := url.Parse(issuer)
	if err != nil {
		return issuer
	}
	return u.Host
}

// SealClientSecret encrypts the client secret for the log.
func (a *Authenticator) SealClientSecret(secret string) people.Secret {
	return a.seal(forClientSecret, secret)
}

// CanReadClientSecret is false if the stored client secret was encrypted with another cluster secret.
func (a *Authenticator) CanReadClientSecret() bool {
	_, err := a.unseal(forClientSecret, a.SSO().ClientSecret)
	return err == nil
}

// seal leaves empty text empty, and so does unseal.
func (a *Authenticator) seal(purpose, text string) people.Secret {
	if text == "" {
		return ""
	}
	return people.Secret(base64.RawURLEncoding.EncodeToString(a.cfg.Sealer.Seal(purpose, []byte(text))))
}

func (a *Authenticator) unseal(purpose string, stored people.Secret) (string, error) {
	if stored == "" {
		return "", nil
	}
	sealed, _ := base64.RawURLEncoding.DecodeString(string(stored)) // Open notices any damage
	plain, err := a.cfg.Sealer.Open(purpose, sealed)
	return string(plain), err
}

// Discover contacts the provider.
func (a *Authenticator) Discover(ctx context.Context, settings people.SSO) (*provider.Provider, error) {
	secret, err := a.unseal(forClientSecret, settings.ClientSecret)
	if err != nil {
		return nil, errors.New("the client secret was encrypted by another cluster; set it again with lpmos sso set")
	}
	return provider.Discover(ctx, settings, secret, a.cfg.Now)
}

// reach contacts the provider for somebody who is not signed in, and so is not told about the network.
func (a *Authenticator) reach(ctx context.Context, from string, settings people.SSO) (*provider.Provider, error) {
	if settings.Issuer == "" {
		return nil, &Denied{http.StatusConflict, "no identity provider is configured; sign in with a password"}
	}
	if a.Offline() {
		return nil, errNoSSO()
	}
	if wait, ok := a.bySSO.try(sourceOf(from), a.cfg.Now()); !ok {
		return nil, &Refused{Wait: wait}
	}
	p, err := a.Discover(ctx, settings)
	if err != nil {
		a.cfg.Logger.Warn("cannot reach the identity provider", "err", err)
		return nil, &Denied{http.StatusBadGateway, fmt.Sprintf("this node cannot reach the identity provider %s; try again later. "+
			"On the node, run lpmos sso check for details, or lpmos login-link to sign in without SSO", ProviderName(settings.Issuer))}
	}
	return p, nil
}

// StartSSO returns the address at the provider that a browser goes to, and the cookie that it needs when
// it comes back. With a terminal's challenge, the sign-in ends in a code for that terminal.
func (a *Authenticator) StartSSO(ctx context.Context, r *http.Request, challenge, trial string) (string, *http.Cookie, error) {
	if trial != "" && !a.isTicket(trial) {
		return "", nil, &Denied{http.StatusForbidden, "this link is incomplete or expired; run lpmos sso test for a new link"}
	}
	settings := a.SSO()
	p, err := a.reach(ctx, AddressOf(r), settings)
	if err != nil {
		return "", nil, err
	}
	begun := attempt{provider.NewAttempt(Origin(r) + CallbackPath), settings.Issuer, settings.ClientID, challenge, trial, a.cfg.Now().Add(attemptLife)}
	text, err := json.Marshal(begun)
	if err != nil {
		return "", nil, err
	}
	return p.SignInURL(begun.Attempt), a.AttemptCookie(r, begun.State, string(a.seal(forAttempt, string(text)))), nil
}

// AttemptCookie holds a sign-in, or with an empty value takes it away. Each has its own, for several tabs.
func (a *Authenticator) AttemptCookie(r *http.Request, state, value string) *http.Cookie {
	c := a.Cookie(r, value)
	c.Name += "-sso-" + string(people.HashSecret(state))[:8]
	if value != "" {
		c.MaxAge = int(attemptLife.Seconds())
	}
	return c
}

// attemptOf returns the sign-in that this browser has begun with that state.
func (a *Authenticator) attemptOf(r *http.Request, state string) (begun attempt, ok bool) {
	cookie, err := r.Cookie(a.AttemptCookie(r, state, "").Name)
	if err != nil {
		return begun, false
	}
	text, err := a.unseal(forAttempt, people.Secret(cookie.Value))
	if err != nil || json.Unmarshal([]byte(text), &begun) != nil {
		return begun, false
	}
	return begun, begun.State == state && a.cfg.Now().Before(begun.ExpiresAt)
}

// FinishSSO turns the provider's answer into a session, or into a code for a terminal.
func (a *Authenticator) FinishSSO(ctx context.Context, r *http.Request, answer Answer) (Admission, error) {
	from, settings := AddressOf(r), a.SSO()
	begun, ok := a.attemptOf(r, answer.State)
	deny := func(format string, args ...any) (Admission, error) {
		a.endTrial(begun.Trial, Trial{Done: true, Problem: fmt.Sprintf(format, args...)})
		a.failure(from, "identity provider")
		return Admission{}, &Denied{http.StatusForbidden, fmt.Sprintf(format, args...)}
	}
	switch {
	case !ok:
		return deny("this sign-in was started in another browser, is already complete, or took more than %.0f minutes; sign in again", attemptLife.Minutes())
	case begun.Issuer != settings.Issuer || begun.ClientID != settings.ClientID:
		return deny("the identity provider settings changed; sign in again")
	case answer.Issuer != "" && answer.Issuer != settings.Issuer:
		return deny("the response came from a different identity provider, %.200q", answer.Issuer)
	case answer.Error != "":
		return deny("the identity provider rejected the sign-in: %.300q", strings.TrimSpace(answer.Error+" "+answer.Description))
	}
	p, err := a.reach(ctx, from, settings)
	if err != nil {
		return Admission{}, err
	}
	who, refreshToken, err := p.Redeem(ctx, begun.Attempt, answer.Code)
	if err != nil {
		a.cfg.Logger.Warn("SSO sign-in failed", "from", from, "err", err)
		return deny("sign-in failed: %v", err)
	}
	if begun.Trial != "" {
		result := judgeTrial(settings, who, refreshToken)
		forAdmin := result
		forAdmin.Notes = slices.Concat(result.Notes, nearMisses(settings, who))
		a.endTrial(begun.Trial, forAdmin)
		return Admission{Trial: &result}, nil
	}
	return a.admit(ctx, from, settings, begun, who, refreshToken)
}

// admit asks the cluster whether to sign in a user whom the identity provider has authenticated.
func (a *Authenticator) admit(ctx context.Context, from string, settings people.SSO, begun attempt, who provider.Person, refreshToken string) (Admission, error) {
	var admitted Admission
	signIn := fleet.SignInBySSO{Issuer: settings.Issuer, ClientID: settings.ClientID, Subject: who.Subject, Name: who.Name,
		Groups: settings.Matching(who.Groups), Attempt: string(people.HashSecret(begun.State))[:16]}
	if len(signIn.Groups) > 0 {
		signIn.RefreshToken = a.seal(forRefreshToken, refreshToken)
	}
	if begun.Challenge == "" {
		admitted.Secret = newSecret()
		signIn.Session = &people.CreateSession{SecretHash: people.HashSecret(admitted.Secret), From: from}
	}
	out, err := a.cfg.Cluster.Propose(fleet.WithOrigin(ctx, fleet.Origin{From: from}), signIn)
	if err != nil {
		return Admission{}, err
	}
	admitted.User, _ = out.(*people.User)
	if admitted.User == nil {
		why := append([]string{whatCame(settings.GroupsClaim, who)}, nearMisses(settings, who)...)
		a.cfg.Logger.Warn("SSO sign-in denied: the user has no role", "user", who.Name, "from", from, "why", strings.Join(why, "; "))
		return Admission{}, &Denied{http.StatusForbidden, whyNoRole(settings.GroupsClaim, who)}
	}
	if begun.Challenge == "" {
		return admitted, nil
	}
	admitted.Code = newCodeText()
	_, err = a.cfg.Cluster.Propose(fleet.WithOrigin(ctx, fleet.Origin{Name: admitted.User.Name, From: from}), fleet.CreateCode{ID: NewID("c-"),
		Kind: people.CodeLogin, UserID: admitted.User.ID, SecretHash: terminalCodeHash(admitted.Code, begun.Challenge), ExpiresAt: a.cfg.Now().Add(LinkLife).UTC()})
	return admitted, err
}

// NewTerminalKey returns a secret that stays in a terminal, and the challenge that goes into its link. The
// code that the browser then shows is of no use without the secret.
func NewTerminalKey() (verifier, challenge string) {
	verifier = newSecret()
	return verifier, challengeOf(verifier)
}

func challengeOf(verifier string) string { return string(people.HashSecret(verifier))[:32] }

// terminalCodeHash cannot be that of a login link, whose code never has a space.
func terminalCodeHash(code, challenge string) people.Secret {
	return people.HashSecret(plainCode(code) + " " + challenge)
}

// RedeemForTerminal gives a session for the code that the browser has shown, once.
func (a *Authenticator) RedeemForTerminal(ctx context.Context, from, code, verifier string) (string, *people.Session, error) {
	return a.redeem(ctx, from, terminalCodeHash(code, challengeOf(verifier)))
}
