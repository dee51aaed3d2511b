package appliance

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/ui/api"
)

// memberAdapter is who is of the cluster, as the API sees it: the consensus node,
// with tokens that trust makes and backups as they are kept.
type memberAdapter struct {
	node   *consensus.Node
	token  func(ctx context.Context, by string) (api.JoinToken, error)
	backup func(ctx context.Context, w io.Writer) error
}

var _ api.Membership = memberAdapter{}

// tokenLife is how long a join token can be used.
const tokenLife = time.Hour

func membersOf(m *member) memberAdapter {
	return memberAdapter{node: m.Node,
		token: func(ctx context.Context, by string) (api.JoinToken, error) {
			token, expires, err := NewToken(ctx, m.Node, by, tokenLife)
			return api.JoinToken{Token: token, ExpiresAt: expires, Address: m.network.Address()}, err
		},
		backup: func(ctx context.Context, w io.Writer) error {
			_, err := m.Node.Backup(ctx, w)
			return err
		}}
}

// contactAdapter tells nodes which machines' agents the others have heard. It is
// made before there is anybody to hear them.
type contactAdapter struct {
	agents atomic.Pointer[agents.Server]
}

func (c *contactAdapter) since(t time.Time) map[string]time.Time {
	if s := c.agents.Load(); s != nil {
		return s.Contacts(t)
	}
	return nil
}

func (c *contactAdapter) elsewhere(machineID string, at time.Time) {
	if s := c.agents.Load(); s != nil {
		s.Touched(machineID, at)
	}
}

func (m memberAdapter) Status() consensus.Status { return m.node.Status() }

func (m memberAdapter) NewToken(ctx context.Context, by string) (api.JoinToken, error) {
	return m.token(ctx, by)
}

func (m memberAdapter) Promote(ctx context.Context, id, by string) error {
	return m.node.Promote(ctx, id, by)
}

func (m memberAdapter) Demote(ctx context.Context, id, by string) error {
	return m.node.Demote(ctx, id, by)
}

func (m memberAdapter) Remove(ctx context.Context, id, by string) error {
	return m.node.Remove(ctx, id, by)
}

func (m memberAdapter) Transfer(ctx context.Context, to, by string) error {
	return m.node.TransferLeadership(ctx, to, by)
}

func (m memberAdapter) Backup(ctx context.Context, w io.Writer) error { return m.backup(ctx, w) }
