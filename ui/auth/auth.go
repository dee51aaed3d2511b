// Package auth authenticates and authorises requests. A caller is a signed-in person (a cookie), a
// program (an API token), someone with access to the node's files (its local socket), or anonymous.
// Every route must declare who may call it. People sign in with a password, a login link or through an
// identity provider (sso.go).
//
// The cluster stores only hashes of passwords, sessions and tokens. They are looked up for every
// request, so disabling an account takes effect on each node as soon as it is replicated.
package auth

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const (
	// touchTime is the timeout of commands proposed in the background.
	touchTime = 10 * time.Second

	// SetupLife and LinkLife are how long a setup code and a login link are valid.
	SetupLife = 15 * time.Minute
	LinkLife  = 10 * time.Minute
	// TokenLife is how long an API token is valid by default.
	TokenLife = 90 * 24 * time.Hour

	// waitingLogins limits queued logins, in total and per address.
	waitingLogins, waitingLoginsEach = 64, 4

	// Failed logins are collected for reportSoon before the first report and for reportAgain before later
	// ones, under at most failedNames names.
	reportSoon, reportAgain = 5 * time.Second, time.Minute
	failedNames             = 50
)

// Cluster holds the accounts, sessions and tokens.
type Cluster interface {
	Propose(ctx context.Context, body fleet.Body) (any, error)
	View(f func(s *fleet.State))
}

// Config configures an Authenticator. All fields but Outage are required.
type Config struct {
	Cluster Cluster
	Now     func() time.Time
	Logger  *slog.Logger
	Sealer  Sealer
	// Outage lets people sign in while the node is disconnected.
	Outage Outage
}

// Authenticator identifies callers and signs them in.
type Authenticator struct {
	cfg    Config
	hasher hasher

	byName, byAddress, bySSO *limits

	offline offlineStore

	mu      sync.Mutex
	touched map[string]time.Time // session → when its use was last proposed
	waiting map[string]int       // logins under way, by address
	queued  int

	trials   map[string]Trial    // by ticket
	unstored []fleet.NoteRecheck // answers of the provider that the cluster has not taken yet

	failed      map[string]people.FailedLogins // since the last report, by name
	reporter    *time.Timer                    // nil if there is nothing to report
	reportAfter time.Duration
	closed      bool
}

// New returns an Authenticator.
func New(cfg Config) *Authenticator {
	return &Authenticator{cfg: cfg, trials: map[string]Trial{}, hasher: newHasher(), byName: newLimits(loginsPerMinute), byAddress: newLimits(triesPerMinute), bySSO: newLimits(ssoPerMinute),
		touched: map[string]time.Time{}, waiting: map[string]int{}, failed: map[string]people.FailedLogins{}, reportAfter: reportSoon}
}

// Middleware puts the caller into the request's context, unless the listener has already done so.
func (a *Authenticator) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !CallerOf(r.Context()).SignedIn() {
			r = r.WithContext(With(r.Context(), a.identify(r)))
		}
		next.ServeHTTP(w, r)
	})
}

// identify finds the caller of a request. An invalid token makes the caller anonymous, even with a
// valid cookie.
func (a *Authenticator) identify(r *http.Request) Caller {
	from := AddressOf(r)
	if header, shown := r.Header["Authorization"]; shown {
		text, bearer := strings.CutPrefix(header[0], "Bearer ")
		if len(header) != 1 || !bearer || !isTokenText(text) {
			return Caller{From: from}
		}
		return a.byToken(people.HashSecret(text), from)
	}
	cookies := r.CookiesNamed(a.CookieName(r))
	for i, c := range cookies {
		if i == 4 || len(c.Value) != sessionChars {
			break
		}
		if caller := a.bySession(people.HashSecret(c.Value), from); caller.SignedIn() {
			return caller
		}
	}
	return Caller{From: from}
}

func (a *Authenticator) byToken(hash people.Secret, from string) Caller {
	c := Caller{From: from}
	a.cfg.Cluster.View(func(s *fleet.State) {
		now := a.cfg.Now()
		t := s.APITokenByHash(hash, time.Time{}) // even if it has expired
		switch {
		case t == nil:
		case !t.Open(now):
			c.TokenExpires = t.ExpiresAt
		case s.Suspended(t, now):
			c.Suspended = true
		default:
			c = Caller{Name: "token " + t.Name, Role: t.Role, From: from, UserID: t.UserID, Token: t.ID, TokenName: t.Name, secret: hash}
			c.TokenExpires = t.ExpiresAt
		}
	})
	return c
}

func (a *Authenticator) bySession(hash people.Secret, from string) Caller {
	if outage := a.outage(); !outage.IsZero() {
		c := a.offlineCaller(outage, hash, true)
		c.From = from
		return c
	}
	now := a.cfg.Now()
	c, seen := a.session(hash, now)
	c.From = from
	if c.SignedIn() && now.Sub(seen) >= people.TouchEvery {
		a.touch(c.Session, hash, now)
	}
	return c
}

// session is the caller with this session, and when the cluster last noted it.
func (a *Authenticator) session(hash people.Secret, now time.Time) (c Caller, seen time.Time) {
	a.cfg.Cluster.View(func(s *fleet.State) {
		e := s.SessionByHash(hash, now)
		if e == nil {
			return
		}
		c = Caller{Name: people.LocalName, Role: e.Role, UserID: e.UserID, Session: e.ID, secret: hash}
		if e.UserID != "" {
			u := s.User(e.UserID)
			if u == nil || u.Disabled {
				c = Caller{}
				return
			}
			c.Name, c.Role, c.BySSO = u.Name, u.Role, u.Identity != nil
		}
		seen = e.SeenAt
	})
	return c, seen
}

// StillValid reports whether a caller's credential and role still hold.
func (a *Authenticator) StillValid(c Caller) bool {
	switch {
	case c.secret == "":
		return true // the local socket does not expire
	case c.Token != "":
		now := a.byToken(c.secret, c.From)
		return now.Role == c.Role
	}
	// What a session may do changes with quorum, even if its role stays the same.
	outage := a.outage()
	if c.Offline {
		return !outage.IsZero() && a.offlineCaller(outage, c.secret, false).SignedIn()
	}
	now, _ := a.session(c.secret, a.cfg.Now())
	return outage.IsZero() && now.SignedIn() && now.Role == c.Role
}

// Used notes that a person with a session did something.
func (a *Authenticator) Used(c Caller) {
	if c.Session == "" || c.secret == "" {
		return
	}
	if outage := a.outage(); !outage.IsZero() {
		a.offlineCaller(outage, c.secret, true)
		return
	}
	now := a.cfg.Now()
	if _, seen := a.session(c.secret, now); now.Sub(seen) >= people.TouchEvery {
		a.touch(c.Session, c.secret, now)
	}
}

// touch lets the cluster note that a session is in use, without waiting for it.
func (a *Authenticator) touch(id string, hash people.Secret, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last, asked := a.touched[id]; asked && now.Sub(last) < touchTime {
		return
	}
	if len(a.touched) > keptLimits {
		clear(a.touched)
	}
	a.touched[id] = now
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), touchTime)
		defer cancel()
		if _, err := a.cfg.Cluster.Propose(ctx, fleet.TouchSession{SecretHash: hash}); err != nil {
			a.cfg.Logger.Debug("failed to record session activity", "session", id, "err", err)
		}
	}()
}
