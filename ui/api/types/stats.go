package types

import "github.com/lpmos/lpmos/agent/wire"

// Stats are the fleet in numbers.
type Stats struct {
	Machines map[Phase]int       `json:"machines" doc:"Count by phase"`
	Tasks    map[wire.Status]int `json:"tasks" doc:"Count by status"`
	NeedsYou int                 `json:"needs_you" doc:"Machines that wait for a person, failed, are lost, stalled or degraded, or are bad and not accepted"`
	Degraded int                 `json:"degraded,omitempty" doc:"Machines that have lost a disk, or whose storage has a fault"`
	Bad      int                 `json:"bad,omitempty" doc:"Machines whose health is bad, accepted or not"`
	Revoked  int                 `json:"revoked,omitempty" doc:"Machines that need attention because a bootloader is revoked"`
	Verdicts map[string]int      `json:"verdicts,omitempty" doc:"Count by whether they can be installed: ready, concern, or the first obstacle"`
	Images   int                 `json:"images"`
	Index    uint64              `json:"index" doc:"Log index of the last change"`
	Node     string              `json:"node" doc:"The node that counted"`
	Region   string              `json:"region"`

	Problems []ProblemGroup `json:"problems,omitempty" doc:"What needs attention, by kind, worst first. Problems of the nodes are in GET /cluster"`
}

// Region is a place with nodes and machines.
type Region struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Nodes    int    `json:"nodes"`
	Machines int    `json:"machines"`
	Tasks    int    `json:"tasks" doc:"Number of open tasks"`
}
