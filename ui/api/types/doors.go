package types

import "github.com/lpmos/lpmos/agent/wire"

// Medium holds the settings that a machine's boot ISO is built with.
type Medium struct {
	Uplink       *wire.Uplink `json:"uplink,omitempty" doc:"Network settings for the agent. By default, derived from the machine's record, last inventory and preset"`
	Arch         string       `json:"arch,omitempty" enum:"amd64,arm64"`
	ValidSeconds int          `json:"valid_seconds,omitempty" minimum:"0" maximum:"72000" doc:"How long the single-use boot ISO stays valid, in seconds. Defaults to 6 hours"`
	Warnings     []string     `json:"warnings,omitempty" doc:"Why the ISO may not boot on this machine; ignored in requests"`
}

// MediumFileName is what the ISO of a machine is saved as.
func MediumFileName(machine string) string { return "agent-" + machine + ".iso" }

// Survey is the body of POST /takeover/survey.
type Survey struct {
	Machine string `json:"machine,omitempty" maxLength:"253" doc:"Existing machine that the host must match, or the name for a new machine"`
	Answer  []byte `json:"answer" doc:"Line of output from running lpmos-agent --takeover on the host, which contains the host's inventory"`
	Relay   string `json:"relay,omitempty" maxLength:"300" doc:"SSH destination of the host, if your client will relay traffic between the agent and the node. Used to find an interrupted install and resume it"`
}

// TakeoverAsk is the body of POST /tasks/{id}/takeover.
type TakeoverAsk struct {
	Node string `json:"node,omitempty" maxLength:"100" doc:"Node that the host was able to reach when its inventory was collected. The agent will connect to this node"`
}

// Takeover is a step of lpmos install --ssh.
type Takeover struct {
	Request []byte `json:"request,omitempty" doc:"Line of input to pass to lpmos-agent --takeover on the host"`
	Waits   string `json:"waits,omitempty" doc:"What the task is waiting for. Returned while the request field is still empty"`
	Key     string `json:"key,omitempty" doc:"Secret that your client uses to connect to the agent when relaying its traffic over SSH. Replaces any previous secret"`
}

// StartOverSSHText is the text of such a machine's Start.
const StartOverSSHText = "is running and will be rebooted into the agent over SSH with kexec (skips POST)"
