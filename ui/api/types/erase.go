package types

import "github.com/lpmos/lpmos/agent/wire"

// DiskProgress is one disk that a task empties.
type DiskProgress struct {
	ID        string            `json:"id" doc:"Serial, or else WWN or path"`
	WWN       string            `json:"wwn,omitempty" doc:"It tells the namespaces of one NVMe device apart"`
	SizeBytes uint64            `json:"size_bytes"`
	Command   wire.EraseCommand `json:"command"`
	State     wire.EraseState   `json:"state"`
	Text      string            `json:"text" doc:"Such as: 40 %, about 3 hours left"`
}
