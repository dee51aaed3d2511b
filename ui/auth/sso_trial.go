package auth

import (
	"maps"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/auth/provider"
)

// A trial is a sign-in that only shows what the provider sends. It stores nothing in the cluster. Its ticket is
// sealed, so the browser sees the result at any node; the admin's terminal sees it at the node that made the ticket.

// Trial is what came of one.
type Trial struct {
	Done    bool
	Problem string // why the provider has vouched for nobody
	Person  provider.Person
	Role    people.Role // "" for none
	Notes   []string
}

// BeginTrial returns the ticket for a trial.
func (a *Authenticator) BeginTrial() string {
	ticket := string(a.seal(forTrial, a.cfg.Now().Add(attemptLife).UTC().Format(time.RFC3339)))
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.trials, func(old string, _ Trial) bool { return !a.isTicket(old) })
	a.trials[ticket] = Trial{}
	return ticket
}

// Trial returns the state of a trial, unless its ticket has expired.
func (a *Authenticator) Trial(ticket string) (Trial, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.trials[ticket], a.isTicket(ticket)
}

func (a *Authenticator) isTicket(ticket string) bool {
	text, err := a.unseal(forTrial, people.Secret(ticket))
	if err != nil {
		return false
	}
	until, err := time.Parse(time.RFC3339, text)
	return err == nil && a.cfg.Now().Before(until)
}

// endTrial keeps the result, if this node has begun that trial.
func (a *Authenticator) endTrial(ticket string, result Trial) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, begun := a.trials[ticket]; begun {
		a.trials[ticket] = result
	}
}

func judgeTrial(settings people.SSO, who provider.Person, refreshToken string) Trial {
	t := Trial{Done: true, Person: who, Role: settings.RoleOf(who.Groups)}
	if t.Role == "" {
		t.Notes = append(t.Notes, whatCame(settings.GroupsClaim, who))
	} else {
		t.Notes = append(t.Notes, "matching groups: "+quoted(settings.Matching(who.Groups)))
	}
	if refreshToken == "" {
		t.Notes = append(t.Notes, "no refresh token was issued, so a user removed at the identity provider keeps access for up to --access-minutes")
	}
	return t
}
