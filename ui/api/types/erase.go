package types

import "github.com/lpmos/lpmos/agent/wire"

// DiskProgress is the progress of one disk that a task erases.
type DiskProgress struct {
	ID        string            `json:"id" doc:"Disk serial number, falling back to the WWN or path"`
	WWN       string            `json:"wwn,omitempty" doc:"Disk WWN, which distinguishes namespaces on the same NVMe device"`
	SizeBytes uint64            `json:"size_bytes"`
	Command   wire.EraseCommand `json:"command"`
	State     wire.EraseState   `json:"state"`
	Text      string            `json:"text" doc:"Progress text, such as: 40 %, about 3 hours left"`
}
