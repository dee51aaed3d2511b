package types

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
