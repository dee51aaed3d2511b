package types

// AllocationCheck is the body of POST /pools/{name}/check.
type AllocationCheck struct {
	AllocationRequest
	Partial bool `json:"partial,omitempty" doc:"Some install settings are not known yet, so check each of the others by itself"`
}

// AllocationChecked is the response to an AllocationCheck that has passed.
type AllocationChecked struct {
	Matching []string `json:"matching" doc:"The IDs of the members that match the filter, now or after a return"`
	Warnings []string `json:"warnings,omitempty"`
}

// AllocationCompletion is the body of POST /machines/{id}/complete-allocation.
type AllocationCompletion struct {
	AllocationID string `json:"allocation_id" maxLength:"64" doc:"If it has ended or was taken over, the response is 412"`
}
