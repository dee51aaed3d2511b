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
	Result    string    `json:"result" enum:"bad,unexpected,differs,unknown,good" doc:"The first of these that applies"`
	ReadAt    time.Time `json:"read_at,omitzero" doc:"When its agent last sent readings"`
	TestedAt  time.Time `json:"tested_at,omitzero"`
	Testing   string    `json:"testing,omitempty" enum:"running,after_netboot" doc:"A test has been asked for, and is awaited"`
	NotTested string    `json:"not_tested,omitempty" doc:"Why the test that was asked for has no result, and what to do"`
	NeedsBoot bool      `json:"needs_boot,omitempty" doc:"It cannot be tested now, and the action boot_for_check would start it"`

	Faults         []string          `json:"faults,omitempty" doc:"What is bad, as sentences"`
	FaultsAccepted bool              `json:"faults_accepted,omitempty" doc:"Somebody has accepted all of faults"`
	Unmet          []string          `json:"unmet,omitempty" doc:"Where it is not as the site expects"`
	Accepted       *fleet.Acceptance `json:"accepted,omitempty" doc:"Who has accepted all of unmet"`
	Differences    []string          `json:"differences,omitempty" doc:"Where it differs from its siblings"`

	Memory   checkup.CheckedMemory `json:"memory"`
	Disks    []checkup.CheckedDisk `json:"disks,omitempty"`
	Cables   []checkup.Cable       `json:"cables,omitempty"`
	NodeLink *wire.Trial           `json:"node_link,omitempty" doc:"The test of its link to the node"`

	Cells CheckupCells  `json:"cells" doc:"Its row of the table, in words"`
	Lines []CheckupLine `json:"lines,omitempty" doc:"Each part in words; only when getting a single machine"`
}

// Named reports whether somebody should look at the machine.
func (c Checkup) Named() bool {
	return c.Result != string(wire.GradeGood) && c.Result != string(wire.GradeUnknown)
}

// CheckupCells are the same on the page, on the command line and in CSV.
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
