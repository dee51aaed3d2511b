package types

// ErrorInfo identifies an error for programs, so that they need not search its message. All fields are optional.
type ErrorInfo struct {
	Kind    string            `json:"kind,omitempty" doc:"Type of error, such as download_failed. Omitted for most errors. Future versions may add types"`
	Args    map[string]string `json:"args,omitempty" doc:"Values that the error refers to, such as the machine or image name. The keys depend on the kind field"`
	Command string            `json:"command,omitempty" doc:"Suggested command to fix the error. Uppercase words are placeholders"`
}

// Values of ErrorInfo.Kind. If the planner refuses an install, the kind is that of its finding.
const (
	ErrorMachineProtected = "machine_protected" // args: machine
	ErrorDownloadFailed   = "download_failed"   // args: image
	ErrorImportFailed     = "import_failed"     // args: image
	ErrorPoolBusy         = "pool_busy"         // the pool has enough suitable machines, but too few are free
	ErrorPoolTooSmall     = "pool_too_small"    // the pool has too few suitable machines, even counting those in use
	ErrorPowerInProgress  = "power_in_progress" // a BIOS change has to wait for a power action
	ErrorBIOSLosesData    = "bios_loses_data"   // a BIOS change needs erase_data

	ErrorReplacesAddresses = "replaces_addresses" // an address pattern needs a confirmation
	ErrorAssignmentChanged = "assignment_changed" // an address pattern no longer gives what was reviewed
)
