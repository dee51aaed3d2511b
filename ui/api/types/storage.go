package types

import "time"

// StorageState says in a word how the arrays and data disks of an installed system are.
type StorageState string

// The values of StorageState.
const (
	StoragePlanned    StorageState = "planned"    // the system has not come up yet
	StorageUnreported StorageState = "unreported" // it has come up and said nothing of them lately, or never will
	StorageWhole      StorageState = "whole"
	StorageRebuilding StorageState = "rebuilding"
	StorageDegraded   StorageState = "degraded" // a disk is lost, or there is a fault
)

// StorageHealth is what an installed system has last said of its arrays and data disks. The layout is in
// installed.storage.
type StorageHealth struct {
	State    StorageState `json:"state" enum:"planned,unreported,whole,rebuilding,degraded"`
	Text     string       `json:"text" doc:"One-line summary of the storage status"`
	Hint     string       `json:"hint,omitempty" doc:"Suggested fix"`
	Check    string       `json:"check,omitempty" doc:"Suggested fix from the hint field, without the CLI command that accepts the faults. Omitted if the hint has no such command"`
	Overdue  bool         `json:"overdue,omitempty" doc:"Whether the state is unreported because the OS has missed three hourly reports"`
	Lost     []LostDisk   `json:"lost,omitempty"`
	Faults   []string     `json:"faults,omitempty" doc:"Other differences from the planned storage layout"`
	Accepted []string     `json:"accepted,omitempty" doc:"Faults that were accepted as intentional"`
	Since    time.Time    `json:"since,omitzero" doc:"When the problem started. Omitted if the storage is healthy"`
}

// LostDisk is a disk that arrays have to do without.
type LostDisk struct {
	ID     string   `json:"id" doc:"Disk serial number, falling back to the WWN or path. Empty if unknown"`
	Arrays []string `json:"arrays"`
	Place  string   `json:"place,omitempty" doc:"Bay or slot where the agent last detected the disk"`
}

// Degraded reports whether the storage needs attention. h may be nil.
func (h *StorageHealth) Degraded() bool { return h != nil && h.State == StorageDegraded }

// Notable reports whether a list of machines should mention the storage. It may be nil.
func (h *StorageHealth) Notable() bool {
	return h != nil && h.State != StoragePlanned && h.State != StorageWhole
}
