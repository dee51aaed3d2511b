package api

import (
	"context"
	"errors"
)

// MachineRecord declares a machine or changes one. An absent field stays as it is, and an empty one
// is cleared.
type MachineRecord struct {
	Name         string            `json:"name,omitempty"`
	MACs         []string          `json:"macs,omitempty" doc:"In any usual notation; the address belongs to the first"`
	Serial       string            `json:"serial,omitempty"`
	Labels       map[string]string `json:"labels,omitempty" doc:"Added to the machine's labels; an empty value removes one"`
	Note         *string           `json:"note,omitempty"`
	OutOfService *string           `json:"out_of_service,omitempty" doc:"The reason; nothing is installed while there is one"`
	Address      *string           `json:"address,omitempty" doc:"10.0.0.5 or 10.0.0.5/24"`
	Gateway      *string           `json:"gateway,omitempty"`
	DNS          *[]string         `json:"dns,omitempty"`
	Disk         *string           `json:"disk,omitempty" doc:"The disk to install on: a serial, a path or a rule"`
	BMC          *string           `json:"bmc,omitempty" doc:"The address of its BMC; for admins only"`
	BMCUser      *string           `json:"bmc_user,omitempty"`
}

// Outcome says what a request did to one of many machines.
type Outcome struct {
	MachineID string   `json:"machine_id,omitempty"`
	Name      string   `json:"name"`
	Result    string   `json:"result" enum:"added,changed,unchanged,refused"`
	Changes   []string `json:"changes,omitempty" doc:"Such as: address 10.0.0.5 → 10.0.0.6"`
	Warnings  []string `json:"warnings,omitempty"`
	Problem   string   `json:"problem,omitempty" doc:"Why it was refused"`
	Field     string   `json:"field,omitempty" doc:"The field at fault"`
}

// MachinesAction is the body of POST /machines/actions.
type MachinesAction struct {
	Selection
	Action  string         `json:"action" enum:"cancel,retry,edit,protect,unprotect,boot,forget"`
	Record  *MachineRecord `json:"record,omitempty" doc:"For edit"`
	Profile string         `json:"profile,omitempty" doc:"For boot; one that erases nothing"`
}

// Outcomes has one outcome per selected machine.
type Outcomes struct {
	Machines []Outcome `json:"machines"`
}

// putMachines returns one outcome per record, in order.
func (s *Server) putMachines(ctx context.Context, records []MachineRecord, dryRun bool) ([]Outcome, error) {
	return nil, errors.ErrUnsupported
}
