package fleet

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// A list of edits is validated against its end state, so one row may take a name or address that another row frees. If
// that other row is refused, its machine keeps the name or address, and the row that depended on it is refused too.

// listPlan holds the intermediate state of PlanList. Rows are indexes into edits.
type listPlan struct {
	before  *State
	edits   []MachineEdit
	results []EditResult
	rowOf   map[string]int // the first row about each known machine
	heirs   map[int][]heir // the rows that count on a row
	rivals  map[int]int    // for a refused row, the earlier one that has got its name or address
}

// heir is a row that gets the name or the address which another row gives up.
type heir struct {
	row          int
	field, value string
	holder       *Machine
}

// PlanList works out what a list of edits would do, and changes nothing. object may refuse a row that the
// rules accept. The edits that are returned and not refused do just that in PutMachines, in their order,
// however they are split into commands.
func (s *State) PlanList(edits []MachineEdit, at time.Time, object func(MachineEdit, EditResult) *Error) ([]MachineEdit, []EditResult) {
	p := listPlan{before: s, edits: s.classifiedEdits(edits), results: make([]EditResult, len(edits)),
		rowOf: map[string]int{}, heirs: map[int][]heir{}, rivals: map[int]int{}}
	if s.level >= LevelConsent {
		p.findHeirs()
	}
	// Refusals are passed down whole chains at once, so the second trial only confirms the rest.
	p.try(at, object)
	for p.refuseHeirs() {
		p.try(at, object)
	}
	p.explainRivals()
	return p.edits, p.results
}

// findHeirs lets each row take what the row of another machine gives up.
func (p *listPlan) findHeirs() {
	for row, e := range slices.Backward(p.edits) {
		if p.before.hasPlaceholderSerial(e) {
			e.Serial = ""
		}
		if m, _ := p.before.editTarget(e); m != nil {
			p.rowOf[m.ID] = row
		}
	}
	for row, e := range p.edits {
		if holder := p.before.named(e.Name); holder != nil {
			giver, listed := p.rowOf[holder.ID]
			if listed && p.edits[giver].givesUpName(holder) {
				p.edits[row].NameFrom = holder.ID
				p.heirs[giver] = append(p.heirs[giver], heir{row, "name", holder.Name, holder})
			}
		}
		if holder := p.before.MachineByAddress(e.ip()); holder != nil {
			giver, listed := p.rowOf[holder.ID]
			givesOther := giver != row && p.edits[giver].givesUpOtherAddress(holder, e.ip())
			if listed && (givesOther || p.edits[giver].givesUpAddress(holder, e.ip())) {
				p.edits[row].AddressFrom = holder.ID
				p.heirs[giver] = append(p.heirs[giver], heir{row, "address", e.ip(), holder})
			}
		}
		if p.before.level >= LevelEvidence && len(e.OtherAddresses) > 0 {
			p.findGiversOfOthers(row)
		}
	}
}

func (p *listPlan) findGiversOfOthers(row int) {
	for _, ip := range slices.Sorted(maps.Values(p.edits[row].OtherAddresses)) {
		holder := p.before.MachineByAddress(ip)
		if holder == nil {
			continue
		}
		giver, listed := p.rowOf[holder.ID]
		if !listed || giver == row {
			continue
		}
		if e := p.edits[giver]; e.givesUpAddress(holder, ip) || e.givesUpOtherAddress(holder, ip) {
			p.edits[row].OthersFrom = append(p.edits[row].OthersFrom, holder.ID)
			p.heirs[giver] = append(p.heirs[giver], heir{row, "address", ip, holder})
		}
	}
}

// givesUpOtherAddress reports whether the edit replaces or removes ip as the address of one of m's further NICs.
func (e MachineEdit) givesUpOtherAddress(m *Machine, ip string) bool {
	_, isGiven := e.OtherAddresses[nicWith(m.FurtherAddresses(), ip)]
	return isGiven && !e.hasAddress(ip)
}

func (e MachineEdit) hasAddress(ip string) bool {
	return e.ip() == ip || nicWith(e.OtherAddresses, ip) != ""
}

