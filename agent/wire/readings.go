package wire

// Grade is the result of looking at one thing.
type Grade string

// The grades.
const (
	GradeGood    Grade = "good"
	GradeBad     Grade = "bad"
	GradeUnknown Grade = "unknown" // could not tell
)

// Readings are what changes by itself: health and cables. They are no part of the inventory, so
// that they never delay a report or void an approval. The agent sends them to POST
// /api/v1/agent/readings after each report, and again when a grade, a link or a neighbour changes.
// A node answers 429 to readings that change too often; the newest are then sent again later.
type Readings struct {
	Disks  []DiskHealth `json:"disks,omitempty"`
	Memory MemoryHealth `json:"memory"`
	Ports  []Port       `json:"ports,omitempty"`
}

// DiskHealth is what a disk says about itself. A figure that it does not give is nil.
type DiskHealth struct {
	Disk         DiskID  `json:"disk"`
	Grade        Grade   `json:"grade"`
	Reason       string  `json:"reason,omitempty"` // why it is not good, as a clause: "its spare blocks are used up"
	Celsius      *int    `json:"celsius,omitempty"`
	PowerOnHours *uint64 `json:"power_on_hours,omitempty"`
	PercentUsed  *int    `json:"percent_used,omitempty"` // of its endurance
	MediaErrors  *uint64 `json:"media_errors,omitempty"`
	BadSectors   *uint64 `json:"bad_sectors,omitempty"` // reallocated or pending
	// Place is no part of the inventory, so that a disk which is moved voids no approval.
	Place DiskPlace `json:"place,omitzero"`
}

// DiskPlace is where a disk sits, as far as the kernel knows.
type DiskPlace struct {
	Bay       string `json:"bay,omitempty"`       // as the enclosure numbers it
	Enclosure string `json:"enclosure,omitempty"` // its logical identifier, in hex
	Slot      string `json:"slot,omitempty"`      // the PCIe slot of an NVMe disk, as the firmware names it
}

// String is "bay 3 of enclosure 0x500…" or "PCIe slot 7", or "" if nothing is known.
func (p DiskPlace) String() string {
	switch {
	case p.Bay != "" && p.Enclosure != "":
		return "bay " + p.Bay + " of enclosure " + p.Enclosure
	case p.Bay != "":
		return "bay " + p.Bay
	case p.Slot != "":
		return "PCIe slot " + p.Slot
	}
	return ""
}

// MemoryHealth compares the modules with what the kernel has, and counts errors.
type MemoryHealth struct {
	Grade        Grade  `json:"grade"`
	Reason       string `json:"reason,omitempty"`
	MissingBytes uint64 `json:"missing_bytes,omitempty"`
	// Counted says that the memory controller counts errors (EDAC).
	Counted     bool   `json:"counted,omitempty"`
	Corrected   uint64 `json:"corrected,omitempty"`
	Uncorrected uint64 `json:"uncorrected,omitempty"`
}

// Port describes a NIC's link and the device at the other end of the cable.
type Port struct {
	MAC       string     `json:"mac"`
	Link      bool       `json:"link"`
	SpeedMbps int        `json:"speed_mbps,omitempty"` // 0: not known
	Grade     Grade      `json:"grade"`                // of the link; unknown without one
	Reason    string     `json:"reason,omitempty"`
	Neighbour *Neighbour `json:"neighbour,omitempty"`
	// NoNeighbour says why a port with a link has no Neighbour.
	NoNeighbour string `json:"no_neighbour,omitempty"`
}

// Neighbour is what a switch announces by LLDP (IEEE 802.1AB).
type Neighbour struct {
	Switch      string `json:"switch"`  // its name, or else Chassis
	Chassis     string `json:"chassis"` // its id
	Port        string `json:"port"`
	Description string `json:"description,omitempty"` // of the port
	VLAN        int    `json:"vlan,omitempty"`        // the port's untagged one
	// Aggregated is whether the port is part of a link aggregation, or nil if the switch does not say.
	Aggregated *bool `json:"aggregated,omitempty"`
}
