package appliance

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// grantor signs the permission to erase with the cluster's key for that, which lies
// sealed in the log. Any node can; the first of a cluster makes the key.
type grantor struct {
	cluster *consensus.Node
	secret  trust.Secret
	log     *slog.Logger

	mu   sync.Mutex
	open *trust.GrantKey // nil until it is asked for
}

// sign signs a grant.
func (g *grantor) sign(grant wire.Grant) (wire.SignedGrant, error) {
	key, err := g.key()
	if err != nil {
		return wire.SignedGrant{}, err
	}
	payload, err := json.Marshal(grant)
	if err != nil {
		return wire.SignedGrant{}, fmt.Errorf("write the grant: %w", err)
	}
	return key.Sign(payload), nil
}

func (g *grantor) key() (*trust.GrantKey, error) {
	record := cluster.Record(g.cluster)
	if len(record.GrantCert) == 0 {
		return nil, errors.New("the cluster has no key for grants yet: one is made as soon as a majority of the nodes can be reached")
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open != nil && bytes.Equal(g.open.Certificate(), record.GrantCert) {
		return g.open, nil
	}
	key, err := trust.OpenGrantKey(record.ID, record.CACert, record.GrantCert, record.GrantSealed, g.secret)
	if err != nil {
		return nil, err
	}
	g.open = key
	return key, nil
}

// make gives a cluster its key for grants, if it has none: a new one, or one from
// before there were such keys. Where several nodes make one the first is kept.
func (g *grantor) make(ctx context.Context) error {
	record := cluster.Record(g.cluster)
	if record.ID == "" || len(record.GrantCert) > 0 {
		return nil
	}
	ca, err := trust.OpenCA(record.ID, record.CACert, record.Sealed, g.secret)
	if err != nil {
		return err
	}
	key, err := ca.NewGrantKey(time.Now())
	if err != nil {
		return err
	}
	_, err = g.cluster.Propose(ctx, fleet.PutGrantKey{ClusterID: record.ID, Cert: key.Certificate(), Sealed: key.Seal(g.secret)})
	return err
}

// run sees to it that there is a key, and sends approvals that have ended back to
// people: the machines they were for may never ask again.
func (g *grantor) run(ctx context.Context) error {
	for logged := false; ; {
		err := g.make(ctx)
		if err != nil && ctx.Err() == nil && !logged {
			g.log.Warn("the cluster has no key for grants yet; until it has, nothing new is erased", "err", err)
			logged = true
		}
		g.lapse(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(lapseCheck):
		}
	}
}

// lapseCheck is how often approvals are looked at. Every node does, since none
// knows whether another is at work; who comes second finds nothing to do.
const lapseCheck = 15 * time.Second

func (g *grantor) lapse(ctx context.Context) {
	var expired []fleet.Body
	g.cluster.View(func(s *fleet.State) {
		for _, b := range s.LapsedBoots(time.Now()) {
			expired = append(expired, b)
		}
		for _, id := range s.LapsedTasks(time.Now()) {
			expired = append(expired, fleet.LapseApproval{TaskID: id})
		}
	})
	for _, body := range expired {
		if _, err := g.cluster.Propose(ctx, body); err != nil {
			g.log.Debug("could not record an expired approval or boot request; will retry", "which", body, "err", err)
			return
		}
	}
}
