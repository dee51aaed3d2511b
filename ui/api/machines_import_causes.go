package api

import (
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// blameUnreadRows names the cause where a row waits for one that was refused before the rules saw it.
// They take the machine of that row for one that is not in the list.
func blameUnreadRows(results []types.HostRow, rows []hostlist.Row, known []*fleet.Machine) {
	type holding struct{ field, value string }
	holders := map[holding]*fleet.Machine{}
	for i, m := range known {
		if m == nil || results[i].Result != "refused" || results[i].Edit.Refusal != nil {
			continue
		}
		if !strings.EqualFold(rows[i].Name, m.Name) && rows[i].Name != "" {
			holders[holding{"name", strings.ToLower(m.Name)}] = m
		}
		if rows[i].IP() != m.IP() {
			holders[holding{"address", m.IP()}] = m
		}
	}
	wanted := func(i int) holding {
		if results[i].Field == "name" {
			return holding{"name", strings.ToLower(rows[i].Name)}
		}
		return holding{results[i].Field, rows[i].IP()}
	}
	causes := map[string]*fleet.Machine{} // by the machine that the rules take for the cause
	for i, r := range results {
		held := wanted(i)
		m := holders[held]
		if m == nil || r.Edit.Refusal == nil || r.Edit.Refusal.Code != fleet.Conflict {
			continue
		}
		results[i].Problem = fleet.StaysWith(held.field, held.value, m.Name, m.Name).Message
		causes[r.MachineID] = m
	}
	for i, r := range results {
		if r.Edit.Cause != nil && causes[r.Edit.Cause.ID] != nil {
			held := wanted(i)
			results[i].Problem = fleet.StaysWith(held.field, held.value, r.Edit.Holder.Name, causes[r.Edit.Cause.ID].Name).Message
		}
	}
}
