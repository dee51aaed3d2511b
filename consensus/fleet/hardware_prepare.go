package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// The node that proposes a command applies its vendor lists here, and the command carries the result
// (hardware_carried.go). This file runs before the log, and can change without a level.

// classify returns the command with everything that its rule has to know about hardware.
func (s *State) classify(c Command, lists quirks.Lists) Command {
	if s.level < LevelHosts {
		return c
	}
	switch b := c.Body.(type) {
	case ReportMachine:
		c.Body = s.classifyReport(b, lists)
	case SurveyMachine:
		c.Body = s.classifySurvey(b, lists)
	case PutMachines:
		b.Edits = s.classifyEdits(b.Edits, lists)
		c.Body = b
	case PutBMC:
		c.Body = s.classifyTrust(b)
	case MoveBMC:
		b.Match = s.matchBMC(s.machines[b.MachineID], b.Identity)
		c.Body = b
	case AdoptBMCs:
		c.Body = s.matchRows(b, c)
	}
	return c
}

func (s *State) classifyReport(b ReportMachine, lists quirks.Lists) ReportMachine {
	b.Classification = classifyInventory(&b.Inventory, lists)
	b.Comparison = nil
	report, ids := b.tidied(s.level)
	known, _ := s.identify(&ids, report)
	if known != nil && !known.Expected() {
		b.Comparison = compareReports(known, &report.Inventory, lists)
	}
	return b
}

func (s *State) classifySurvey(b SurveyMachine, lists quirks.Lists) SurveyMachine {
	report, hasUplink := b.asReport()
	if hasUplink {
		report = s.classifyReport(report, lists)
		b.Classification = report.Classification
		b.Comparison = report.Comparison
	}
	return b
}

func classifyInventory(inv *wire.Inventory, lists quirks.Lists) *Classification {
	c := &Classification{
		PlaceholderUUID:     lists.PlaceholderUUID(inv.System.UUID),
		PlaceholderSerial:   lists.Placeholder(inv.System.Serial),
		PlaceholderAssetTag: lists.Placeholder(inv.System.AssetTag),
	}
	own := lists.MACs(inv)
	for _, mac := range inv.AllMACs() {
		if !slices.Contains(own, mac) {
			c.BMCMACs = append(c.BMCMACs, mac)
		}
	}
	return c
}

// compareReports classifies both inventories with the same lists, so a new entry in a list is no change of hardware.
func compareReports(known *Machine, inv *wire.Inventory, lists quirks.Lists) *Comparison {
	c := &Comparison{
		MachineID:         known.ID,
		InventoryRevision: known.InventoryRevision,
		SameHardware:      lists.SameHardware(known.Inventory, inv),
	}
	for _, h := range lists.Changes(known.Inventory, inv) {
		c.Changes = append(c.Changes, HardwareChange{Part: PartKind(h.Part), Name: h.Name, Was: h.Was, Is: h.Is})
	}
	return c
}

// classifyEdits returns a copy of the edits that says which serials are placeholders.
func (s *State) classifyEdits(edits []MachineEdit, lists quirks.Lists) []MachineEdit {
	edits = slices.Clone(edits)
	for i, e := range edits {
		if s.level >= LevelHosts && e.Serial != "" {
			edits[i].PlaceholderSerial = new(lists.Placeholder(e.Serial))
		}
	}
	return edits
}

// classifiedEdits is classifyEdits with this build's lists, for dry runs.
func (s *State) classifiedEdits(edits []MachineEdit) []MachineEdit {
	return s.classifyEdits(edits, quirks.Current())
}

// PlanEdit works out what an edit would do, and changes nothing.
func (s *State) PlanEdit(e MachineEdit, at time.Time) EditResult {
	return s.planEdit(s.classifiedEdits([]MachineEdit{e})[0], at)
}

func (s *State) classifyTrust(b PutBMC) PutBMC {
	b.Overrules = nil
	m := s.machines[b.MachineID]
	if b.Pin == nil || m == nil || m.Power.Problem == nil || m.Power.Problem.Identity == nil {
		return b
	}
	b.Overrules = new(m.withoutPlaceholders().differenceFrom(*m.Power.Problem.Identity, proof{}) != "")
	return b
}

// matchBMC says whether a BMC belongs to m, which is nil for a new machine.
func (s *State) matchBMC(m *Machine, seen BMCIdentity) *BMCMatch {
	seen = seen.Clean()
	if m == nil {
		match := &BMCMatch{Identity: seen}
		others := s.MachinesOfBMC(BMCIdentity{UUID: seen.UUID, MACs: seen.MACs}) // a serial may be shared
		if len(others) > 0 {
			match.Owner = others[0].Name
		}
		return match
	}
	seen = m.Power.CompleteIdentity(seen)
	match := &BMCMatch{Input: m.matchInput(), Identity: seen}
	verdict := s.WeighBMC(m, seen)
	if !verdict.Allows() {
		match.Mismatch = cmp.Or(verdict.Why, "the BMC does not belong to this machine")
	}
	return match
}

// matchRows tries the rows on a copy of the state, since each row has to see those before it.
func (s *State) matchRows(b AdoptBMCs, c Command) AdoptBMCs {
	if len(b.BMCs) > MaxEdits {
		return b // the rule refuses it
	}
	trial := s.Clone()
	b.BMCs = slices.Clone(b.BMCs)
	for i := range b.BMCs {
		b.BMCs[i].Match = trial.matchRow(b.BMCs[i])
		_, _ = trial.adoptBMC(b, b.BMCs[i], c) // the rule reports a refusal
	}
	return b
}

func (s *State) matchRow(found FoundBMC) *BMCMatch {
	if found.NewName != "" {
		return s.matchBMC(nil, found.Identity)
	}
	return s.matchBMC(s.machines[found.MachineID], found.Identity)
}

// AdoptBMC stores one row of a discovery. It is for trying rows on a Clone.
func (s *State) AdoptBMC(b AdoptBMCs, found FoundBMC, c Command) (*Machine, error) {
	found.Match = s.matchRow(found)
	return s.adoptBMC(b, found, c)
}
