package api

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// clusterSettings returns what the cluster stores for this node's networks. Unlike GET /networks, it queries no
// other node, so lpmos status stays quick during an outage.
func (s *Server) clusterSettings(interfaces []types.Interface) map[string]types.StoredSubnet {
	all := map[string]types.StoredSubnet{}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, i := range interfaces {
			stored := st.NetworkSettings(i.Network)
			if stored != nil {
				all[stored.Network] = types.StoredSubnet{Via: stored.Via, Values: stored.Values}
			}
		}
	})
	return all
}
