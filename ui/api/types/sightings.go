package types

import "time"

// Sighting is a boot event.
type Sighting struct {
	At    time.Time `json:"at"`
	MAC   string    `json:"mac"`
	Kind  string    `json:"kind"`
	Text  string    `json:"text"` // a sentence
	Step  string    `json:"step,omitempty" doc:"Network boot step that was observed, such as offer, ack, asked, served, stopped, missing, script, stalled or goes-on"`
	Stage string    `json:"stage,omitempty" doc:"Type of client that sent the request: pxe, http, ipxe or system (an OS)"`
	File  string    `json:"file,omitempty"`
	Stall string    `json:"stall,omitempty" doc:"If this event marks a boot stalling or resuming, the reason code of the stall, such as loader-silent"`
	Hint  string    `json:"hint,omitempty" doc:"Suggested fix"`
	Node  string    `json:"node,omitempty" doc:"Node that observed the event, if not this node"`

	BootsProfile bool `json:"-"` // the event is the script of a boot profile
}

// Stall is why a machine makes no progress, as far as the network shows.
type Stall struct {
	ID    string    `json:"id" doc:"Reason code for the stalled boot, such as loader-silent. See docs/troubleshooting.md#why-a-machine-does-not-boot for the full list"`
	Text  string    `json:"text" doc:"Why the boot stalled"`
	Hint  string    `json:"hint" doc:"Suggested fix"`
	Since time.Time `json:"since" doc:"When the machine last made progress"`
	At    time.Time `json:"at" doc:"When the stall was detected"`
	Node  string    `json:"node,omitempty" doc:"Node that detected the stall, if not this node"`
}

// SeenClient is a client seen on the network, known or not.
type SeenClient struct {
	MAC       string    `json:"mac"`
	Address   string    `json:"address,omitempty"`
	MachineID string    `json:"machine_id,omitempty" doc:"Machine ID, if the machine has been discovered"`
	Name      string    `json:"name,omitempty"`
	At        time.Time `json:"at"`
	Text      string    `json:"text" doc:"Most recent event for the client"`
	Stall     *Stall    `json:"stall,omitempty"`
	Node      string    `json:"node,omitempty" doc:"Node that observed the client, if not this node"`
}
