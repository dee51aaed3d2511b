package api

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// The sources of a console.
const (
	ConsoleSerial = "serial" // the BMC's serial over LAN
	ConsoleAgent  = "agent"  // what the agent has printed; it takes no keys
)

// The states of a console.
const (
	ConsoleWaiting = "waiting"
	ConsoleLive    = "live"
	ConsoleFailed  = "failed"
)

// MaxConsoleKeys is how many bytes a viewer may type in one message.
const MaxConsoleKeys = 4 << 10

// ConsoleStatus says where output comes from, or why there is none.
type ConsoleStatus struct {
	Source string `json:"source,omitempty"`
	State  string `json:"state,omitempty"`
	Text   string `json:"text,omitempty"` // whole sentences
}

// ConsoleFrame is a message on a console's socket. It has a status, or an Error.
type ConsoleFrame struct {
	ConsoleStatus
	// Output continues that of the previous frame. Its escape sequences are whole, and only draw.
	Output string `json:"output,omitempty"`
	// Error says why the console was not opened, or keys were not delivered.
	Error string `json:"error,omitempty"`
}

// ConsoleRequest chooses a console.
type ConsoleRequest struct {
	MachineID string
	Agent     bool // the agent's log, even if the machine has a BMC
	Dump      bool // one frame with the record; the BMC is not contacted
}

// Consoles reaches the consoles of machines, whichever node holds them.
type Consoles interface {
	// Watch sends the record and then what follows, until ctx ends or send fails.
	Watch(ctx context.Context, req ConsoleRequest, send func(ConsoleFrame) error) error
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
