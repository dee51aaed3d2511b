package types

import "github.com/lpmos/lpmos/agent/wire"

// Medium is what a machine's medium is made of.
type Medium struct {
	Uplink       *wire.Uplink `json:"uplink,omitempty" doc:"The agent's network. If it is absent, it follows from the machine's record, its last report and its preset"`
	Arch         string       `json:"arch,omitempty" enum:"amd64,arm64"`
	ValidSeconds int          `json:"valid_seconds,omitempty" minimum:"0" maximum:"72000" doc:"How long its code lasts; 6 hours if absent"`
	Warnings     []string     `json:"warnings,omitempty" doc:"Why the ISO may not boot on this machine; ignored in requests"`
}

// MediumFileName is what the ISO of a machine is saved as.
func MediumFileName(machine string) string { return "agent-" + machine + ".iso" }

// Survey is the body of POST /takeover/survey.
type Survey struct {
	Machine string `json:"machine,omitempty" maxLength:"253" doc:"The machine that it has to be, or the name for a new one"`
	Answer  []byte `json:"answer" doc:"The line with which lpmos-agent --takeover has answered"`
	Relay   string `json:"relay,omitempty" maxLength:"300" doc:"The SSH destination, if the caller will relay the agent. A second run finds the install by it"`
}

// TakeoverAsk is the body of POST /tasks/{id}/takeover.
type TakeoverAsk struct {
	Node string `json:"node,omitempty" maxLength:"100" doc:"The node that has answered the machine"`
}

// Takeover is a step of lpmos install --ssh.
type Takeover struct {
	Request []byte `json:"request,omitempty" doc:"The line for lpmos-agent --takeover"`
	Waits   string `json:"waits,omitempty" doc:"What the task waits for, if there is no request yet"`
	Key     string `json:"key,omitempty" doc:"The secret for connecting to a relayed agent. It replaces any earlier one"`
}

// StartOverSSH is the text of such a machine's Start.
const StartOverSSH = "is running: it will be shut down over SSH, and start the agent without its firmware"
