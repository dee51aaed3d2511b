package api

import (
	"context"
	"net/http"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Discoverer searches networks for BMCs. A discovery is known only to the node that runs it.
type Discoverer interface {
	Start(network netip.Prefix, region string, redfishPorts, ipmiPorts []uint16) (types.BMCDiscovery, error)
	Get(id string) (types.BMCDiscovery, error)
	MatchPasswords(id string, list []types.BMCPassword) (types.BMCDiscovery, error)
	LogIn(ctx context.Context, id string, login types.BMCLogin) (types.BMCDiscovery, error)
	Confirm(ctx context.Context, id string, changes int) (types.BMCDiscovery, error)
	End(id string) error
}

type discoveryID struct {
	ID string `path:"id" maxLength:"64"`
}

type discoveryPasswordsIn struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.BMCPasswords
}

type discoveryLoginIn struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.BMCLogin
}

type discoveryConfirmIn struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.BMCConfirmation
}

type discoveryOut = struct{ Body types.BMCDiscovery }

func (s *Server) discoveryRoutes() {
	route(s, http.MethodPost, "/bmc-discoveries", 201, auth.Admin, "Start scanning a network for BMCs (sends no credentials)", s.startDiscovery)
	route(s, http.MethodGet, "/bmc-discoveries/{id}", 200, auth.Admin, "Get a BMC discovery from the node running it", s.getDiscovery)
	route(s, http.MethodPost, "/bmc-discoveries/{id}/passwords", 200, auth.Admin, "Match a delivery list to the discovered hosts (sends no credentials)", s.matchPasswords)
	route(s, http.MethodPost, "/bmc-discoveries/{id}/login", 200, auth.Admin, "Log in once to each discovered BMC and match it to a machine", s.logInDiscovery)
	route(s, http.MethodPost, "/bmc-discoveries/{id}/confirm", 200, auth.Admin, "Save the discovered BMCs", s.confirmDiscovery)
	route(s, http.MethodDelete, "/bmc-discoveries/{id}", 204, auth.Admin, "Stop and delete a BMC discovery", s.endDiscovery)
}

func (s *Server) discover(step func(Discoverer) (types.BMCDiscovery, error)) (*discoveryOut, error) {
	if s.cfg.Discoverer == nil {
		return nil, types.NewProblem(http.StatusNotFound, "BMC control is not available on this node")
	}
	discovery, err := step(s.cfg.Discoverer)
	return &discoveryOut{discovery}, err
}

func (s *Server) startDiscovery(_ context.Context, in *struct{ Body types.BMCDiscoveryRequest }) (*discoveryOut, error) {
	network, err := parseBMCNetwork(in.Body.Network)
	if err != nil {
		return nil, err
	}
	redfish, err := parsePorts("redfish_ports", in.Body.RedfishPorts, 443)
	if err != nil {
		return nil, err
	}
	ipmi, err := parsePorts("ipmi_ports", in.Body.IPMIPorts, 623)
	if err != nil {
		return nil, err
	}
	return s.discover(func(d Discoverer) (types.BMCDiscovery, error) { return d.Start(network, in.Body.Region, redfish, ipmi) })
}

func parsePorts(field string, numbers []int, usual uint16) (ports []uint16, err error) {
	if len(numbers) == 0 {
		return []uint16{usual}, nil
	}
	for _, n := range numbers {
		if n < 0 || n > 65535 {
			return nil, fieldProblem(field, "port must be between 1 and 65535, or 0 to skip the protocol")
		}
		if n != 0 && !slices.Contains(ports, uint16(n)) {
			ports = append(ports, uint16(n))
		}
	}
	return ports, nil
}

func (s *Server) getDiscovery(_ context.Context, in *discoveryID) (*discoveryOut, error) {
	return s.discover(func(d Discoverer) (types.BMCDiscovery, error) { return d.Get(in.ID) })
}

func (s *Server) matchPasswords(_ context.Context, in *discoveryPasswordsIn) (*discoveryOut, error) {
	return s.discover(func(d Discoverer) (types.BMCDiscovery, error) { return d.MatchPasswords(in.ID, in.Body.Passwords) })
}

func (s *Server) logInDiscovery(ctx context.Context, in *discoveryLoginIn) (*discoveryOut, error) {
	return s.discover(func(d Discoverer) (types.BMCDiscovery, error) { return d.LogIn(ctx, in.ID, in.Body) })
}

func (s *Server) confirmDiscovery(ctx context.Context, in *discoveryConfirmIn) (*discoveryOut, error) {
	return s.discover(func(d Discoverer) (types.BMCDiscovery, error) { return d.Confirm(ctx, in.ID, in.Body.Changes) })
}

func (s *Server) endDiscovery(_ context.Context, in *discoveryID) (*nothing, error) {
	_, err := s.discover(func(d Discoverer) (types.BMCDiscovery, error) { return types.BMCDiscovery{}, d.End(in.ID) })
	return nil, err
}
