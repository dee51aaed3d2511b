package types

import "github.com/lpmos/lpmos/consensus/fleet"

// Answers is what an installer gets on one machine. NODE stands for the node's address, and TOKEN for the task's secret.
type Answers struct {
	Args    string             `json:"args,omitempty" doc:"Kernel arguments"`
	Script  string             `json:"script,omitempty" doc:"iPXE script"`
	Files   []fleet.AnswerFile `json:"files,omitempty"`
	Problem string             `json:"problem,omitempty" doc:"Why the templates cannot be filled in yet"`
}
