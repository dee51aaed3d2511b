package types

import "github.com/lpmos/lpmos/consensus/fleet"

// Expectation is an expectation with how the fleet meets it. A request may carry the counts of an earlier answer.
type Expectation struct {
	fleet.Expectation
	Machines int      `json:"machines" required:"false" readOnly:"true" doc:"Number of discovered machines that the expectation applies to"`
	UnmetBy  []string `json:"unmet_by,omitempty" readOnly:"true" doc:"Names of the machines that do not meet the expectation"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change"`
}

// ExpectationList is the answer to GET /expectations.
type ExpectationList struct {
	Expectations []Expectation `json:"expectations"`
}

// HardwareAcceptance is the body of POST /machines/{id}/accept.
type HardwareAcceptance struct {
	Unmet  []string `json:"unmet" doc:"Unmet hardware expectations to accept. Copy them exactly from the machine's checkup.unmet field"`
	Faults []string `json:"faults,omitempty" doc:"Hardware faults to accept. Copy them exactly from the machine's checkup.faults field. If omitted, no additional faults are accepted"`
}
