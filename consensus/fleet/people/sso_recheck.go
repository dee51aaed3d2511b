package people

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// Nodes ask the provider again about people who have a way in. A provider may take the second use of a
// refresh token for a theft, so a node claims the token in the log before it uses it.

// Commands about asking again. Token is HashSecret of the sealed refresh token that is used, so that a
// late command does not touch a newer sign-in.
type (
	// ClaimRecheck gives one node the use of a user's refresh token, for RecheckClaim.
	ClaimRecheck struct {
		UserID string
		Token  Secret
	}

	// NoteRecheck is what came of it.
	NoteRecheck struct {
		UserID  string
		Token   Secret
		Outcome RecheckOutcome
		Groups  []string `json:",omitempty"`
		// NoClaim says that the claim with the groups was missing. Nodes below level 5 must not be sent it.
		NoClaim bool `json:",omitempty"`
		// RefreshToken, sealed, is the one to use next time. Without one nobody asks again.
		RefreshToken Secret `json:",omitempty"`
	}
)

// RecheckOutcome is what the provider said.
type RecheckOutcome string

// The outcomes.
const (
	RecheckConfirmed RecheckOutcome = "confirmed" // with the person's present groups
	RecheckRefused   RecheckOutcome = "refused"
	RecheckUnknown   RecheckOutcome = "unknown" // access runs out when it would have
)

// DueForRecheck returns the users that the provider should be asked about now.
func (d *Directory) DueForRecheck(at time.Time) []*User {
	if d.SSO().Issuer == "" {
		return nil
	}
	hasWayIn := map[string]bool{}
	for _, v := range d.sessions {
		hasWayIn[v.UserID] = hasWayIn[v.UserID] || v.Open(at)
	}
	for _, v := range d.apiTokens {
		hasWayIn[v.UserID] = hasWayIn[v.UserID] || v.Open(at)
	}
	for _, v := range d.codes {
		hasWayIn[v.UserID] = hasWayIn[v.UserID] || v.Open(at)
	}
	return slices.DeleteFunc(d.confirmedUsers(), func(u *User) bool { return !hasWayIn[u.ID] || !d.isDue(u, at) })
}

func (d *Directory) isDue(u *User, at time.Time) bool {
	id := u.Identity
	return u.RefreshToken != "" && !at.Before(id.ConfirmedAt.Add(d.SSO().RecheckEvery())) && !at.Before(id.ClaimedAt.Add(RecheckClaim))
}

// holderOfToken returns the user if the refresh token is still theirs, or nil.
func (d *Directory) holderOfToken(userID string, token Secret) *User {
	u := d.users[userID]
	if u == nil || u.RefreshToken == "" || HashSecret(string(u.RefreshToken)) != token {
		return nil
	}
	return u
}

func (b ClaimRecheck) Apply(c *Change) (any, error) {
	old := c.holderOfToken(b.UserID, b.Token)
	if old == nil || !c.isDue(old, c.At) {
		return nil, refusal.New(refusal.Conflict, "another node is revalidating user %.40s or just finished", b.UserID)
	}
	u := old.edited()
	u.Identity.ClaimedAt = c.At
	c.putUser(u)
	return nil, nil
}

func (b NoteRecheck) Apply(c *Change) (any, error) {
	old := c.holderOfToken(b.UserID, b.Token)
	switch {
	case old == nil: // signed in again, or deleted
	case len(b.RefreshToken) > maxSealedToken:
		return nil, refusal.Field("", "the refresh token of user %s is too long", old.Name)
	case b.Outcome == RecheckConfirmed && b.NoClaim:
		c.withdrawAccess(old, audit.Phrase{Kind: "no_claim", Args: audit.Args{"claim": c.SSO().GroupsClaim}})
	case b.Outcome == RecheckConfirmed:
		c.regroup(old.confirmed(b.RefreshToken, c.At), b.Groups)
	case b.Outcome == RecheckRefused:
		c.withdrawAccess(old, audit.Phrase{Kind: "provider_refused"})
	default:
		u := old.edited()
		u.RefreshToken = b.RefreshToken
		c.putUser(u)
	}
	return nil, nil
}
