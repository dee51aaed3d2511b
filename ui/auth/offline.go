package auth

import (
	"net/http"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// A disconnected node cannot store sessions or login links, so it keeps them in memory until the outage ends. It cannot
// know whether an account has been revoked meanwhile, so every account's session is a viewer's there, including those
// from before the outage. A login link without a user stands for root on a node, and keeps its role.

// Outage tells about the node's loss of quorum.
type Outage interface {
	// Since returns when the current outage began, or zero if the node is not disconnected.
	Since() time.Time
	// NoteSignIn keeps a sign-in for the audit log.
	NoteSignIn(name, from string, byLink bool)
	// Defer proposes a command when quorum returns.
	Defer(body fleet.Body) error
}

// offlineSession is a session, or a login link that has not been used.
type offlineSession struct {
	people.Session
	signedOut bool // it is kept, because a session from before the outage would be adopted again
}

// offlineStore holds the sessions and links of one outage, by the hashes of their secrets.
type offlineStore struct {
	mu       sync.Mutex
	outage   time.Time
	sessions map[people.Secret]*offlineSession
	links    map[people.Secret]*offlineSession
}

// lock also drops everything from an earlier outage.
func (o *offlineStore) lock(outage time.Time) {
	o.mu.Lock()
	if o.sessions == nil || !o.outage.Equal(outage) {
		o.outage = outage
		o.sessions = map[people.Secret]*offlineSession{}
		o.links = map[people.Secret]*offlineSession{}
	}
}

// addSession has the limits of stored sessions. o.mu is held.
func (o *offlineStore) addSession(s people.Session) *offlineSession {
	dropLeastSeen(o.sessions, people.MaxUserSessions, func(other *offlineSession) bool { return other.UserID == s.UserID })
	dropLeastSeen(o.sessions, people.MaxSessions, func(*offlineSession) bool { return true })
	added := &offlineSession{Session: s}
	o.sessions[s.SecretHash] = added
	return added
}

// dropLeastSeen makes room for one more among the entries that match.
func dropLeastSeen(all map[people.Secret]*offlineSession, limit int, matches func(*offlineSession) bool) {
	var oldest *offlineSession
	count := 0
	for _, s := range all {
		if !matches(s) {
			continue
		}
		count++
		if oldest == nil || s.SeenAt.Before(oldest.SeenAt) {
			oldest = s
		}
	}
	if count >= limit {
		delete(all, oldest.SecretHash)
	}
}

// outage returns when the current outage began, or zero.
func (a *Authenticator) outage() time.Time {
	if a.cfg.Outage == nil {
		return time.Time{}
	}
	return a.cfg.Outage.Since()
}

// Offline reports whether the node is disconnected.
func (a *Authenticator) Offline() bool { return !a.outage().IsZero() }

// outageBehind returns the outage that has made a command fail, or zero if err is nil or has another cause.
func (a *Authenticator) outageBehind(err error) time.Time {
	if err == nil || fleet.ErrorCode(err) != "" {
		return time.Time{}
	}
	return a.outage()
}

// offlineCaller returns the caller with this session during an outage. used says whether this counts as activity.
func (a *Authenticator) offlineCaller(outage time.Time, hash people.Secret, used bool) Caller {
	now := a.cfg.Now()
	var stored *people.Session
	a.cfg.Cluster.View(func(s *fleet.State) { stored = s.SessionByHash(hash, now) })

	a.offline.lock(outage)
	s := a.offline.sessions[hash]
	if s == nil && stored != nil { // the cluster cannot note its use any more, so it would soon count as idle
		s = a.offline.addSession(*stored)
	}
	if s == nil || s.signedOut || !s.Open(now) {
		a.offline.mu.Unlock()
		return Caller{}
	}
	if used {
		s.SeenAt = now
	}
	session := s.Session
	a.offline.mu.Unlock()
	return a.OfflineCallerOf(&session)
}

// OfflineCallerOf returns who has a session during an outage, or nobody if its account has no access.
func (a *Authenticator) OfflineCallerOf(session *people.Session) Caller {
	c := Caller{Name: people.LocalName, Role: session.Role, UserID: session.UserID, Session: session.ID, Offline: true,
		secret: session.SecretHash}
	if session.UserID == "" {
		return c
	}
	now := a.cfg.Now()
	a.cfg.Cluster.View(func(s *fleet.State) {
		u := s.User(session.UserID)
		if u == nil || u.Disabled || (u.Identity != nil && !s.HasAccess(u, now)) {
			c = Caller{}
			return
		}
		c.Name = u.Name
		c.Role = people.Viewer
		c.BySSO = u.Identity != nil
	})
	return c
}

// beginOffline creates a session in memory, for an account or else with a role.
func (a *Authenticator) beginOffline(outage time.Time, from, userID string, role people.Role, byLink bool) (string, *people.Session, error) {
	secret := newSecret()
	hash := people.HashSecret(secret)
	now := a.cfg.Now()
	session := people.Session{ID: people.SessionID(hash), SecretHash: hash, UserID: userID, Role: role, From: from,
		CreatedAt: now, SeenAt: now, ExpiresAt: now.Add(people.SessionLife)}
	c := a.OfflineCallerOf(&session)
	if !c.SignedIn() {
		return "", nil, &Refused{}
	}
	a.cfg.Outage.NoteSignIn(c.Name, from, byLink)
	a.offline.lock(outage)
	defer a.offline.mu.Unlock()
	a.offline.addSession(session)
	return secret, &session, nil
}

// addOfflineLink keeps the code of a login link in memory.
func (a *Authenticator) addOfflineLink(outage time.Time, code fleet.CreateCode) error {
	link := people.Session{SecretHash: code.SecretHash, UserID: code.UserID, Role: code.Role, SeenAt: a.cfg.Now(), ExpiresAt: code.ExpiresAt}
	if !a.OfflineCallerOf(&link).SignedIn() {
		return &Denied{http.StatusConflict, "the user is disabled or was not recently confirmed by the identity provider; " +
			"run lpmos login-link without --user instead"}
	}
	a.offline.lock(outage)
	defer a.offline.mu.Unlock()
	dropLeastSeen(a.offline.links, people.MaxCodes, func(*offlineSession) bool { return true })
	a.offline.links[link.SecretHash] = &offlineSession{Session: link}
	return nil
}

// takeOfflineLink returns a link that was made during this outage, once, or nil.
func (a *Authenticator) takeOfflineLink(outage time.Time, hash people.Secret) *offlineSession {
	if outage.IsZero() {
		return nil
	}
	a.offline.lock(outage)
	defer a.offline.mu.Unlock()
	link := a.offline.links[hash]
	delete(a.offline.links, hash)
	if link == nil || !link.Open(a.cfg.Now()) {
		return nil
	}
	return link
}

// endOffline signs a caller out. A session from before the outage ends on the other nodes when quorum returns.
func (a *Authenticator) endOffline(outage time.Time, c Caller) error {
	a.offline.lock(outage)
	if s := a.offline.sessions[c.secret]; s != nil {
		s.signedOut = true
	}
	a.offline.mu.Unlock()
	var stored bool
	a.cfg.Cluster.View(func(s *fleet.State) { stored = s.Session(c.Session) != nil })
	if !stored {
		return nil
	}
	return a.cfg.Outage.Defer(fleet.EndSession{ID: c.Session, By: c.Name})
}

func errOldLink() error {
	return &Denied{http.StatusServiceUnavailable, "this site was disconnected after the code was created, so this node cannot check " +
		"whether the code was already used; run sudo lpmos login-link on this node for a new link"}
}

func errNoSSO() error {
	return &Denied{http.StatusServiceUnavailable, "this site is disconnected, and single sign-on requires quorum; sign in with a " +
		"local password if you have one, use another site's dashboard, or run sudo lpmos login-link on this node"}
}
