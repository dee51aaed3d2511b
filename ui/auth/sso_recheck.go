package auth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/auth/provider"
)

const (
	// lookEvery is how often a node looks for people who are due, and lookAgain the pause after the provider
	// or the cluster could not be reached.
	lookEvery, lookAgain = time.Second, 15 * time.Second
	// recheckTime leaves half of a claim for storing the answer, and for clocks that differ.
	recheckTime    = people.RecheckClaim / 2
	rechecksAtOnce = 8
)

// KeepRechecking asks the provider about people as they come due, until ctx ends. Every node does, so one
// that cannot reach the provider leaves them to the others.
func (a *Authenticator) KeepRechecking(ctx context.Context) {
	pause, failing := lookEvery, false
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		err := a.Recheck(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			a.cfg.Logger.Warn("cannot reach the identity provider to revalidate users; their access will expire unless it recovers", "err", err)
		}
		pause, failing = lookEvery, err != nil
		// An answer should be stored before another node finds the claim expired, and uses the spent token.
		if failing && !a.hasUnstored() {
			pause = min(lookAgain, a.SSO().RecheckEvery())
		}
	}
}

// Recheck asks the provider about those who are due. It contacts nothing if nobody is.
func (a *Authenticator) Recheck(ctx context.Context) error {
	if err := a.storeLate(ctx); err != nil {
		return err
	}
	var settings people.SSO
	var due []*people.User
	a.cfg.Cluster.View(func(s *fleet.State) { settings, due = s.SSO(), s.DueForRecheck(a.cfg.Now()) })
	if len(due) == 0 {
		return nil
	}
	p, err := a.Discover(ctx, settings)
	if err != nil {
		return err
	}
	var group errgroup.Group
	group.SetLimit(rechecksAtOnce)
	for _, u := range due {
		group.Go(func() error {
			asking, cancel := context.WithTimeout(ctx, recheckTime)
			defer cancel()
			_, err := a.cfg.Cluster.Propose(asking, fleet.ClaimRecheck{UserID: u.ID, Token: tokenOf(u)})
			if fleet.ErrorCode(err) == fleet.Conflict {
				return nil // another node was first
			}
			if err != nil {
				return err
			}
			if err := a.recheck(asking, p, settings, u); err != nil && ctx.Err() == nil {
				a.cfg.Logger.Warn("failed to revalidate a user with the identity provider", "user", u.Name, "err", err)
			}
			return nil
		})
	}
	return group.Wait()
}

// tokenOf names a user's refresh token in commands.
func tokenOf(u *people.User) people.Secret { return people.HashSecret(string(u.RefreshToken)) }

// recheck uses a refresh token that this node has claimed.
func (a *Authenticator) recheck(ctx context.Context, p *provider.Provider, settings people.SSO, u *people.User) error {
	refreshToken, err := a.unseal(forRefreshToken, u.RefreshToken)
	if err != nil {
		return fmt.Errorf("failed to decrypt the refresh token: %w", err)
	}
	who, next, err := p.Recheck(ctx, u.Identity.Subject, refreshToken)
	note := fleet.NoteRecheck{UserID: u.ID, Token: tokenOf(u), Outcome: people.RecheckUnknown, RefreshToken: a.seal(forRefreshToken, next)}
	switch {
	case err == nil:
		note.Outcome, note.Groups = people.RecheckConfirmed, settings.Matching(who.Groups)
		// Keycloak and Entra ID leave out an empty claim, so a missing one has to end access.
		note.NoClaim = !who.HasClaim
	case errors.Is(err, provider.ErrRefused):
		note.Outcome = people.RecheckRefused
	}
	// Also while the node stops: the new refresh token may be the only one that works.
	return errors.Join(err, a.store(context.WithoutCancel(ctx), note))
}

// store keeps an answer for later if the cluster cannot be reached.
func (a *Authenticator) store(ctx context.Context, note fleet.NoteRecheck) error {
	ctx, stop := context.WithTimeout(ctx, touchTime)
	defer stop()
	_, err := a.cfg.Cluster.Propose(ctx, note)
	if err == nil || fleet.ErrorCode(err) != "" {
		return err
	}
	// A confirmation counts from when it is stored, so a late one would lengthen access.
	if note.Outcome == people.RecheckConfirmed {
		note.Outcome, note.Groups = people.RecheckUnknown, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unstored = append(a.unstored, note)
	return err
}

// storeLate stores the answers that were kept, and stops at the first that fails.
func (a *Authenticator) storeLate(ctx context.Context) error {
	for {
		a.mu.Lock()
		if len(a.unstored) == 0 {
			a.mu.Unlock()
			return nil
		}
		note := a.unstored[0]
		a.unstored = a.unstored[1:]
		a.mu.Unlock()
		if err := a.store(ctx, note); err != nil {
			return err
		}
	}
}

func (a *Authenticator) hasUnstored() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.unstored) > 0
}
