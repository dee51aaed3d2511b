package auth

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Refused is a failed login. It does not reveal what was wrong.
type Refused struct {
	// Wait, if not 0, is how long to wait before the next try.
	Wait time.Duration
}

func (r *Refused) Error() string {
	if r.Wait > 0 {
		return "too many attempts; wait a moment and try again"
	}
	return "invalid or expired credentials"
}

// Login checks a name and password, and returns a new session with its secret.
func (a *Authenticator) Login(ctx context.Context, from, name, password string) (secret string, s *people.Session, err error) {
	if settings := a.SSO(); settings.LocalOff {
		if a.Offline() {
			return "", nil, &Denied{http.StatusForbidden, "local accounts are disabled, and single sign-on requires quorum; " +
				"to sign in while this site is disconnected, run sudo lpmos login-link on this node"}
		}
		return "", nil, &Denied{http.StatusForbidden, "local accounts are disabled; sign in with " + ProviderName(settings.Issuer) + " (in a terminal, run lpmos login --sso)"}
	}
	source := sourceOf(from)
	mine := source + " " + strings.ToLower(name)
	for _, try := range []struct {
		of  *limits
		key string
	}{{a.byAddress, source}, {a.byName, mine}} {
		if wait, ok := try.of.try(try.key, a.cfg.Now()); !ok {
			a.failure(from, name)
			return "", nil, &Refused{Wait: wait}
		}
	}
	var user people.User
	a.cfg.Cluster.View(func(st *fleet.State) {
		if u := st.UserByName(name); u != nil {
			user = *u
		}
	})
	right, err := a.checkPassword(ctx, source, user.PasswordHash, password)
	if err != nil {
		return "", nil, err
	}
	if !right || user.Disabled {
		a.failure(from, name)
		return "", nil, &Refused{}
	}
	a.byName.forget(mine)
	secret, s, err = a.begin(fleet.WithOrigin(ctx, fleet.Origin{Name: user.Name, From: from}), from, user.ID, user.PasswordHash)
	if outage := a.outageBehind(err); !outage.IsZero() {
		return a.beginOffline(outage, from, user.ID, "", false)
	}
	if fleet.ErrorCode(err) != "" { // changed, disabled or deleted while the password was checked
		a.failure(from, name)
		return "", nil, &Refused{}
	}
	return secret, s, err
}

// CheckOwn verifies the caller's own password. It counts as a login attempt.
func (a *Authenticator) CheckOwn(ctx context.Context, c Caller, password string) error {
	if wait, ok := a.byName.try(sourceOf(c.From)+" "+strings.ToLower(c.Name), a.cfg.Now()); !ok {
		return &Refused{Wait: wait}
	}
	var hash people.Secret
	a.cfg.Cluster.View(func(s *fleet.State) {
		if u := s.User(c.UserID); u != nil {
			hash = u.PasswordHash
		}
	})
	right, err := a.checkPassword(ctx, sourceOf(c.From), hash, password)
	if err == nil && !right {
		a.failure(c.From, c.Name)
		return &Refused{}
	}
	return err
}

// checkPassword computes one hash whether or not the user exists, and keeps one address from filling
// the queue.
func (a *Authenticator) checkPassword(ctx context.Context, source string, hash people.Secret, password string) (bool, error) {
	if len(password) > maxPassword {
		password = "" // nobody has an empty one
	}
	a.mu.Lock()
	if a.queued >= waitingLogins || a.waiting[source] >= waitingLoginsEach {
		a.mu.Unlock()
		return false, &Refused{Wait: time.Second}
	}
	a.queued++
	a.waiting[source]++
	a.mu.Unlock()
	defer func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.queued--
		if a.waiting[source]--; a.waiting[source] == 0 {
			delete(a.waiting, source)
		}
	}()
	return a.hasher.matches(ctx, string(hash), password)
}

// failure counts a failed login. Reports come at most once a minute, so that guessing cannot flood the
// log.
func (a *Authenticator) failure(from, name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	name = plain.Clip(strings.ToLower(name), maxNameEcho)
	if _, known := a.failed[name]; !known && len(a.failed) >= failedNames {
		name = "" // too many names to list one by one
	}
	f := a.failed[name]
	a.failed[name] = people.FailedLogins{Name: name, From: from, Count: f.Count + 1}
	if a.reporter == nil && !a.closed {
		a.reporter = time.AfterFunc(a.reportAfter, a.reportFailures)
	}
}

// reportFailures puts what was counted into the audit and the log.
func (a *Authenticator) reportFailures() {
	a.mu.Lock()
	items := slices.Collect(maps.Values(a.failed))
	clear(a.failed)
	a.reporter, a.reportAfter = nil, reportAgain
	closed := a.closed
	a.mu.Unlock()
	if len(items) == 0 || closed {
		return
	}
	count := 0
	for _, it := range items {
		count += it.Count
	}
	a.cfg.Logger.Warn("failed sign-ins", "count", count, "names", len(items), "last_from", items[len(items)-1].From)
	ctx, cancel := context.WithTimeout(context.Background(), touchTime)
	defer cancel()
	if _, err := a.cfg.Cluster.Propose(ctx, fleet.NoteFailedLogins{Items: items}); err != nil {
		a.cfg.Logger.Warn("failed to write failed sign-ins to the audit log", "err", err)
	}
}

// Close stops reporting failed logins.
func (a *Authenticator) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	if a.reporter != nil {
		a.reporter.Stop()
	}
}

// begin creates a session for a user whose password was just checked against this hash.
func (a *Authenticator) begin(ctx context.Context, from, userID string, phc people.Secret) (string, *people.Session, error) {
	secret := newSecret()
	out, err := a.cfg.Cluster.Propose(ctx, fleet.CreateSession{SecretHash: people.HashSecret(secret), UserID: userID, From: from,
		ExpiresAt: a.cfg.Now().Add(people.SessionLife), Checked: people.HashSecret(string(phc))})
	if err != nil {
		return "", nil, err
	}
	s, _ := out.(*people.Session)
	return secret, s, nil
}

// End ends the caller's own session.
func (a *Authenticator) End(ctx context.Context, c Caller) error {
	if c.Session == "" {
		return nil
	}
	if outage := a.outage(); !outage.IsZero() {
		return a.endOffline(outage, c)
	}
	_, err := a.cfg.Cluster.Propose(ctx, fleet.EndSession{SecretHash: c.secret, By: c.Name})
	if fleet.ErrorCode(err) == fleet.NotFound {
		return nil // already expired
	}
	return err
}

// Hash hashes a password for storage.
func (a *Authenticator) Hash(ctx context.Context, password string) (people.Secret, error) {
	return a.hasher.hash(ctx, password, nil)
}

// maxNameEcho is how many bytes of a name that somebody has typed are kept.
const maxNameEcho = 64
