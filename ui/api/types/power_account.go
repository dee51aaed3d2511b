package types

import "time"

// BMCAccount is the last request that a machine's agent create an account on its BMC.
type BMCAccount struct {
	Status  string    `json:"status" enum:"waiting,creating,created,failed" doc:"Account creation status. waiting means that the machine has not booted the agent yet. The credentials are tested after creation"`
	Expires time.Time `json:"expires,omitzero" doc:"When the request expires. Present while the status is waiting or creating"`
	Problem string    `json:"problem,omitempty" doc:"Why account creation failed"`
	Cause   string    `json:"cause,omitempty" doc:"Error code of the failure. More may be added"`
	Hint    string    `json:"hint,omitempty" doc:"Suggested next step"`
}
