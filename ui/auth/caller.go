package auth

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Caller is the sender of a request. The zero value is not signed in.
type Caller struct {
	Name string      // in sentences and in the audit
	Role people.Role // "" for nobody
	From string      // address, or "socket"

	UserID    string // the account, or a token's owner
	Session   string // its ID, if a session was used
	Token     string // its ID, if an API token was used
	TokenName string
	Local     bool // holds the node's data directory
	BySSO     bool // has a session, as a user of the identity provider
	Offline   bool // has a session at a disconnected node

	Suspended bool // is not signed in, because the owner of its token has no access now
	// TokenExpires is set if a known token was used. If the caller is not signed in, that token has expired.
	TokenExpires time.Time

	secret people.Secret // hash of the credential
}

// SignedIn reports whether the caller is authenticated.
func (c Caller) SignedIn() bool { return c.Role != "" }

// HasAccount reports whether it is a person who has signed in to an account.
func (c Caller) HasAccount() bool { return c.UserID != "" && c.Token == "" }

// IsRoot reports whether the caller has access to a node's files, or has signed in with a link that they made for that.
func (c Caller) IsRoot() bool {
	return c.Local || (c.Session != "" && c.UserID == "" && c.Role == people.Admin)
}

// personID tells people apart. Everyone with access to a node's files counts as one person.
func (c Caller) personID() string {
	if c.UserID == "" {
		return people.LocalName
	}
	return c.UserID
}

// Origin is what the log is told about the caller.
func (c Caller) Origin() fleet.Origin {
	return fleet.Origin{Name: c.Name, From: c.From, ActorID: c.personID(), ActorRole: c.Role, ByToken: c.Token != "", TokenName: c.TokenName}
}

// atTheNode is the caller on the local socket. Anyone who can open it can also change the node's
// files, so nothing is withheld.
var atTheNode = Caller{Name: people.LocalName, Role: people.Admin, From: "socket", Local: true}

type callerKey struct{}

// CallerOf returns the caller in a context.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

// With sets the caller, whose name then goes into the log with every command.
func With(ctx context.Context, c Caller) context.Context {
	if c.SignedIn() {
		ctx = fleet.WithOrigin(ctx, c.Origin())
	}
	return context.WithValue(ctx, callerKey{}, c)
}

// As treats every request as coming from this caller.
func As(c Caller, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(w, r.WithContext(With(r.Context(), c))) })
}

// AtTheNode wraps the handler of the node's local socket.
func AtTheNode(h http.Handler) http.Handler { return As(atTheNode, h) }

// AddressOf is where a request came from, without the port.
func AddressOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return "socket"
	}
	return host
}
