package api

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Consoles reaches the consoles of machines, whichever node holds them.
type Consoles interface {
	// Watch sends the record and then what follows, until ctx ends or send fails.
	Watch(ctx context.Context, req types.ConsoleRequest, send func(types.ConsoleFrame) error) error
	// Type sends keys to a serial console that is being watched.
	Type(ctx context.Context, machineID string, keys []byte) error
}

// MachineID returns the ID of the machine with this ID, MAC, name or serial.
func (s *Server) MachineID(key string) (id string, err error) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		var m *fleet.Machine
		if m, err = findMachine(st, key); err == nil {
			id = m.ID
		}
	})
	return id, err
}
