package api

import (
	"errors"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Selection chooses machines by a filter or by a list.
type Selection struct {
	Select   string   `json:"select,omitempty" maxLength:"2000" doc:"A filter, such as: role=worker state=discovered"`
	Machines []string `json:"machines,omitempty" doc:"IDs, names, MACs or serials"`
}

// selected returns the chosen machines in the natural order of their names. It refuses an empty Selection.
func (s *Server) selected(sel Selection) ([]*fleet.Machine, error) { return nil, errors.ErrUnsupported }

// findMachine finds a machine by ID, name, MAC or serial: 404 for none, 409 for several.
func findMachine(st *fleet.State, key string) (*fleet.Machine, error) {
	return nil, errors.ErrUnsupported
}
