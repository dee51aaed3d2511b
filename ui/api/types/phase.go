package types

// Phase is the coarse state of a task or machine.
type Phase string

// The phases.
const (
	PhaseExpected   Phase = "expected"   // declared, and not seen yet
	PhaseDiscovered Phase = "discovered" // seen, with no task
	PhaseWaiting    Phase = "waiting"    // for a user to act
	PhaseQueued     Phase = "queued"     // for the machine
	PhaseErasing    Phase = "erasing"    // cannot be undone
	PhaseInstalling Phase = "installing"
	PhaseInstalled  Phase = "installed"
	PhaseErased     Phase = "erased" // it has no system
	PhaseFailed     Phase = "failed"
	PhaseLost       Phase = "lost" // its agent is not responding
)
