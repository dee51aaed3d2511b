// Package shared has the field values and helpers that both the API server and the CLI use. Unlike packages client and
// types, it may change between releases.
package shared

// The actions on a selection.
const (
	ActionBootEveryTime = "boot_every_time"
	ActionEndEveryBoot  = "end_every_boot"
)

// ActionBootForCheck brings those machines into the agent that are not there, so that they can be tested.
const ActionBootForCheck = "boot_for_check"

// The states of a BMCDiscovery, in their order.
const (
	DiscoveryScanning = "scanning"
	DiscoveryScanned  = "scanned"
	DiscoveryReading  = "reading"
	DiscoveryRead     = "read"
	DiscoveryStored   = "stored"
)

// What confirming does with a DiscoveredBMC.
const (
	BMCIsNew     = "new"
	BMCIsSet     = "set"
	BMCUnchanged = "unchanged"
	BMCLeftOut   = "left_out"
)

// BesideImage selects the checksum list that is published next to the image.
const BesideImage = "auto"

// The values of ConfirmShutdowns.
const (
	ConfirmInteractive = "interactive"
	ConfirmAlways      = "always"
)

// The sources of a console.
const (
	ConsoleSerial = "serial" // the BMC's serial over LAN
	ConsoleAgent  = "agent"  // what the agent has printed; it takes no keys
)

// The states of a console.
const (
	ConsoleWaiting = "waiting"
	ConsoleLive    = "live"
	ConsoleFailed  = "failed"
)

// DefaultCheckSeconds is how long a test takes at most, unless the request says otherwise.
const DefaultCheckSeconds = 60

// The values of Checkup.Result, other than the grades.
const (
	ResultUnexpected = "unexpected"
	ResultDiffers    = "differs"
)

// The values of Checkup.Testing.
const (
	TestingRunning      = "running"
	TestingAfterNetboot = "after_netboot"
)

// The states of a Lease.
const (
	LeaseKept    = "kept"    // permanently assigned to a known machine, by every node
	LeaseLent    = "lent"    // leased until it expires
	LeaseEnded   = "ended"   // expired; the machine gets it back if it asks soon
	LeaseResting = "resting" // on hold: another host was found using it, or it was just released
	// LeaseReserved is kept for a machine because the node's configuration says so.
	LeaseReserved = "reserved"
)

// The values of SiteChange.Action.
const (
	SiteAdd    = "add"
	SiteEdit   = "change"
	SiteRemove = "remove"
)

// ActionAddToPool is the dry run of adding a selection to a pool.
const ActionAddToPool = "add_to_pool"
