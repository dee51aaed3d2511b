package sim

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// supply switches a machine on and off. It implements bmcsim.Host.
type supply struct {
	fleet context.Context
	run   func(ctx context.Context, netboot bool) // the machine, until its power is cut
	card  *card

	isHung func() bool // may be nil

	postTime atomic.Int64 // the time.Duration from the next power-on to the boot

	mu      sync.Mutex
	cut     context.CancelFunc // nil while the machine is off
	running sync.WaitGroup
}

func (s *supply) IsOn() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cut != nil
}

func (s *supply) PowerOn(netboot bool) error {
	return s.start(func(ctx context.Context) { s.run(ctx, netboot) })
}

func (s *supply) start(run func(context.Context)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cut != nil || s.fleet.Err() != nil {
		return s.fleet.Err()
	}
	ctx, cut := context.WithCancel(s.fleet)
	s.cut = cut
	s.running.Go(func() {
		if plain.Sleep(ctx, time.Duration(s.postTime.Load())) == nil {
			run(ctx)
		}
	})
	return nil
}

// PowerOff returns when the machine has stopped.
func (s *supply) PowerOff() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cut != nil {
		s.cut()
		s.running.Wait()
		s.cut = nil
		if s.fleet.Err() == nil { // otherwise, the shared NIC is about to be removed with all its addresses
			s.card.dropAddress()
		}
	}
	return nil
}

// PressButton shuts the machine down, which takes no time. A hung OS ignores the button.
func (s *supply) PressButton() error {
	if s.isHung != nil && s.isHung() {
		return nil
	}
	return s.PowerOff()
}

func (s *supply) Serial() (io.ReadWriteCloser, error) {
	return nil, errors.New("a simulated machine has no serial port")
}
