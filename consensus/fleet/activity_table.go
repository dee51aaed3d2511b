package fleet

// This table says which activity of a machine blocks which action. The rules read it from LevelEvidence on, so a
// changed cell needs a log level. Whatever else decides on one of these actions reads it too: the actions that the
// node offers, bulk actions, imports and pruning.

// Action is something that a person may ask for, and an Activity may block.
type Action int

// The actions, in the order of the table's columns.
const (
	ActionInstall Action = iota // a new task
	ActionApprove               // anything that erases its disks
	ActionBoot
	ActionBootForCheck
	ActionPowerOn
	ActionPowerOff
	ActionBIOS
	ActionRAID
	ActionForget // also by a replacement
	ActionPrune
	ActionBeSpare
	ActionAdopt
	ActionChangeIDs // by an import or an edit
	ActionBulk      // an action or an address pattern for a selection
	ActionHandOut
	ActionEmergency // on a node without quorum

	actionCount
)

// cell is zero where the table has a gap, which a test reports.
type cell byte

const (
	allows cell = iota + 1
	blocks
)

var activityTable = func() [activityCount][actionCount]cell {
	const o, X = allows, blocks
	return [activityCount][actionCount]cell{
		//                            Install
		//                            |  Approve
		//                            |  |  Boot
		//                            |  |  |  BootForCheck
		//                            |  |  |  |  PowerOn
		//                            |  |  |  |  |  PowerOff
		//                            |  |  |  |  |  |  BIOS
		//                            |  |  |  |  |  |  |  RAID
		//                            |  |  |  |  |  |  |  |  Forget
		//                            |  |  |  |  |  |  |  |  |  Prune
		//                            |  |  |  |  |  |  |  |  |  |  BeSpare
		//                            |  |  |  |  |  |  |  |  |  |  |  Adopt
		//                            |  |  |  |  |  |  |  |  |  |  |  |  ChangeIDs
		//                            |  |  |  |  |  |  |  |  |  |  |  |  |  Bulk
		//                            |  |  |  |  |  |  |  |  |  |  |  |  |  |  HandOut
		//                            |  |  |  |  |  |  |  |  |  |  |  |  |  |  |  Emergency
		ActivityIDConflict:          {X, o, X, X, o, o, o, X, o, o, X, o, o, o, X, o},
		ActivityProtected:           {X, X, o, X, o, o, X, X, X, X, X, o, X, X, X, o},
		ActivityOutOfService:        {X, X, o, X, o, o, o, X, o, o, o, o, o, X, X, o},
		ActivityPool:                {o, o, o, o, o, o, o, X, X, X, X, o, o, o, o, o},
		ActivityWaitingTask:         {X, o, X, X, o, o, X, X, X, X, X, X, o, o, X, o},
		ActivityApprovedTask:        {X, o, X, X, o, o, X, X, X, X, X, X, o, o, X, X},
		ActivityWriting:             {X, o, X, X, o, X, X, X, X, X, X, X, o, o, X, X},
		ActivityErasing:             {X, o, X, X, o, X, X, X, X, X, X, X, o, o, X, X},
		ActivityInstaller:           {X, o, X, X, o, X, X, X, X, X, X, X, o, o, X, X},
		ActivityUnreportedInstaller: {o, o, o, o, o, X, X, X, o, X, o, o, o, o, o, X},
		ActivityErasingBoot:         {X, o, o, X, o, o, X, X, o, X, X, X, o, o, X, X},
		ActivityBootRequest:         {X, o, o, X, o, o, o, X, o, X, X, X, o, o, X, o},
		ActivityRescan:              {X, o, o, o, o, o, o, X, o, X, X, X, o, o, X, o},
		ActivityEveryBoot:           {o, o, o, o, o, o, o, o, o, X, o, o, o, o, X, o},
		ActivityBIOSJob:             {o, o, o, o, o, o, o, X, X, X, X, o, o, o, o, o},
		ActivityRAIDApproval:        {o, o, o, o, o, o, X, o, X, X, X, o, o, o, o, o},
		ActivityRAIDJob:             {X, X, X, X, o, o, X, X, X, X, X, o, o, o, o, X},
		ActivityStagedRAIDJob:       {X, X, X, X, X, o, X, X, X, X, X, o, o, o, o, X},
		ActivityFailedJob:           {o, o, o, o, o, o, X, X, o, o, o, o, o, o, o, o},
		ActivityPowerAction:         {o, o, o, o, o, o, X, X, X, X, o, o, o, o, o, o},
		ActivityCheck:               {o, o, o, o, o, o, o, o, o, X, o, o, o, o, o, o},
		ActivityBMCAccount:          {o, o, o, o, o, o, o, o, o, X, o, o, o, o, o, o},
		ActivityHeld:                {o, o, o, X, o, o, o, o, o, o, o, o, o, o, o, o},
		ActivityRelayedInstall:      {o, o, o, o, o, o, o, o, X, X, o, o, o, o, o, o},
		ActivityRollout:             {o, o, o, o, o, o, o, o, X, X, X, o, o, o, o, o},
	}
}()

// blockedWording completes "machine NAME is busy, so …".
var blockedWording = [actionCount]string{
	ActionInstall:      "nothing can be installed on it",
	ActionApprove:      "nothing can be approved, installed or erased on it",
	ActionBoot:         "it cannot boot a profile",
	ActionBootForCheck: "it is not booted for a check",
	ActionPowerOn:      "it cannot be booted",
	ActionPowerOff:     "it cannot be powered off or cycled",
	ActionBIOS:         "its BIOS settings cannot be changed",
	ActionRAID:         "its RAID volumes cannot be changed",
	ActionForget:       "it cannot be forgotten or replaced",
	ActionPrune:        "it is not pruned",
	ActionBeSpare:      "it cannot be used as a spare",
	ActionAdopt:        "it cannot be adopted",
	ActionChangeIDs:    "its MACs and serial cannot be changed",
	ActionBulk:         "actions on a selection leave it out",
	ActionHandOut:      "it cannot be allocated",
	ActionEmergency:    "emergency access is blocked",
}
