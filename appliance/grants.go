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
	"github.com/lpmos/lpmos/ui/certificate"
)

// grantor signs permissions to erase with the cluster's grant key, which the log stores encrypted. Any
// node can sign.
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
		return wire.SignedGrant{}, fmt.Errorf("cannot encode the install grant: %w", err)
	}
	return key.Sign(payload), nil
}

// signer returns the key for the certificates of erases.
func (g *grantor) signer() (certificate.Signer, error) {
	key, err := g.key()
	if err != nil {
		return nil, err
	}
	return key, nil
}

func (g *grantor) key() (*trust.GrantKey, error) {
	record := cluster.Record(g.cluster)
	if len(record.GrantCert) == 0 {
		return nil, errors.New("the cluster has no key for signing install grants yet; the key is created as soon as the cluster has quorum")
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

// make creates the cluster's grant key if there is none. If several nodes do so, the first wins.
func (g *grantor) make(ctx context.Context) error {
	record := cluster.Record(g.cluster)
	if record.ID == "" || len(record.GrantCert) > 0 {
		return nil
	}
	ca, err := trust.OpenCA(record.ID, record.CACert, record.Sealed, g.secret)
	if err != nil {
		return err
	}
	key, err := ca.NewGrantKey(g.cluster.Now())
	if err != nil {
		return err
	}
	_, err = g.cluster.Propose(ctx, fleet.PutGrantKey{ClusterID: record.ID, Cert: key.Certificate(), Sealed: key.Seal(g.secret)})
	return err
}

// run makes sure that there is a key, and expires approvals and boot requests, whose machines may
// never ask again.
func (g *grantor) run(ctx context.Context) error {
	for logged := false; ; {
		err := g.make(ctx)
		if err != nil && ctx.Err() == nil && !logged {
			g.log.Warn("installs cannot start until the cluster creates its grant signing key", "err", err)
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

// lapseCheck is how often expiry is checked. Every node checks, since it cannot rely on the others;
// repeats change nothing.
const lapseCheck = 15 * time.Second

func (g *grantor) lapse(ctx context.Context) {
	now := g.cluster.Now()
	var expired []fleet.Body
	g.cluster.View(func(s *fleet.State) {
		for _, b := range s.LapsedBoots(now) {
			expired = append(expired, b)
		}
		for _, id := range s.LapsedTasks(now) {
			expired = append(expired, fleet.LapseApproval{TaskID: id})
		}
		expired = append(expired, s.LapsedBMCAccounts(now)...)
		expired = append(expired, s.OverdueBatches(now)...)
		expired = append(expired, s.LostCables(now)...)
	})
	for _, body := range expired {
		if _, err := g.cluster.Propose(ctx, body); err != nil {
			g.log.Debug("failed to record an expired approval or boot request; will retry", "which", body, "err", err)
			return
		}
	}
}
