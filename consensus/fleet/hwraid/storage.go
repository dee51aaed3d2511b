// Package hwraid describes a machine's storage controllers as its BMC reports them, and a change of their volumes.
// The state stores these values and the API returns them. Vendor knowledge stays in package bmc.
package hwraid

// Storage is one reading. Its order is stable, so equal hardware gives equal values.
type Storage struct {
	Controllers []Controller `json:"controllers,omitempty"`
}

// Controller is a RAID controller, or any other adapter that has drives.
type Controller struct {
	ID       string   `json:"id" doc:"The BMC's name for the controller, unique in the machine"`
	Model    string   `json:"model,omitempty"`
	Location string   `json:"location,omitempty" doc:"Such as slot 18"`
	Firmware string   `json:"firmware,omitempty"`
	Health   Health   `json:"health,omitempty"`
	Levels   []string `json:"levels,omitempty" doc:"Supported RAID levels, such as 1 and 10"`
	Volumes  []Volume `json:"volumes,omitempty"`
	Drives   []Drive  `json:"drives,omitempty"`
}

// Volume is a RAID volume. A drive that the controller passes through is none.
type Volume struct {
	ID        string   `json:"id" doc:"The BMC's name for the volume. A later volume may get the same"`
	Name      string   `json:"name,omitempty"`
	Level     string   `json:"level,omitempty" doc:"Such as 1 or 10"`
	SizeBytes uint64   `json:"size_bytes,omitempty"`
	Health    Health   `json:"health,omitempty"`
	Drives    []string `json:"drives,omitempty" doc:"IDs of its members"`
	WWN       string   `json:"wwn,omitempty" doc:"Lower-case hex digits, if the BMC reports an identifier"`
}

// Drive is a bay that has a drive. A dead drive may have no serial number and no size.
type Drive struct {
	ID        string `json:"id" doc:"The BMC's name for the bay, unique on the controller"`
	Bay       string `json:"bay,omitempty" doc:"Where to find the drive, such as bay 7"`
	Serial    string `json:"serial,omitempty"`
	Model     string `json:"model,omitempty"`
	SizeBytes uint64 `json:"size_bytes,omitempty"`
	Media     string `json:"media,omitempty" doc:"ssd or hdd"`
	Protocol  string `json:"protocol,omitempty" doc:"sata, sas or nvme"`
	Health    Health `json:"health,omitempty"`
	Use       Use    `json:"use,omitempty"`
}

// Health is empty if the BMC does not report it.
type Health string

// The values are stored.
const (
	OK       Health = "ok"
	Warning  Health = "warning"  // of a drive or controller; it raises no alert
	Failing  Health = "failing"  // the drive predicts its failure
	Degraded Health = "degraded" // of a volume
	Failed   Health = "failed"
)

// Use says what the controller does with a drive.
type Use string

// The values are stored.
const (
	Unused  Use = "unused"
	Member  Use = "member" // of a volume
	Spare   Use = "spare"
	Foreign Use = "foreign"  // it has another controller's configuration
	NonRAID Use = "non_raid" // it is passed through, and has to be converted before a volume can use it
	Locked  Use = "locked"
)
