package types

import "github.com/lpmos/lpmos/consensus/fleet"

// Expectation is an expectation with how the fleet meets it. A request may carry the counts of an earlier answer.
type Expectation struct {
	fleet.Expectation
	Machines int      `json:"machines" required:"false" readOnly:"true" doc:"How many that have reported it is about"`
	UnmetBy  []string `json:"unmet_by,omitempty" readOnly:"true" doc:"The names of those that do not meet it"`
}

// ExpectationList is the answer to GET /expectations.
type ExpectationList struct {
	Expectations []Expectation `json:"expectations"`
}

// HardwareAcceptance is the body of POST /machines/{id}/accept.
type HardwareAcceptance struct {
	Unmet  []string `json:"unmet" doc:"The unmet of the machine's checkup, as it was shown"`
	Faults []string `json:"faults,omitempty" doc:"The faults of its checkup, as they were shown. Without them, no further fault is accepted"`
}
