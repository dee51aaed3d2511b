package api

import (
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// addBMCPassword seals a list's password into the edit of its row. Sealing gives other bytes each time,
// so for a password that is stored already, the stored ones are sent: the rules then see no change.
func (s *Server) addBMCPassword(e *fleet.MachineEdit, password hostlist.Password) (err error) {
	if password == "" {
		return nil
	}
	var known *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { known = st.PlanEdit(*e, s.cfg.Now()).Before })
	e.BMCPassword, err = s.seal(new(string(password)))
	if err == nil && known != nil && s.cfg.BMCs.Matches(known.Power.Password, string(password)) {
		e.BMCPassword = new(known.Power.Password)
	}
	return err
}

// hideCells takes what a refused row has written out of its outcome, because its cells may have slipped.
func (s *Server) hideCells(o *types.Outcome, row hostlist.Row) {
	if o.Field == "bmc_password" { // the other cells have passed their checks
		return
	}
	o.Name = ""
	s.cfg.Cluster.View(func(st *fleet.State) {
		if m := st.Machine(o.MachineID); m != nil {
			o.Name = m.Name
		}
	})
	field, _ := fleet.RecordFieldOf(o.Field)
	mayQuote := field.Choices != nil
	switch o.Field {
	case "name":
		mayQuote = !plain.ValidFQDN(row.Name) // otherwise it is another machine's
	case "serial", "disk", "preset", "labels", "bmc":
		mayQuote = true
	}
	if mayQuote {
		o.Problem = hostlist.Unquoted(o.Field)
	}
}

// passwordAdvice says whether a list with BMC passwords may be deleted. It may be the only copy of them.
func passwordAdvice(listed []hostlist.Row, results []types.HostRow) []string {
	var hasPasswords, hasRefused, lacksBMC bool
	for i, row := range listed {
		hasPasswords = hasPasswords || row.BMCPassword != ""
		if results[i].Result == "refused" {
			hasRefused = true
		} else if row.BMCPassword != "" && !results[i].Edit.After.HasBMC() {
			lacksBMC = true
		}
	}
	switch {
	case !hasPasswords:
		return nil
	case lacksBMC:
		return []string{"keep the file: BMC passwords are not stored for machines without a BMC address; to find the BMCs, run lpmos bmc discover NETWORK --passwords FILE"}
	case hasRefused:
		return []string{"keep the file: the BMC passwords of rejected rows are not stored"}
	}
	return []string{"the BMC passwords are stored encrypted and never shown; delete the file after the import"}
}
