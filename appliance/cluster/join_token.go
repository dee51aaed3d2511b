package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// tokenLife is how long a join token is valid.
const tokenLife = time.Hour

// NewToken creates a token that lets one node join. The cluster stores only its hash, so it cannot
// be shown again.
func (m *Member) NewToken(ctx context.Context, by string) (token string, expires time.Time, err error) {
	ca := Record(m.Node).CACert
	if ca == nil {
		return "", time.Time{}, fmt.Errorf("%w: the cluster state is not loaded yet", consensus.ErrNotReady)
	}
	t, err := trust.NewToken(ca)
	if err != nil {
		return "", time.Time{}, err
	}
	expires = m.Now().Add(tokenLife).UTC()
	if _, err := m.Propose(ctx, fleet.CreateToken{ID: t.ID, SecretHash: t.SecretHash(), ExpiresAt: expires, By: by}); err != nil {
		return "", time.Time{}, err
	}
	return t.Text(), expires, nil
}
