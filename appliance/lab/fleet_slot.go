package lab

import (
	"context"
	"sync"
	"time"
)

// disconnectDelay is how long the rack may take to notice that a client has gone.
const disconnectDelay = time.Second

// fleetSlot lets one simulated fleet at a time run at a site.
type fleetSlot struct {
	running sync.Mutex // held until the fleet's process has exited

	mu         sync.Mutex
	clientGone <-chan struct{} // of the latest fleet
}

// acquire reports whether the client may start a fleet. After Ctrl-C, lpmos lab sim exits before its
// fleet does, so acquire waits for a fleet whose client has gone.
func (s *fleetSlot) acquire(client context.Context) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clientGone != nil {
		select {
		case <-s.clientGone:
		case <-time.After(disconnectDelay):
			return false
		}
	}
	s.running.Lock()
	s.clientGone = client.Done()
	return true
}

func (s *fleetSlot) release() { s.running.Unlock() }
