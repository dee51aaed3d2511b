package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type getSubnetIn struct {
	Address string `path:"address" maxLength:"45" doc:"Network address, such as 10.9.0.0"`
	Bits    string `path:"bits" maxLength:"15" doc:"The prefix length, such as 24"`
}

type addSubnetIn struct {
	DryRun bool `query:"dry_run" doc:"Preview the changes without applying them"`
	Body   types.NewSubnet
}

type changeSubnetIn struct {
	Address string `path:"address" maxLength:"45" doc:"Network address, such as 10.9.0.0"`
	Bits    string `path:"bits" maxLength:"15" doc:"The prefix length, such as 24"`
	DryRun  bool   `query:"dry_run" doc:"Preview the changes without applying them"`
	Body    types.SubnetChange
}

type removeSubnetIn struct {
	Address    string `path:"address" maxLength:"45" doc:"Network address, such as 10.9.0.0"`
	Bits       string `path:"bits" maxLength:"15" doc:"The prefix length, such as 24"`
	DryRun     bool   `query:"dry_run" doc:"Preview the changes without applying them"`
	IfRevision uint64 `query:"if_revision" doc:"Fail with 412 unless the network's settings have this revision"`
}

type subnetResultOut struct{ Body types.SubnetResult }

func (s *Server) networkRoutes() {
	const one = "/networks/{address}/{bits}"
	route(s, http.MethodGet, "/networks", 200, auth.Viewer, "List the networks of all nodes, with their settings", s.listSubnets)
	route(s, http.MethodPost, "/networks", 200, auth.Admin, "Add a relayed network", s.addSubnet)
	route(s, http.MethodGet, one, 200, auth.Viewer, "Get a network's settings", s.getSubnet)
	route(s, http.MethodPatch, one, 200, auth.Admin, "Update or reset network settings", s.changeSubnet)
	route(s, http.MethodDelete, one, 200, auth.Admin, "Remove a network added through the API, or unused network settings", s.removeSubnet)
}

func (s *Server) listSubnets(ctx context.Context, _ *nothing) (*struct{ Body types.SubnetList }, error) {
	nodes := s.askNetworkNodes(ctx)
	list := types.SubnetList{Networks: []types.Subnet{}}
	for _, entry := range s.allNetworks(nodes) {
		list.Networks = append(list.Networks, nodes.view(entry))
	}
	for _, node := range nodes.unreachable {
		list.Unreachable = append(list.Unreachable, node.Name)
	}
	return &struct{ Body types.SubnetList }{list}, nil
}

func (s *Server) getSubnet(ctx context.Context, in *getSubnetIn) (*struct{ Body types.Subnet }, error) {
	if subnet, err := netip.ParsePrefix(in.Address + "/" + in.Bits); err == nil && subnet.Addr().Is6() {
		v, err := s.askAbout(ctx, netip.Prefix{}).existing(s.storedNetwork(subnet)) // it has no leases
		return &struct{ Body types.Subnet }{v}, err
	}
	subnet, err := subnetInPath(in.Address, in.Bits)
	if err != nil {
		return nil, err
	}
	v, err := s.askAbout(ctx, subnet).existing(s.storedNetwork(subnet))
	return &struct{ Body types.Subnet }{v}, err
}

// existing is view for a network that has to exist.
func (n *networkNodes) existing(entry fleet.NetworkSettings) (types.Subnet, error) {
	v := n.view(entry)
	if len(v.Nodes) == 0 && entry.Revision == 0 {
		return v, types.NewProblem(http.StatusNotFound, "network "+entry.Network+" not found; see lpmos network list")
	}
	return v, nil
}

func (s *Server) addSubnet(ctx context.Context, in *addSubnetIn) (*subnetResultOut, error) {
	subnet, err := parseSubnet(in.Body.Network)
	if err != nil {
		return nil, fieldProblem("network", err.Error())
	}
	nodes := s.askAbout(ctx, subnet)
	result, err := s.editSubnet(ctx, nodes, subnet, in.DryRun, func(entry *fleet.NetworkSettings) (err error) {
		// Settings that a network left behind when it was taken out of the files are replaced.
		isInUse := entry.Revision != 0 && len(nodes.view(*entry).Nodes) > 0
		if nodes.inFiles[subnet] || len(entry.Via) > 0 || isInUse {
			p := types.NewProblem(http.StatusConflict, fmt.Sprintf("network %s already exists; change its settings instead", subnet))
			p.Errors = []types.FieldError{{Location: "body.network", Message: p.Detail}}
			return p
		}
		entry.Values = maps.Clone(in.Body.Set)
		entry.Via, err = nodes.resolveVia(in.Body.Via)
		return err
	})
	return &subnetResultOut{result}, err
}

