package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// FirmwareService reads firmware versions from machines' BMCs.
type FirmwareService interface {
	Read(ctx context.Context, m *fleet.Machine) (types.FirmwareInventory, error)
	comparer
}

type getFirmwareIn struct {
	ID string `path:"id" maxLength:"256"`
}

func (s *Server) firmwareRoutes() {
	route(s, http.MethodGet, "/machines/{id}/firmware", 200, auth.Operator,
		"Read a machine's firmware versions from its BMC", s.getFirmware)
	route(s, http.MethodPost, "/firmware-comparisons", 200, auth.Operator,
		"List the firmware versions that differ between machines of the same model", s.compareFirmware)
}

func (s *Server) getFirmware(ctx context.Context, in *getFirmwareIn) (*struct{ Body types.FirmwareInventory }, error) {
	m, err := s.machine(in.ID)
	switch {
	case err != nil:
		return nil, err
	case s.cfg.Firmware == nil:
		return nil, errNoBIOSService()
	}
	inventory, err := s.cfg.Firmware.Read(ctx, m)
	return &struct{ Body types.FirmwareInventory }{inventory}, err
}

func (s *Server) compareFirmware(ctx context.Context, in *struct{ Body types.Selection }) (*struct{ Body types.BIOSComparison }, error) {
	return s.compareMachines(ctx, s.cfg.Firmware, in.Body)
}
