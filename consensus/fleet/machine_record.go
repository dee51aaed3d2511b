package fleet

// Record is what people say about a machine, as opposed to what its agent reports.
type Record struct {
	Labels       map[string]string `json:"labels,omitempty"`
	Note         string            `json:"note,omitempty"`
	OutOfService string            `json:"out_of_service,omitempty"` // the reason
	Address      string            `json:"address,omitempty"`        // 10.0.0.5, or 10.0.0.5/24
	Gateway      string            `json:"gateway,omitempty"`
	DNS          []string          `json:"dns,omitempty"`
	Disk         string            `json:"disk,omitempty"` // as in DiskLayout; it overrides a preset's
}

// PutMachines declares machines or changes their records.
type PutMachines struct{}

func (b PutMachines) apply(s *State, c Command) (any, error) { return nil, nil }
