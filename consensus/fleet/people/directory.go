package people

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Directory is the part of the state that says who may sign in. It has to be made by Clone, also of the zero value.
type Directory struct {
	users     map[string]*User
	sessions  map[string]*Session
	apiTokens map[string]*APIToken
	codes     map[string]*OneUseCode
	sso       *SSO // nil if there has never been a provider
}

// Clone returns an independent directory, which shares the immutable values.
func (d *Directory) Clone() Directory {
	return Directory{users: cloned(d.users), sessions: cloned(d.sessions), apiTokens: cloned(d.apiTokens), codes: cloned(d.codes), sso: d.sso}
}

// Session by id, whether it is valid or not, or nil.
func (d *Directory) Session(id string) *Session { return d.sessions[id] }

// APIToken by id, whether it is valid or not, or nil.
func (d *Directory) APIToken(id string) *APIToken { return d.apiTokens[id] }

// Code by id, whether it is valid or not, or nil.
func (d *Directory) Code(id string) *OneUseCode { return d.codes[id] }

// Change is a directory while one command is applied to it.
type Change struct {
	*Directory
	Journal Journal

	At             time.Time // the only clock that the rules know
	Actor, ActorID string    // the authenticated caller, if any

	KeepsExpired bool // expired API tokens stay for a while; it depends on the log level
	// KeepsClientSecret keeps the SSO client secret when the client changes. It depends on the log level.
	KeepsClientSecret bool
	// AuditsOwnedTokens records the API tokens that change with their owner. It depends on the log level.
	AuditsOwnedTokens bool
	// RecordsOldIssuer has the audit log name the issuer that is replaced. It depends on the log level.
	RecordsOldIssuer bool
}

// Journal learns what a rule does, in the order in which it happens.
type Journal interface {
	// Stored and Dropped get a *User, *Session, *APIToken, *OneUseCode or *SSO.
	Stored(value any)
	Dropped(value any)
	// Record adds to the audit, and Recent returns its newest records, oldest first.
	Record(audit.Record, audit.Fact)
	Recent() []*audit.Record
}

// by returns the authenticated caller, or else the name in the command's body.
func (c *Change) by(named string) string { return cmp.Or(c.Actor, named) }

// cloned returns a copy that can be written to, also of nil.
func cloned[T any](m map[string]*T) map[string]*T {
	own := make(map[string]*T, len(m))
	maps.Copy(own, m)
	return own
}

// inOrder returns the values by their keys, since no rule may depend on the order of a map.
func inOrder[T any](m map[string]*T) []*T {
	out := make([]*T, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		out = append(out, m[k])
	}
	return out
}
