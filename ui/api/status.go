package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// shownSightings and shownMachines are how many of each the network view holds.
const (
	shownSightings = 200
	shownMachines  = 200
)

type wireMAC struct {
	MAC string `path:"mac" maxLength:"64" doc:"MAC address in any common notation, such as 52:54:00:12:34:56"`
}

func (s *Server) clusterRoutes() {
	route(s, http.MethodGet, "/regions", 200, auth.Viewer, "List regions", s.listRegions)
	route(s, http.MethodGet, "/stats", 200, auth.Viewer, "Get fleet statistics", s.getStats)
	route(s, http.MethodGet, "/health", 200, auth.Viewer, "Get this node's health", s.getHealth)
	route(s, http.MethodGet, "/network", 200, auth.Viewer, "Get this node's network activity", s.getNetwork)

	route(s, http.MethodGet, "/wire/{mac}", 200, auth.Viewer, "Get boot events for any MAC address", s.getWire)
}

func (s *Server) listRegions(context.Context, *struct{}) (*struct{ Body types.RegionList }, error) {
	var list types.RegionList
	s.cfg.Cluster.View(func(st *fleet.State) { list.Regions = Regions(st, s.cfg.Region) })
	return &struct{ Body types.RegionList }{list}, nil
}

func (s *Server) getStats(ctx context.Context, _ *struct{}) (*struct{ Body types.Stats }, error) {
	stats := view.WithExamples(s.fullCount(s.Picture()), view.MaxExamples)
	return &struct{ Body types.Stats }{view.StatsFor(auth.CallerOf(ctx).Role, stats)}, nil
}

func (s *Server) getNetwork(context.Context, *struct{}) (*struct{ Body types.Network }, error) {
	n := types.Network{Interfaces: s.cfg.Sightings.Interfaces(), Counters: s.cfg.Sightings.Counters(), Transfers: s.cfg.Sightings.Transfers(), Sightings: s.cfg.Sightings.Recent(shownSightings)}
	if n.Interfaces == nil {
		n.Interfaces = []types.Interface{}
	}
	if n.Counters == nil {
		n.Counters = map[string]uint64{}
	}
	if n.Sightings == nil {
		n.Sightings = []types.Sighting{}
	}
	n.ClusterSettings = s.clusterSettings(n.Interfaces)
	n.Machines = s.named(s.cfg.Sightings.SeenClients(shownMachines))
	n.Dropped = append([]types.DroppedRequests{}, s.cfg.Sightings.Dropped()...)
	return &struct{ Body types.Network }{n}, nil
}

// named adds the ID and name of each known machine.
func (s *Server) named(seen []types.SeenClient) []types.SeenClient {
	out := append([]types.SeenClient{}, seen...)
	s.cfg.Cluster.View(func(st *fleet.State) {
		for i := range out {
			if m := st.MachineByMAC(out[i].MAC); m != nil {
				out[i].MachineID, out[i].Name = m.ID, m.Name
			}
		}
	})
	return out
}

func (s *Server) getWire(_ context.Context, in *wireMAC) (*struct{ Body types.Wire }, error) {
	mac, err := wire.ParseMAC(in.MAC)
	if err != nil {
		return nil, types.NewProblem(http.StatusNotFound, err.Error())
	}
	var m *fleet.Machine
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) {
		if m = st.MachineByMAC(mac); m != nil {
			t = st.Task(m.TaskID)
		} else {
			t = st.TaskForMAC(mac)
		}
	})
	macs := []string{mac}
	if m != nil {
		macs = m.IDs.MACs
	}
	seen := s.events(macs)
	if m == nil && t == nil && len(seen) == 0 {
		return nil, types.NewProblem(http.StatusNotFound, "no activity from "+clip(in.MAC)+" on this cluster's networks, and no machine or task has that address")
	}
	w := types.Wire{SeenClient: types.SeenClient{MAC: mac, Stall: s.Presenter().StallOf(macs...)}, Timeline: view.Timeline(seen, m, t)}
	if m != nil {
		w.MachineID, w.Name, w.Address = m.ID, m.Name, m.AddressOf(mac)
	}
	for _, sg := range seen {
		if sg.Kind != "stall" {
			w.At, w.Text, w.Node = sg.At, sg.Text, sg.Node
		}
	}
	return &struct{ Body types.Wire }{w}, nil
}
