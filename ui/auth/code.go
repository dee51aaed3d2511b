package auth

import (
	"context"
	"errors"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Redeem gives a session for the code of a login link, once.
func (a *Authenticator) Redeem(ctx context.Context, from, code string) (secret string, s *people.Session, err error) {
	return a.redeem(ctx, from, people.HashSecret(plainCode(code)))
}

func (a *Authenticator) redeem(ctx context.Context, from string, hash people.Secret) (secret string, s *people.Session, err error) {
	outage := a.outage()
	if link := a.takeOfflineLink(outage, hash); link != nil {
		return a.beginOffline(outage, from, link.UserID, link.Role, true)
	}
	// Check before proposing, so that guessing cannot flood the log. A valid code does not count as an
	// attempt, so others at the same address cannot lock its owner out.
	var known bool
	a.cfg.Cluster.View(func(st *fleet.State) {
		c := st.CodeByHash(hash, a.cfg.Now())
		known = c != nil && c.Kind == people.CodeLogin
	})
	if !known {
		if wait, ok := a.byAddress.try(sourceOf(from), a.cfg.Now()); !ok {
			return "", nil, &Refused{Wait: wait}
		}
		a.failure(from, "login link")
		return "", nil, &Refused{}
	}
	secret = newSecret()
	out, err := a.cfg.Cluster.Propose(ctx, fleet.RedeemLogin{SecretHash: hash,
		Session: people.CreateSession{SecretHash: people.HashSecret(secret), From: from, ExpiresAt: a.cfg.Now().Add(people.SessionLife)}})
	if !a.outageBehind(err).IsZero() {
		return "", nil, errOldLink()
	}
	if fleet.ErrorCode(err) != "" {
		a.failure(from, "login link")
		return "", nil, &Refused{}
	}
	if err != nil {
		return "", nil, err
	}
	s, _ = out.(*people.Session)
	return secret, s, nil
}

// ErrSetUp says that the cluster has an administrator already.
var ErrSetUp = errors.New("this cluster is already set up: sign in, or ask an admin for an account")

// Setup redeems the setup code for the first administrator and a session.
func (a *Authenticator) Setup(ctx context.Context, from, code, name, password string) (secret string, s *people.Session, err error) {
	if wait, ok := a.byAddress.try(sourceOf(from), a.cfg.Now()); !ok {
		return "", nil, &Refused{Wait: wait}
	}
	if a.HasUsers() {
		return "", nil, ErrSetUp
	}
	// Check before the expensive hash. The rule makes the final decision.
	var known bool
	hash := people.HashSecret(plainCode(code))
	a.cfg.Cluster.View(func(st *fleet.State) { known = st.CodeByHash(hash, a.cfg.Now()) != nil })
	if !known {
		a.failure(from, "setup code")
		return "", nil, &Refused{}
	}
	phc, err := a.hasher.hash(ctx, password, func() error {
		if a.HasUsers() {
			return ErrSetUp
		}
		return nil
	})
	if err != nil {
		return "", nil, err
	}
	ctx = fleet.WithOrigin(ctx, fleet.Origin{Name: name, From: from})
	out, err := a.cfg.Cluster.Propose(ctx, fleet.RedeemSetup{SecretHash: hash,
		User: people.PutUser{ID: NewID("u-"), Name: name, Role: people.Admin, PasswordHash: phc}})
	if err != nil {
		return "", nil, err
	}
	u, ok := out.(*people.User)
	if !ok {
		return "", nil, errors.New("the cluster did not return the new user")
	}
	return a.begin(ctx, from, u.ID, phc)
}

// HasUsers reports whether anybody has an account.
func (a *Authenticator) HasUsers() (has bool) {
	a.cfg.Cluster.View(func(s *fleet.State) { has = s.HasUsers() })
	return has
}

// NewSetupCode returns a code for creating the first administrator.
func (a *Authenticator) NewSetupCode(ctx context.Context, by string) (string, time.Time, error) {
	return a.newCode(ctx, fleet.CreateCode{Kind: people.CodeSetup, By: by}, SetupLife)
}

// NewLoginCode returns a code for one session of a user or, if userID is empty, of the local
// administrator.
func (a *Authenticator) NewLoginCode(ctx context.Context, userID, by string) (string, time.Time, error) {
	c := fleet.CreateCode{Kind: people.CodeLogin, UserID: userID, By: by}
	if userID == "" {
		c.Role = people.Admin
	}
	return a.newCode(ctx, c, LinkLife)
}

func (a *Authenticator) newCode(ctx context.Context, c fleet.CreateCode, life time.Duration) (string, time.Time, error) {
	code := newCodeText()
	c.ID, c.SecretHash, c.ExpiresAt = NewID("c-"), people.HashSecret(plainCode(code)), a.cfg.Now().Add(life).UTC()
	_, err := a.cfg.Cluster.Propose(ctx, c)
	if outage := a.outageBehind(err); !outage.IsZero() && c.Kind == people.CodeLogin {
		err = a.addOfflineLink(outage, c)
	}
	return code, c.ExpiresAt, err
}
