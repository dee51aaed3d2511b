package types

import "time"

// Lease is an address and who has it.
type Lease struct {
	Address   string    `json:"address"`
	State     string    `json:"state" enum:"kept,lent,ended,resting,reserved"`
	MAC       string    `json:"mac,omitempty"`
	MachineID string    `json:"machine_id,omitempty" doc:"Machine ID, if the client is a known machine"`
	Machine   string    `json:"machine,omitempty" doc:"Machine name"`
	Until     time.Time `json:"until,omitzero" doc:"Lease expiry time. Omitted for static IP addresses"`
	Node      string    `json:"node,omitempty" doc:"Node that issued and stores the lease. Empty for addresses stored cluster-wide"`
	Why       string    `json:"why,omitempty" doc:"Why the address is on hold or static, or who it is reserved for"`
}

// LeaseList is every address in use as this node knows it.
type LeaseList struct {
	Leases []Lease `json:"leases"`
}
