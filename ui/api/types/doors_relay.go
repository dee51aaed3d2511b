package types

import "github.com/lpmos/lpmos/agent/wire"

// StartOverRelay takes the place of StartOverSSH for a relayed machine.
const StartOverRelay = "is running: it will be shut down over SSH, and the install command has to keep running to relay its agent"

// Relay is a relayed install that has not finished.
type Relay struct {
	MachineID   string      `json:"machine_id"`
	Name        string      `json:"name"`
	Destination string      `json:"destination" doc:"As the survey gave it"`
	TaskID      string      `json:"task_id,omitempty" doc:"The machine's latest task; absent if that was deleted"`
	BatchID     string      `json:"batch_id,omitempty"`
	Status      wire.Status `json:"status,omitempty" doc:"Of that task"`
	Key         string      `json:"key,omitempty" doc:"The secret for connecting to the agent; absent if none was started"`
	Written     bool        `json:"written,omitempty" doc:"Writing has begun, so the old OS may be gone"`
	TimedOut    bool        `json:"timed_out,omitempty" doc:"An earlier wait for the new OS has timed out"`
}

// Relays is the answer of GET /takeover/relays.
type Relays struct {
	Relays []Relay `json:"relays" doc:"Newest first"`
}

// The results of waiting for the OS of a relayed install.
const (
	FirstBootUp      = "up"
	FirstBootTimeout = "timeout"
	FirstBootSkipped = "skipped"
)

// FirstBootReport is the body of POST /tasks/{id}/relayed-boot.
type FirstBootReport struct {
	Result           string   `json:"result" enum:"up,timeout,skipped" doc:"Whether the SSH port has answered; skipped if there is none"`
	HostKeys         []string `json:"host_keys,omitempty" maxItems:"8" doc:"With up: each as its type and its base64"`
	HostKeysVerified bool     `json:"host_keys_verified,omitempty" doc:"False if the keys were only read from the SSH port"`
}