func (e MachineEdit) givesUpName(m *Machine) bool {
	return e.Name != "" && !strings.EqualFold(e.Name, m.Name)
}

// givesUpAddress reports whether the edit replaces ip, which is either the address in m's record or the address that
// the same NIC has kept from a lease. The addresses of m's other NICs are kept.
func (e MachineEdit) givesUpAddress(m *Machine, ip string) bool {
	if e.Address == nil || e.ip() == ip || slices.Contains(slices.Collect(maps.Values(m.OtherAddresses)), ip) {
		return false
	}
	card := m.AddressCard()
	if len(e.MACs) > 0 && m.IDs.has(e.MACs[0]) {
		card = e.MACs[0]
	}
	return ip == m.IP() || e.ip() != "" && ip == m.Addresses[card]
}

// try applies the rows that are not refused yet to a copy of the state, so that each sees those before it.
func (p *listPlan) try(at time.Time, object func(MachineEdit, EditResult) *Error) {
	trial := newHandover(p.before.Clone())
	taken := map[string]int{} // the rows that have passed, by machine
	for row, e := range p.edits {
		if p.results[row].Refusal != nil {
			continue
		}
		r := trial.put(e, Command{At: at}, func(r EditResult) *Error {
			if _, twice := taken[r.After.ID]; twice {
				return conflictIn("macs", "duplicate of machine %s earlier in the list; correct one of the rows", r.Before.Name)
			}
			return object(e, r)
		})
		r.changes, trial.state.events = nil, trial.state.events[:0] // nobody reads those of a trial
		p.results[row] = r
		if r.Refusal == nil {
			taken[r.After.ID] = row
			continue
		}
		if rival := trial.state.inTheWay(e, r.Refusal); rival != nil {
			if earlier, listed := taken[rival.ID]; listed {
				p.rivals[row] = earlier
			}
		}
	}
	for row, r := range p.results {
		if r.twinWarning != "" && trial.state.only(keySerial, r.After.IDs.Serial) != nil {
			p.results[row].Warnings = without(r.Warnings, r.twinWarning)
		}
	}
}

// inTheWay returns the machine whose name or address an edit was refused for, or nil.
func (s *State) inTheWay(e MachineEdit, refusal *Error) *Machine {
	switch {
	case refusal.Code == Conflict && refusal.Field == "name":
		return s.rivalForName(e)
	case refusal.Code == Conflict && refusal.Field == "address":
		return s.MachineByAddress(e.ip())
	}
	return nil
}

// refuseHeirs refuses the rows that count on a refused one, and reports whether there were any.
func (p *listPlan) refuseHeirs() (found bool) {
	var causes []int
	for row, r := range p.results {
		if r.Refusal != nil && len(p.heirs[row]) > 0 {
			causes = append(causes, row)
		}
	}
	for _, cause := range causes {
		first := p.heirs[cause][0].holder
		for queue := slices.Clone(p.heirs[cause]); len(queue) > 0; queue = queue[1:] {
			h := queue[0]
			if p.results[h.row].Refusal != nil {
				continue
			}
			p.results[h.row] = EditResult{Before: p.results[h.row].Before, Holder: h.holder, Cause: first,
				Refusal: StaysWith(h.field, h.value, h.holder.Name, first.Name)}
			queue = append(queue, p.heirs[h.row]...)
			found = true
		}
	}
	return found
}

// StaysWith refuses a name or an address whose holder keeps it because the row of cause is refused.
func StaysWith(field, value, holder, cause string) *Error {
	if holder == cause {
		return conflictIn(field, "machine %s still has the %s %s because its row was rejected; correct that row", holder, field, value)
	}
	return conflictIn(field, "machine %s still has the %s %s because its change depends on machine %s, whose row was rejected; correct that row", holder, field, value, cause)
}

// explainRivals corrects refusals which say that a machine has something, if its row was refused afterwards.
func (p *listPlan) explainRivals() {
	for row, earlier := range p.rivals {
		if p.results[earlier].Refusal == nil {
			continue
		}
		field := p.results[row].Refusal.Field
		p.results[row].Refusal = conflictIn(field, "an earlier row has the same %s; correct one of the rows", field)
	}
}
