package types

// FirmwareInventory is the firmware that runs on a machine, as its BMC reports it now.
type FirmwareInventory struct {
	MachineID  string              `json:"machine_id"`
	Name       string              `json:"name"`
	Model      string              `json:"model,omitempty"`
	Components []FirmwareComponent `json:"components" doc:"Sorted by name"`
}

// FirmwareComponent stands for all components of one name, such as the power supplies.
type FirmwareComponent struct {
	Name     string   `json:"name" doc:"The vendor's name, without a MAC address"`
	Count    int      `json:"count" doc:"Number of components with this name"`
	Versions []string `json:"versions" doc:"Their distinct versions. The order does not say which is newer"`
}
