package types

// AllocationCheck is the body of POST /pools/{name}/check.
type AllocationCheck struct {
	AllocationRequest
	Partial bool `json:"partial,omitempty" doc:"Set to true if the install settings are still incomplete. Each setting is then validated on its own"`
}

// AllocationChecked is the response to an AllocationCheck that has passed.
type AllocationChecked struct {
	Matching []string `json:"matching" doc:"IDs of pool machines that match the filter now or will match after they are returned"`
	Warnings []string `json:"warnings,omitempty"`
}

// AllocationCompletion is the body of POST /machines/{id}/complete-allocation.
type AllocationCompletion struct {
	AllocationID string `json:"allocation_id" maxLength:"64" doc:"ID of the allocation to mark as complete. Returns 412 if the allocation ended or another request took it over"`
}
