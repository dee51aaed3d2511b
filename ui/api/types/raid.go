package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// RAID is what a machine's BMC reports about its storage controllers, volumes and drives.
type RAID struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name"`
	hwraid.Storage
	Lost      []hwraid.LostDrive `json:"lost,omitempty" doc:"The last known serial numbers of dead and missing drives"`
	Disks     []VolumeDisk       `json:"disks,omitempty" doc:"The volumes whose disk in the machine's inventory is certain"`
	Faults    []string           `json:"faults,omitempty" doc:"Faults of drives, volumes and controllers, accepted or not. They include earlier ones that no complete reading has shown to be over"`
	ChangedAt time.Time          `json:"changed_at,omitzero" doc:"When the stored reading last changed. Omitted if none is stored"`
	Fresh     bool               `json:"fresh" doc:"The BMC was read for this request. Otherwise, this is the stored reading"`
	Problem   string             `json:"problem,omitempty" doc:"Why the BMC could not be read for this request"`

	Incomplete bool `json:"incomplete,omitempty" doc:"The stored reading lacks parts, because the BMC has never returned all of them"`
}

// VolumeDisk says which disk of the inventory a volume is.
type VolumeDisk struct {
	Controller string `json:"controller"`
	Volume     string `json:"volume"`
	Name       string `json:"name" doc:"Device name at the agent's last report, such as sda"`
	ID         string `json:"id,omitempty" doc:"Serial number of the disk, or its WWN if there is none"`
}

// RAIDQuery selects the machines to read.
type RAIDQuery struct {
	Selection
	Stored bool `json:"stored,omitempty" doc:"Return the stored readings without contacting the BMCs. Always true for roles below operator"`
}

// RAIDReadings has one reading for each selected machine.
type RAIDReadings struct {
	Machines []RAID `json:"machines"`
}
