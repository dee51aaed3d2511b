// Package grant verifies the permission to erase on the machine. A grant is signed with a key that
// the cluster's pinned certificate authority has certified for only this purpose. So only the
// cluster can have a disk erased, whoever delivers the grant: neither a node's certificate nor a
// replay of an old grant will do.
package grant

import (
	"cmp"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// ahead is how far the signing node's clock may be ahead of the time that the machine got at boot.
	ahead = 15 * time.Minute
	// maxLife is more than any node gives.
	maxLife = time.Hour
)

// ErrEnded means that a grant has expired. The node issues a new one as long as the approval is
// valid.
var ErrEnded = errors.New("the approval grant expired")

// Checker opens the grants for one machine.
type Checker struct {
	verify *pin.Verifier

	mu    sync.Mutex
	epoch uint64 // the newest seen in a valid grant
}

// NewChecker returns a checker that trusts the verifier's certificate authority.
func NewChecker(v *pin.Verifier) *Checker { return &Checker{verify: v} }

// Open returns the grant if it is valid for this machine now. Call allowed before the first write:
// the grant may expire while waiting for an image. It uses the monotonic clock.
func (c *Checker) Open(signed *wire.SignedGrant, machineID string) (g wire.Grant, allowed func() error, err error) {
	received := c.verify.Now()
	if signed == nil {
		return g, nil, errors.New("the approval grant is not signed")
	}
	if err := c.checkSignature(*signed); err != nil {
		return g, nil, err
	}
	if err := json.Unmarshal(signed.Payload, &g); err != nil {
		return g, nil, fmt.Errorf("cannot parse the approval grant: %w", err)
	}
	if err := c.check(g, machineID, received); err != nil {
		return g, nil, err
	}
	ends := validFrom(g).Add(time.Duration(g.Lifetime) * time.Second).Sub(received)
	return g, func() error {
		if gone := c.verify.Now().Sub(received); gone < 0 || gone >= ends {
			return fmt.Errorf("%w %s after it was received", ErrEnded, gone.Round(time.Second))
		}
		return nil
	}, nil
}

// validFrom is by the agent's own clock, unless the node is of the previous release.
func validFrom(g wire.Grant) time.Time { return time.Unix(cmp.Or(g.AgentTime, g.Issued), 0) }

func (c *Checker) checkSignature(s wire.SignedGrant) error {
	leaf, err := x509.ParseCertificate(s.Certificate)
	if err != nil {
		return fmt.Errorf("cannot parse the signing certificate of the approval grant: %w", err)
	}
	ca, err := x509.ParseCertificate(s.CA)
	if err != nil {
		return fmt.Errorf("cannot parse the CA certificate of the approval grant: %w", err)
	}
	if err := c.verify.VerifyChain([]*x509.Certificate{leaf, ca}, pin.Grant); err != nil {
		return fmt.Errorf("the approval grant was not signed by this cluster: %w", err)
	}
	key, ok := leaf.PublicKey.(ed25519.PublicKey)
	if !ok || !ed25519.Verify(key, wire.GrantMessage(s.Payload), s.Signature) {
		return errors.New("invalid signature: the approval grant was modified in transit")
	}
	return nil
}

// check compares an authentic grant with this machine and the current time.
func (c *Checker) check(g wire.Grant, machineID string, now time.Time) error {
	issued, life := validFrom(g), time.Duration(g.Lifetime)*time.Second
	switch {
	case g.Cluster != c.verify.Pin().Cluster():
		return fmt.Errorf("the approval grant is for cluster %.40q, but this machine was booted by cluster %s", g.Cluster, c.verify.Pin().Cluster())
	case machineID == "" || g.MachineID != machineID || g.Plan.MachineID != machineID:
		return fmt.Errorf("the approval grant is for machine %.40q, but this machine is %.40q", g.MachineID, machineID)
	case g.InventoryHash == "" || g.InventoryHash != g.Plan.InventoryHash:
		return errors.New("the approval grant and its plan refer to different hardware")
	case g.TaskID == "" || g.Generation == 0 || g.PlanHash != g.Plan.Hash():
		return errors.New("the approval grant does not match its plan")
	case life <= 0 || life > maxLife:
		return fmt.Errorf("the approval grant has an invalid lifetime of %s", life)
	case issued.After(now.Add(ahead)):
		return fmt.Errorf("the approval grant is dated in the future (%s): the node clocks are out of sync", issued.UTC().Format(time.DateTime))
	case !now.Before(issued.Add(life)):
		return fmt.Errorf("the approval grant issued at %s has expired", issued.UTC().Format(time.DateTime))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.Epoch < c.epoch {
		return fmt.Errorf("the approval grant is from epoch %d, but the cluster is now in epoch %d", g.Epoch, c.epoch)
	}
	c.epoch = g.Epoch
	return nil
}