func (s *Server) changeSubnet(ctx context.Context, in *changeSubnetIn) (*subnetResultOut, error) {
	subnet, err := subnetInPath(in.Address, in.Bits)
	if err != nil {
		return nil, err
	}
	change := in.Body
	nodes := s.askAbout(ctx, subnet)
	result, err := s.editSubnet(ctx, nodes, subnet, in.DryRun, func(entry *fleet.NetworkSettings) (err error) {
		if _, err := nodes.existing(*entry); err != nil {
			return err
		}
		if change.IfRevision != nil && *change.IfRevision != entry.Revision {
			return errSubnetChanged(subnet)
		}
		if err := s.checkResets(*entry, change); err != nil {
			return err
		}
		for _, key := range change.Reset {
			delete(entry.Values, key)
		}
		maps.Copy(entry.Values, change.Set)
		if len(change.Via) == 0 {
			return nil
		}
		if len(entry.Via) == 0 {
			return fieldProblem("via", fmt.Sprintf("network %s is defined in a configuration file; change its interface there", subnet))
		}
		entry.Via, err = nodes.resolveVia(change.Via)
		return err
	})
	return &subnetResultOut{result}, err
}

func (s *Server) checkResets(entry fleet.NetworkSettings, change types.SubnetChange) error {
	for _, key := range change.Reset {
		if _, isSet := change.Set[key]; isSet {
			return fieldProblem("reset", clip(key)+" cannot be both set and reset")
		}
		if _, isStored := entry.Values[key]; isStored {
			continue // even if only a newer version knows it
		}
		if _, err := s.cfg.Networks.Normalize(storedSubnet(entry.Network), clip(key), ""); err != nil {
			return fieldProblem("reset", err.Error())
		}
	}
	return nil
}

func (s *Server) removeSubnet(ctx context.Context, in *removeSubnetIn) (*subnetResultOut, error) {
	subnet, err := subnetInPath(in.Address, in.Bits)
	if err != nil {
		return nil, err
	}
	nodes := s.askAbout(ctx, subnet)
	result, err := s.editSubnet(ctx, nodes, subnet, in.DryRun, func(entry *fleet.NetworkSettings) error {
		v, err := nodes.existing(*entry)
		switch {
		case err != nil:
			return err
		case in.IfRevision != 0 && in.IfRevision != entry.Revision:
			return errSubnetChanged(subnet)
		case len(entry.Via) == 0 && nodes.inFiles[subnet]:
			return types.NewProblem(http.StatusConflict, fmt.Sprintf("network %s is defined in the configuration file on node %s; "+
				"remove it there, or reset its settings to use the file's values", subnet, v.Nodes[0].Name))
		case len(entry.Via) == 0 && len(v.Nodes) > 0:
			return types.NewProblem(http.StatusConflict, fmt.Sprintf("network %s was last served by node %s, which is unreachable; "+
				"reset the network settings, or remove the node if it is permanently offline", subnet, v.Nodes[0].Name))
		}
		entry.Via = nil
		entry.Values = nil
		return nil
	})
	return &subnetResultOut{result}, err
}

func errSubnetChanged(subnet netip.Prefix) error {
	return types.NewProblem(http.StatusPreconditionFailed,
		fmt.Sprintf("the settings of network %s were changed in the meantime; review them and try again", subnet))
}

func subnetInPath(address, bits string) (netip.Prefix, error) {
	subnet, err := parseSubnet(address + "/" + bits)
	if err != nil {
		return subnet, types.NewProblem(http.StatusBadRequest, err.Error())
	}
	return subnet, nil
}

func parseSubnet(text string) (netip.Prefix, error) {
	subnet, err := netip.ParsePrefix(strings.TrimSpace(text))
	switch {
	case err == nil && subnet.Addr().Is6():
		return subnet, fmt.Errorf("%s is an IPv6 network, which can only be changed in a node's configuration file; "+
			"edit the interface's ipv6 setting and restart the node", subnet)
	case err != nil:
		return subnet, fmt.Errorf("invalid IPv4 network %.60q; use CIDR notation, such as 10.9.0.0/24", text)
	case subnet != subnet.Masked():
		return subnet, fmt.Errorf("%s is a host address; use the network address %s", subnet, subnet.Masked())
	}
	return subnet, nil
}
