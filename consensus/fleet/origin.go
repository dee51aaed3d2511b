package fleet

import (
	"cmp"
	"context"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Origin is the authenticated caller behind a command.
type Origin struct {
	Name string `json:"name,omitempty"` // of the person or program; empty: nobody, or a machine
	From string `json:"from,omitempty"` // address, or "socket"

	ActorID   string      `json:"actor_id,omitempty"`   // of the user, or LocalName; a token's is its owner's
	ActorRole people.Role `json:"actor_role,omitempty"` // at the time
	ByToken   bool        `json:"by_token,omitempty"`   // the request was made with an API token
	TokenName string      `json:"token_name,omitempty"` // which is the group that it holds machines for

	SiteRun uint64   `json:"-"` // as in Command
	Shown   Revision `json:"-"` // as in Command

	IfVersion string `json:"-"` // as in Command
	Spare     Spare  `json:"-"` // as in Command
}

// AskedBy returns the command with its origin set.
func (c Command) AskedBy(o Origin) Command {
	c.Actor, c.From, c.ActorID, c.ActorRole, c.ByToken = o.Name, o.From, o.ActorID, o.ActorRole, o.ByToken
	c.TokenName, c.SiteRun = o.TokenName, o.SiteRun
	c.Shown, c.IfVersion, c.Spare = o.Shown, o.IfVersion, o.Spare
	return c
}

type originKey struct{}

// WithOrigin sets the origin of commands proposed with the context.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the context's origin, or the zero value.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

// by returns the authenticated caller, or else the name in the command's body.
func (c Command) by(named string) string { return cmp.Or(c.Actor, named) }
