package types

import "time"

// BMCAccount is the last request that a machine's agent create an account on its BMC.
type BMCAccount struct {
	Status  string    `json:"status" enum:"waiting,creating,created,failed" doc:"waiting: for the machine to boot into the agent. Once it is created, the login is tried like any other"`
	Expires time.Time `json:"expires,omitzero" doc:"While it is waiting or creating"`
	Problem string    `json:"problem,omitempty" doc:"Why it failed"`
	Hint    string    `json:"hint,omitempty" doc:"What to do next"`
}
