package api

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// dropForeignRegions clears region cells that match no node's region, unless the caller mapped the column explicitly.
// Other tools use that heading for values such as EMEA, which would separate a machine from its node.
func (s *Server) dropForeignRegions(columns []hostlist.Column, rows []hostlist.Row) (warnings []string) {
	if slices.ContainsFunc(columns, func(c hostlist.Column) bool { return c.Field == "region" && c.Mapped }) {
		return nil
	}
	regions := map[string]bool{"": true}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, n := range st.Nodes() {
			regions[n.RegionID] = true
		}
	})
	example := ""
	for i := range rows {
		if !regions[rows[i].Region] {
			example = rows[i].Region
			rows[i].Region = ""
		}
	}
	if example == "" {
		return nil
	}
	return []string{fmt.Sprintf("regions that have no node, such as %.60q, were skipped; "+
		"to import them anyway, map the column to the region field", example)}
}
