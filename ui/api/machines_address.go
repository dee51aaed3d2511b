package api

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type assignIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.AddressRequest
}

type unassignIn struct {
	ID  string `path:"id" maxLength:"256"`
	MAC string `query:"mac" maxLength:"64" doc:"Remove the static IP address only from the NIC with this MAC address"`
}

func (s *Server) addressRoutes() {
	route(s, http.MethodPut, "/machines/{id}/address", 200, auth.Operator, "Assign a static IP address to a machine", s.assign)
	route(s, http.MethodDelete, "/machines/{id}/address", 200, auth.Operator, "Remove a machine's static IP address", s.unassign)
}

// assign first checks what only this node knows: its configuration and its leases.
func (s *Server) assign(ctx context.Context, in *assignIn) (*struct{ Body types.Machine }, error) {
	addr, err := netip.ParseAddr(in.Body.Address)
	if err != nil || !addr.Is4() {
		return nil, types.NewProblem(http.StatusBadRequest, fmt.Sprintf("%.60q is not an IPv4 address", in.Body.Address))
	}
	mac, err := cardMAC(in.Body.MAC)
	if err != nil {
		return nil, err
	}
	if m, err := s.machine(in.ID); err == nil {
		if why := s.objection(addr, m, nil); why != "" {
			return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("%s %s", addr, why))
		}
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.AssignAddress{MachineID: id, MAC: mac, Address: addr.String(), By: who(ctx)}
	})
}

// objection is Leases.Objection for a machine.
func (s *Server) objection(addr netip.Addr, m *fleet.Machine, leaving []string) string {
	if s.cfg.Leases == nil {
		return ""
	}
	return s.cfg.Leases.Objection(addr, m.IDs.MACs, []string{m.IDs.UUID, m.IDs.Serial}, leaving)
}

func (s *Server) unassign(ctx context.Context, in *unassignIn) (*struct{ Body types.Machine }, error) {
	mac, err := cardMAC(in.MAC)
	if err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.AssignAddress{MachineID: id, MAC: mac, By: who(ctx)}
	})
}

// cardMAC normalises an optional MAC address for the rules.
func cardMAC(s string) (string, error) {
	if s == "" {
		return "", nil
	}
	mac, err := wire.ParseMAC(s)
	if err != nil {
		return "", fieldProblem("mac", err.Error())
	}
	return mac, nil
}
