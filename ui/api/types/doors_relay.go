package types

import "github.com/lpmos/lpmos/agent/wire"

// StartOverRelay takes the place of StartOverSSHText for a relayed machine.
const StartOverRelay = "is running and will be shut down over SSH; keep the install command running to relay agent traffic"

// Relay is a relayed install that has not finished.
type Relay struct {
	MachineID   string      `json:"machine_id"`
	Name        string      `json:"name"`
	Destination string      `json:"destination" doc:"SSH destination submitted in POST /takeover/survey"`
	TaskID      string      `json:"task_id,omitempty" doc:"ID of the machine's latest task. Omitted if the task was deleted"`
	BatchID     string      `json:"batch_id,omitempty"`
	Status      wire.Status `json:"status,omitempty" doc:"Status of the latest task"`
	Key         string      `json:"key,omitempty" doc:"Secret for connecting to the agent. Omitted if no agent was started"`
	Written     bool        `json:"written,omitempty" doc:"Whether writing started, in which case the old OS may already be erased"`
	TimedOut    bool        `json:"timed_out,omitempty" doc:"Whether an earlier attempt at this install timed out waiting for the new OS to boot"`
}

// Relays is the answer of GET /takeover/relays.
type Relays struct {
	Relays []Relay `json:"relays" doc:"Unfinished installs whose traffic is relayed through an SSH client, newest first"`
}

// The results of waiting for the OS of a relayed install.
const (
	FirstBootUp      = "up"
	FirstBootTimeout = "timeout"
	FirstBootSkipped = "skipped"
)

// FirstBootReport is the body of POST /tasks/{id}/relayed-boot.
type FirstBootReport struct {
	Result           string   `json:"result" enum:"up,timeout,skipped" doc:"Result of waiting for SSH on the new OS: up if it responded, timeout if it did not, or skipped if the OS has no SSH port"`
	HostKeys         []string `json:"host_keys,omitempty" maxItems:"8" doc:"SSH host keys of the new OS, each as a key type and base64 data. Ignored unless the result field is up"`
	HostKeysVerified bool     `json:"host_keys_verified,omitempty" doc:"Whether the SSH host keys were verified. Send false if they were only scanned from the SSH port"`
}
