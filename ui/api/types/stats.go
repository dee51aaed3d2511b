package types

import "github.com/lpmos/lpmos/agent/wire"

// Stats are the fleet in numbers.
type Stats struct {
	Machines map[Phase]int       `json:"machines" doc:"Number of machines by phase"`
	Tasks    map[wire.Status]int `json:"tasks" doc:"Number of tasks by status"`
	NeedsYou int                 `json:"needs_you" doc:"Number of machines that need attention: waiting for a user, failed, lost, not responding, stalled, degraded, or with failed user data, a BMC problem or unaccepted hardware faults"`
	Degraded int                 `json:"degraded,omitempty" doc:"Number of machines with a failed disk or another storage fault"`
	Bad      int                 `json:"bad,omitempty" doc:"Number of machines with failing hardware, including accepted faults"`
	Revoked  int                 `json:"revoked,omitempty" doc:"Number of machines with a revoked bootloader that needs attention"`
	Verdicts map[string]int      `json:"verdicts,omitempty" doc:"Number of machines by install readiness. Keys are ready, concern (the install is likely to fail), or the reason installs are blocked, such as protected"`
	Images   int                 `json:"images"`
	Index    uint64              `json:"index" doc:"Index of the latest change in the cluster's replicated log"`
	Node     string              `json:"node" doc:"Node that produced the statistics"`
	Region   string              `json:"region"`

	Problems []ProblemGroup `json:"problems,omitempty" doc:"Everything that needs attention on any node or machine, grouped by kind, most severe first"`
}

// Region is a place with nodes and machines.
type Region struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Nodes    int    `json:"nodes"`
	Machines int    `json:"machines"`
	Tasks    int    `json:"tasks" doc:"Number of open tasks"`
}
