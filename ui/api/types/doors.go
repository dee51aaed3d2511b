package types

import "github.com/lpmos/lpmos/agent/wire"

// Medium is what a machine's medium is made of.
type Medium struct {
	Uplink       *wire.Uplink `json:"uplink,omitempty" doc:"Network settings for the agent. By default, derived from the machine's record, last inventory and preset"`
	Arch         string       `json:"arch,omitempty" enum:"amd64,arm64"`
	ValidSeconds int          `json:"valid_seconds,omitempty" minimum:"0" maximum:"72000" doc:"Lifetime of the ISO's one-time code, in seconds. Defaults to 6 hours"`
	Warnings     []string     `json:"warnings,omitempty" doc:"Why the ISO may not boot on this machine; ignored in requests"`
}

// MediumFileName is what the ISO of a machine is saved as.
func MediumFileName(machine string) string { return "agent-" + machine + ".iso" }

// Survey is the body of POST /takeover/survey.
type Survey struct {
	Machine string `json:"machine,omitempty" maxLength:"253" doc:"Existing machine that the host must match, or the name for a new machine"`
	Answer  []byte `json:"answer" doc:"Response line from lpmos-agent --takeover"`
	Relay   string `json:"relay,omitempty" maxLength:"300" doc:"SSH destination, if the caller will relay agent traffic. Used to find the install when resuming"`
}

// TakeoverAsk is the body of POST /tasks/{id}/takeover.
type TakeoverAsk struct {
	Node string `json:"node,omitempty" maxLength:"100" doc:"Node that responded to the machine"`
}

// Takeover is a step of lpmos install --ssh.
type Takeover struct {
	Request []byte `json:"request,omitempty" doc:"Request line to pass to lpmos-agent --takeover"`
	Waits   string `json:"waits,omitempty" doc:"What the task is waiting for, if no request is available yet"`
	Key     string `json:"key,omitempty" doc:"Secret for connecting to a relayed agent. Replaces any previous secret"`
}

// StartOverSSHText is the text of such a machine's Start.
const StartOverSSHText = "is running and will be rebooted into the agent over SSH with kexec (skips POST)"

// StartOverSSH is what nodes of release 0.4 send instead of StartOverSSHText. Released constants keep their values.
const StartOverSSH = "is running: it will be shut down over SSH, and start the agent without its firmware"
