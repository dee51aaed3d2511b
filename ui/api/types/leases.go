package types

import "time"

// Lease is an address and who has it.
type Lease struct {
	Address   string    `json:"address"`
	State     string    `json:"state" enum:"kept,lent,ended,resting,reserved"`
	MAC       string    `json:"mac,omitempty"`
	MachineID string    `json:"machine_id,omitempty" doc:"If the machine is known"`
	Machine   string    `json:"machine,omitempty" doc:"Its name"`
	Until     time.Time `json:"until,omitzero" doc:"When it expires or expired; absent for permanent addresses"`
	Node      string    `json:"node,omitempty" doc:"The node that leased it, which is the only one that knows; empty for addresses all nodes know"`
	Why       string    `json:"why,omitempty" doc:"Why it is on hold or permanent, or who it is reserved for"`
}

// LeaseList is every address in use as this node knows it.
type LeaseList struct {
	Leases []Lease `json:"leases"`
}
