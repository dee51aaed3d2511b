package types

// Phase is the coarse state of a task or machine.
type Phase string
