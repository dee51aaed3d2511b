package types

import "time"

// Sighting is a boot event.
type Sighting struct {
	At    time.Time `json:"at"`
	MAC   string    `json:"mac"`
	Kind  string    `json:"kind"`
	Text  string    `json:"text"` // a sentence
	Step  string    `json:"step,omitempty" doc:"The boot step: offer, ack, asked, served, stopped, missing, script, stalled, goes-on and others"`
	Stage string    `json:"stage,omitempty" doc:"The kind of client: pxe, http, ipxe or system"`
	File  string    `json:"file,omitempty"`
	Stall string    `json:"stall,omitempty" doc:"Id of the stall that begins or ends"`
	Hint  string    `json:"hint,omitempty" doc:"What to do about it"`
	Node  string    `json:"node,omitempty" doc:"The node that saw it, if not this one"`
}

// Stall is why a machine makes no progress, as far as the network shows.
type Stall struct {
	ID    string    `json:"id" doc:"Such as loader-silent; docs/troubleshooting.md#why-a-machine-does-not-boot lists them all"`
	Text  string    `json:"text" doc:"The reason in a sentence"`
	Hint  string    `json:"hint" doc:"What to do"`
	Since time.Time `json:"since" doc:"When the machine last made progress"`
	At    time.Time `json:"at" doc:"When the stall was detected"`
	Node  string    `json:"node,omitempty" doc:"The node that detected it, if not this one"`
}

// SeenClient is a client seen on the network, known or not.
type SeenClient struct {
	MAC       string    `json:"mac"`
	Address   string    `json:"address,omitempty"`
	MachineID string    `json:"machine_id,omitempty" doc:"If its agent has reported"`
	Name      string    `json:"name,omitempty"`
	At        time.Time `json:"at"`
	Text      string    `json:"text" doc:"Its last event"`
	Stall     *Stall    `json:"stall,omitempty"`
	Node      string    `json:"node,omitempty" doc:"The node that saw it, if not this one"`
}
