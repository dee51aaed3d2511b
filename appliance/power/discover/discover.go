// Package discover finds the BMCs on a network and matches them to machines. An admin starts each of its three steps:
// scanning without credentials, logging in once to each approved host, and saving the results. Until it is saved, a
// discovery exists only in this node's memory.
package discover

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	maxOpen = 16
	// life is how long a discovery is kept after it was last looked at. Addresses go stale.
	life = 30 * time.Minute
)

// Service runs a node's discoveries. It implements api.Discoverer.
type Service struct {
	Power  *power.Controller
	Region string        // of new machines, unless another node finds them
	NewID  func() string // for them

	passwordDelay time.Duration // replaces the constant in tests

	mu      sync.Mutex // guards open, and all that is in it
	open    map[string]*discovery
	stopped bool
	working sync.WaitGroup
}

type discovery struct {
	types.BMCDiscovery
	network netip.Prefix
	from    *relay.Node // that scans and logs in
	chosen  bool        // the admin has named its region
	hosts   []host
	hasList bool            // the hosts have been matched to a delivery list
	adopt   fleet.AdoptBMCs // what BMCs shows
	busy    bool            // a step is being written to the log

	hasChangedBMCs bool // a login was asked to set passwords or enable IPMI

	ctx    context.Context
	cancel context.CancelFunc
	expiry *time.Timer
}

// Run ends all discoveries when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	<-ctx.Done()
	s.mu.Lock()
	s.stopped = true
	for _, d := range s.open {
		s.forget(d)
	}
	s.mu.Unlock()
	s.working.Wait()
	return nil
}

// add makes a discovery. The caller holds s.mu, as for find, forget and take.
func (s *Service) add(network netip.Prefix) (*discovery, error) {
	if s.stopped {
		return nil, types.NewProblem(http.StatusServiceUnavailable, "this node is shutting down")
	}
	if len(s.open) >= maxOpen {
		return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("%d BMC discoveries are already in progress on this node; finish one, or wait %.0f minutes", maxOpen, life.Minutes()))
	}
	d := &discovery{network: network}
	d.BMCDiscovery = types.BMCDiscovery{ID: rand.Text(), Network: network.String(), State: shared.DiscoveryScanning, Rate: power.ProbesPerSecond}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.expiry = time.AfterFunc(life, func() { _ = s.End(d.ID) })
	if s.open == nil {
		s.open = map[string]*discovery{}
	}
	s.open[d.ID] = d
	return d, nil
}

func (s *Service) find(id string) (*discovery, error) {
	d := s.open[id]
	if d == nil {
		return nil, types.NewProblem(http.StatusNotFound, "BMC discovery not found: it ended or is running on another node; start a new discovery")
	}
	d.expiry.Reset(life)
	return d, nil
}

func (s *Service) forget(d *discovery) {
	d.cancel()
	d.expiry.Stop()
	delete(s.open, d.ID)
}

// take returns a discovery that is ready for the step after this state.
func (s *Service) take(id, state string) (*discovery, error) {
	d, err := s.find(id)
	if err != nil {
		return nil, err
	}
	if d.State != state || d.busy {
		return nil, types.NewProblem(http.StatusConflict, "this discovery step is not available now; steps run once each, in order")
	}
	return d, nil
}

// propose lets go of s.mu while the command is written.
func (s *Service) propose(ctx context.Context, d *discovery, body fleet.Body) error {
	d.busy = true
	s.mu.Unlock()
	_, err := s.Power.Cluster.Propose(ctx, body)
	s.mu.Lock()
	d.busy = false
	return err
}

func (d *discovery) view() types.BMCDiscovery {
	v := d.BMCDiscovery
	v.Hosts, v.BMCs = []types.DiscoveredHost{}, append([]types.DiscoveredBMC{}, d.BMCs...)
	for _, h := range slices.SortedFunc(slices.Values(d.hosts), byAddress) {
		v.Hosts = append(v.Hosts, h.DiscoveredHost)
	}
	return v
}

// Get returns a discovery as it is now.
func (s *Service) Get(id string) (types.BMCDiscovery, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.find(id)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	return d.view(), nil
}

// End stops a discovery and forgets it.
func (s *Service) End(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.find(id)
	if err == nil {
		s.forget(d)
	}
	return err
}

// Confirm stores the table.
func (s *Service) Confirm(ctx context.Context, id string, changes int) (types.BMCDiscovery, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.take(id, shared.DiscoveryRead)
	if err != nil {
		return types.BMCDiscovery{}, err
	}
	if changes != d.Changes {
		return types.BMCDiscovery{}, types.NewProblem(http.StatusPreconditionFailed, fmt.Sprintf("nothing was changed: the discovery proposes %d changes, but you confirmed %d", d.Changes, changes))
	}
	if d.Changes > 0 {
		if err := s.propose(ctx, d, d.adopt); err != nil {
			return types.BMCDiscovery{}, err
		}
	}
	d.State = shared.DiscoveryStored
	return d.view(), nil
}

func invalid(field, format string, args ...any) error {
	return &fleet.Error{Code: fleet.Invalid, Field: field, Message: fmt.Sprintf(format, args...)}
}
