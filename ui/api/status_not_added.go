package api

import (
	"github.com/lpmos/lpmos/ui/api/types"
)

// notAddedStall is the ID of the stall of an unknown machine that needs shim.
const notAddedStall = "not-added"

// notAdded lists the unknown machines that did not run iPXE, and get shim only after somebody has added them.
func (s *Server) notAdded() (found []types.ProblemExample) {
	if s.cfg.Sightings == nil {
		return nil
	}
	for _, c := range s.named(s.cfg.Sightings.SeenClients(0)) {
		if c.MachineID == "" && c.Stall != nil && c.Stall.ID == notAddedStall {
			found = append(found, types.ProblemExample{Name: c.MAC, Text: c.Stall.Text, Fix: c.Stall.Hint})
		}
	}
	return found
}
