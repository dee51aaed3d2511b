package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// bootEntriesText is a clause that names up to limit network boot entries. It is empty if they are unknown.
func bootEntriesText(entries *fleet.NetbootEntries, limit int) string {
	if entries == nil {
		return ""
	}
	const lead = "; at its last POST, the firmware had "
	names := entries.Names
	if len(names) == 0 {
		return lead + "no PXE boot entry"
	}
	list := `"` + strings.Join(names[:min(limit, len(names))], `", "`) + `"`
	if len(names) > limit {
		list += fmt.Sprintf(" and %d more", len(names)-limit)
	}
	mayBePXE := func(name string) bool { return !strings.Contains(strings.ToUpper(name), "HTTP") }
	if !slices.ContainsFunc(names, mayBePXE) {
		return lead + "no PXE boot entry, only " + list
	}
	return lead + "these network boot entries: " + list
}

// powerProblemText adds the boot entries to a failed network boot, whether a node or a rule has noticed the failure.
func powerProblemText(p *fleet.PowerProblem) string {
	text := fleet.DisplayText(p.Text)
	if p.Is(fleet.ProblemNetboot) && p.Stopped != nil {
		text += bootEntriesText(p.Stopped.BootEntries, 12)
	}
	return text
}
