package api

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Regions lists every region anything is in, this node's own first.
func Regions(s *fleet.State, own string) []types.Region {
	var out []types.Region
	at := map[string]int{}
	of := func(id string) *types.Region {
		i, ok := at[id]
		if !ok {
			i = len(out)
			at[id] = i
			out = append(out, types.Region{ID: id, Name: id})
		}
		return &out[i]
	}
	of(own)
	for _, n := range s.Nodes() {
		of(n.RegionID).Nodes++
	}
	for _, m := range s.Machines() {
		of(m.RegionID).Machines++
	}
	for _, t := range s.CurrentTasks() {
		if t.Open() {
			of(t.RegionID).Tasks++
		}
	}
	return out
}
