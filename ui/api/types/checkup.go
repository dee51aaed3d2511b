package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/checkup"
)

// Checkup is all that is known about the condition of one machine.
type Checkup struct {
	MachineID string    `json:"machine_id"`
	Name      string    `json:"name"`
	Serial    string    `json:"serial,omitempty"`
	Result    string    `json:"result" enum:"bad,unexpected,differs,unknown,good" doc:"Overall hardware check result: the first of bad, unexpected, differs, unknown and good that applies"`
	ReadAt    time.Time `json:"read_at,omitzero" doc:"When the agent last sent health readings"`
	TestedAt  time.Time `json:"tested_at,omitzero"`
	Testing   string    `json:"testing,omitempty" enum:"running,after_netboot" doc:"Status of a requested test that has not finished"`
	NotTested string    `json:"not_tested,omitempty" doc:"Why the requested test has no result, with a suggested fix"`
	NeedsBoot bool      `json:"needs_boot,omitempty" doc:"Whether the machine must be booted with the boot_for_check action before it can be tested"`

	StaysInAgent *bool `json:"stays_in_agent,omitempty" doc:"Whether the machine waits in the agent after a test, so that it can be tested repeatedly. It is assumed for a declared machine whose disks are not known yet, unless it is powered on"`

	Faults         []string          `json:"faults,omitempty" doc:"Descriptions of the hardware faults"`
	FaultsAccepted bool              `json:"faults_accepted,omitempty" doc:"Whether all listed faults were accepted"`
	Unmet          []string          `json:"unmet,omitempty" doc:"Unmet hardware expectations"`
	Accepted       *fleet.Acceptance `json:"accepted,omitempty" doc:"Who accepted the machine even though it does not meet its hardware expectations"`
	Differences    []string          `json:"differences,omitempty" doc:"Differences from similar machines"`

	Memory   checkup.CheckedMemory `json:"memory"`
	Disks    []checkup.CheckedDisk `json:"disks,omitempty"`
	Cables   []checkup.Cable       `json:"cables,omitempty"`
	NodeLink *wire.Trial           `json:"node_link,omitempty" doc:"Result of the network test between the machine and the node"`

	Cells CheckupCells  `json:"cells" doc:"Display text for the machine's row in the results table"`
	Lines []CheckupLine `json:"lines,omitempty" doc:"Description of each component. Only returned for a single machine"`
}

// Named reports whether somebody should look at the machine.
func (c Checkup) Named() bool {
	return c.Result != string(wire.GradeGood) && c.Result != string(wire.GradeUnknown)
}

// CheckupCells holds the hardware check table cells that the dashboard, the CLI and CSV output share.
type CheckupCells struct {
	Result   string   `json:"result"`
	Memory   string   `json:"memory"`
	Disks    string   `json:"disks"`
	Cables   string   `json:"cables"`
	NodeLink string   `json:"node_link"`
	Findings []string `json:"findings,omitempty"`
}

// CheckupLine is one part of a machine in words.
type CheckupLine struct {
	Part string `json:"part"`
	Text string `json:"text"`
	Bad  bool   `json:"bad,omitempty"`
	Disk string `json:"disk,omitempty" doc:"For a disk, its name in the inventory"`
	NIC  string `json:"nic,omitempty" doc:"For a cable, the name of its NIC"`
}
