package api

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// BIOSService reads and changes BIOS settings through machines' BMCs.
type BIOSService interface {
	Read(ctx context.Context, m *fleet.Machine, valuesOnly bool) (types.BIOS, error)
	Compare(ctx context.Context, machines []*fleet.Machine) types.BIOSComparison
	Change(ctx context.Context, m *fleet.Machine, r types.BIOSRequest) (types.BIOSResult, error)
}

const (
	maxBIOSChanges  = 100 // an audit record lists no more
	maxBIOSCompared = 500
)

type getBIOSIn struct {
	ID         string `path:"id" maxLength:"256"`
	ValuesOnly bool   `query:"values_only" doc:"Omit descriptions and allowed values, which take the BMC longer to return"`
}

type changeBIOSIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.BIOSRequest
}

func (s *Server) biosRoutes() {
	route(s, http.MethodGet, "/machines/{id}/bios", 200, auth.Admin, "Read a machine's BIOS settings from its BMC", s.getBIOS)
	route(s, http.MethodPost, "/machines/{id}/bios", 200, auth.Admin, "Review or change BIOS settings, which take effect at the next boot", s.changeBIOS)
	route(s, http.MethodPost, "/bios-comparisons", 200, auth.Admin, "List the BIOS settings that differ between machines of the same model", s.compareBIOS)
}

func errNoBIOSService() error {
	return types.NewProblem(http.StatusNotFound, "BMC control is not available on this node")
}

func (s *Server) getBIOS(ctx context.Context, in *getBIOSIn) (*struct{ Body types.BIOS }, error) {
	m, err := s.machine(in.ID)
	switch {
	case err != nil:
		return nil, err
	case s.cfg.BIOS == nil:
		return nil, errNoBIOSService()
	}
	settings, err := s.cfg.BIOS.Read(ctx, m, in.ValuesOnly)
	return &struct{ Body types.BIOS }{settings}, err
}

func (s *Server) changeBIOS(ctx context.Context, in *changeBIOSIn) (*struct{ Body types.BIOSResult }, error) {
	m, err := s.machine(in.ID)
	switch {
	case err != nil:
		return nil, err
	case len(in.Body.Settings) == 0 || len(in.Body.Settings) > maxBIOSChanges:
		return nil, fieldProblem("settings", fmt.Sprintf("specify 1 to %d settings", maxBIOSChanges))
	case s.cfg.BIOS == nil:
		return nil, errNoBIOSService()
	}
	if in.Body.Restart && !in.Body.DryRun {
		if err := s.confirmBIOSPower(m, &in.Body.ShownPower); err != nil {
			return nil, err
		}
	}
	result, err := s.cfg.BIOS.Change(ctx, m, in.Body)
	return &struct{ Body types.BIOSResult }{result}, err
}

// confirmBIOSPower fills in the default, and counts the shutdown. A machine that runs the agent is rebooted too.
func (s *Server) confirmBIOSPower(m *fleet.Machine, shown *types.ShownPower) error {
	if shown.Power == "" {
		shown.Power = fleet.ChangeRestart
		if m.IsOff() {
			shown.Power = fleet.ChangePowerOn
		}
	}
	_, err := s.confirmedPower(*shown, m, true)
	return err
}

func (s *Server) compareBIOS(ctx context.Context, in *struct{ Body types.Selection }) (*struct{ Body types.BIOSComparison }, error) {
	return s.compareMachines(ctx, s.cfg.BIOS, in.Body)
}

// comparer reads machines' BMCs, and lists what differs within each model.
type comparer interface {
	Compare(ctx context.Context, machines []*fleet.Machine) types.BIOSComparison
}

func (s *Server) compareMachines(ctx context.Context, service comparer, selection types.Selection) (*struct{ Body types.BIOSComparison }, error) {
	machines, err := s.selected(selection)
	switch {
	case err != nil:
		return nil, err
	case len(machines) > maxBIOSCompared:
		return nil, fieldProblem("select", fmt.Sprintf("%d machines are selected; compare at most %d at a time", len(machines), maxBIOSCompared))
	case service == nil:
		return nil, errNoBIOSService()
	}
	return &struct{ Body types.BIOSComparison }{service.Compare(ctx, machines)}, nil
}
