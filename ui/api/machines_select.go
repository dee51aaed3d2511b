package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/filter"
	"github.com/lpmos/lpmos/ui/namerange"
)

// selected returns the chosen machines in the natural order of their names. It refuses an empty Selection.
func (s *Server) selected(sel types.Selection) (chosen []*fleet.Machine, err error) {
	switch {
	case sel.Select == "" && len(sel.Machines) == 0:
		return nil, fieldProblem("select", "no machines selected; specify machine names or a filter (* selects all)")
	case sel.Select != "" && len(sel.Machines) > 0:
		return nil, fieldProblem("select", "specify either a filter or a list of machines, not both")
	case sel.Select != "":
		if chosen, _, err = s.matching(s.Picture(), sel.Select); err != nil {
			return nil, err
		}
	}
	var keys []string
	s.cfg.Cluster.View(func(st *fleet.State) { keys, err = expandRanges(st, sel.Machines) })
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		m, err := s.machine(key)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, m)
	}
	slices.SortFunc(chosen, func(a, b *fleet.Machine) int {
		return cmp.Or(shared.CompareNames(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return slices.CompactFunc(chosen, func(a, b *fleet.Machine) bool { return a.ID == b.ID }), nil
}

// expandRanges replaces each range, such as node[01-04], with its names. An exact name or serial is kept.
func expandRanges(st *fleet.State, words []string) (keys []string, _ error) {
	expanded := 0
	for _, word := range words {
		if !namerange.Contains(word) || len(st.MachinesByName(word))+len(st.MachinesBySerial(word)) > 0 {
			keys = append(keys, word)
			continue
		}
		names, err := namerange.Expand(word)
		if err != nil {
			return nil, fieldProblem("machines", err.Error())
		}
		expanded += len(names)
		if expanded > namerange.MaxNames {
			return nil, fieldProblem("machines", fmt.Sprintf("the ranges have more than %d names in total", namerange.MaxNames))
		}
		keys = append(keys, names...)
	}
	return keys, nil
}

// matching returns the machines that match a filter, in the picture's order, or else why none does.
func (s *Server) matching(p *view.Picture, query string) (out []*fleet.Machine, whyNone string, err error) {
	return s.matchingAmong(p.Machines, p, query)
}

// filterChunk is how many machines are filtered at a time while a page fills.
const filterChunk = 256

// matchingPage is matching for a list. It may leave out all but the page's machines and the first one after them.
func (s *Server) matchingPage(p *view.Picture, in *listMachinesIn) (out []*fleet.Machine, whyNone string, err error) {
	f, err := filter.Parse(in.Select, labelsOf(p.Machines))
	if err != nil || in.Select == "" || in.Select == "*" || in.Phase != "" || f.NeedsCheck() {
		return s.matching(p, in.Select)
	}
	inRange := slices.DeleteFunc(slices.Clone(p.Machines), func(m *fleet.Machine) bool { return !in.inRange(m) })
	var unmatched [][]filter.Machine
	for chunk := range slices.Chunk(inRange, filterChunk) {
		candidates := matchingRecords(f, chunk, p.Task)
		subjects := s.filterSubjects(candidates, p, f.Reads())
		for i, m := range candidates {
			if f.Match(subjects[i]) {
				out = append(out, m)
			}
		}
		if len(out) > in.Limit {
			break
		}
		if len(out) == 0 {
			unmatched = append(unmatched, subjects)
		}
	}
	if len(out) > 0 {
		return out, "", nil
	}
	if subjects := slices.Concat(unmatched...); len(subjects) == len(p.Machines) {
		return nil, cmp.Or(whereDiskWas(in.Select, p.Machines), f.Explain(subjects)), nil
	}
	return s.matching(p, in.Select) // the explanation is about the whole fleet
}

// matchingAmong is matching for other machines than the picture's, which supplies their tasks.
func (s *Server) matchingAmong(all []*fleet.Machine, p *view.Picture, query string) (out []*fleet.Machine, whyNone string, err error) {
	if query == "" || (query == "*" && len(all) > 0) {
		return all, "", nil
	}
	f, err := filter.Parse(query, labelsOf(all))
	if err != nil {
		return nil, "", fieldProblem("select", err.Error())
	}
	// Presenting a machine costs far more than reading its record, so records rule out what they can.
	candidates := all
	if !f.NeedsCheck() {
		candidates = matchingRecords(f, all, p.Task)
		if f.Reads() == filter.ReadsRecord && len(candidates) > 0 {
			return candidates, "", nil
		}
	}
	subjects := s.filterSubjects(candidates, p, f.Reads())
	if err := f.Check(subjects); err != nil {
		return nil, "", fieldProblem("select", err.Error())
	}
	for i, m := range candidates {
		if f.Match(subjects[i]) {
			out = append(out, m)
		}
	}
	if len(out) > 0 {
		return out, "", nil
	}
	if len(candidates) < len(all) { // the explanation is about the whole fleet
		subjects = s.filterSubjects(all, p, f.Reads())
	}
	return nil, cmp.Or(whereDiskWas(query, all), f.Explain(subjects)), nil
}

// machine is findMachine in the current state.
func (s *Server) machine(key string) (m *fleet.Machine, err error) {
	s.cfg.Cluster.View(func(st *fleet.State) { m, err = findMachine(st, key) })
	return m, err
}

// findMachine finds a machine by ID, MAC, name or serial, in that order: 404 for none, 409 for several.
func findMachine(st *fleet.State, key string) (*fleet.Machine, error) {
	if m := st.Machine(key); m != nil {
		return m, nil
	}
	mac, _ := wire.ParseMAC(key) // no machine has the empty MAC
	if m := st.MachineByMAC(mac); m != nil {
		return m, nil
	}
	found, have := st.MachinesByName(key), "are named"
	if len(found) == 0 {
		found, have = st.MachinesBySerial(key), "have serial"
	}
	switch len(found) {
	case 0:
		return nil, types.NewProblem(http.StatusNotFound, "machine "+clip(key)+" not found")
	case 1:
		return found[0], nil
	}
	return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("%d machines %s %s; use a MAC or an ID, such as %s or %s", len(found), have, clip(key), found[0].ID, found[1].ID))
}
