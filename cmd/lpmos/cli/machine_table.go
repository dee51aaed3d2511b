package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// PhaseWord is what people call a phase.
func PhaseWord(phase types.Phase) string { return view.PhaseWord(phase) }

// StateWord is a machine's state for people.
func StateWord(m types.Machine) string { return m.State }

// MachineDetail is the node's description of a machine, followed by its health and how long it has been unseen.
func MachineDetail(m types.Machine, now time.Time) string {
	text := m.Detail
	if m.Power.Critical {
		text += "; health Critical"
	} else if m.Health == wire.GradeBad && !m.Storage.Degraded() {
		text += "; health bad"
	}
	switch unseen := now.Sub(m.UnseenSince); {
	case m.UnseenSince.IsZero():
	case unseen >= 48*time.Hour:
		text += fmt.Sprintf("; not seen for %d days", unseen/(24*time.Hour))
	case unseen >= 2*time.Hour:
		text += fmt.Sprintf("; not seen for %d h", unseen/time.Hour)
	default:
		text += fmt.Sprintf("; not seen for %d min", max(1, unseen/time.Minute))
	}
	return text
}

// AllocationText says who holds a machine, for what and for how long.
func AllocationText(a *types.Allocation) string {
	text := fmt.Sprintf("%s, for %q, since %s", a.Holder, a.Purpose, When(a.Since))
	if !a.Until.IsZero() {
		text += ", until " + When(a.Until)
	}
	if !a.SuspendedUntil.IsZero() {
		text += ", expiry suspended by a restore (was " + When(a.SuspendedUntil) + ")"
	}
	return text
}

// MemberText says how a machine stands in its pool. m may be nil.
func MemberText(m *types.PoolMember) string {
	switch {
	case m == nil:
		return ""
	case m.Held() != nil:
		return "allocated from pool " + m.Pool + " to " + AllocationText(m.Allocation)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s in pool %s: %s", m.State, m.Pool, m.Problem), ": ")
}

// MachineTable shows machines that a command is about to change.
func MachineTable(w io.Writer, all []types.Machine) error {
	list := listView{listing: machineListing, notes: w}
	return list.write(w, func(w io.Writer) { ShowMachines(w, all) })
}

// ShowMachines has columns for labels and pools only if there are any.
func ShowMachines(w io.Writer, all []types.Machine) {
	names := []string{"id", "name", "state", "serial", "mac", "address", "detail"}
	if IsArranged(w) {
		names = append(names, "image", "power")
	}
	if slices.ContainsFunc(all, func(m types.Machine) bool { return len(m.Labels) > 0 }) {
		names = append(names, "labels")
	}
	if slices.ContainsFunc(all, func(m types.Machine) bool { return m.Pool != nil }) {
		names = append(names, "pool", "holder", "purpose", "until")
	}
	var columns []shared.MachineColumn
	for _, name := range names {
		columns = append(columns, MachineColumns[MachineColumnIndex(name)])
	}
	ShowMachineColumns(w, all, columns)
}

func ShowMachineColumns(w io.Writer, all []types.Machine, columns []shared.MachineColumn) {
	if IsArranged(w) {
		all = shared.SortedByName(all)
	}
	cells := make([]any, len(columns))
	for i, column := range columns {
		cells[i] = strings.ToUpper(column.Name)
	}
	Header(w, cells...)
	for _, m := range all {
		row := shared.NewMachineRow(m)
		for i, column := range columns {
			cells[i] = column.Value(row)
			if column.Name == "state" { // CSV has the value of the API
				cells[i] = StateWord(m)
			}
		}
		Row(w, cells...)
	}
}

// MachineColumns are all the columns that are not labels.
var MachineColumns = slices.Concat(shared.MachineColumns, []shared.MachineColumn{
	{Name: "detail", Value: func(m *shared.MachineRow) string { return MachineDetail(m.Machine, time.Now()) }},
	{Name: "protected", Value: func(m *shared.MachineRow) string { return YesOrNo(m.Protected) }},
	{Name: "preset", Value: func(m *shared.MachineRow) string { return m.Preset }},
	{Name: "bmc", Value: func(m *shared.MachineRow) string { return m.BMC }},
	{Name: "reported", Value: func(m *shared.MachineRow) string { return When(m.ReportedAt) }},
	{Name: "purpose", Value: func(m *shared.MachineRow) string { return heldOrNone(m).Purpose }},
	{Name: "until", Value: func(m *shared.MachineRow) string { return When(heldOrNone(m).Until) }},
})

func heldOrNone(m *shared.MachineRow) *types.Allocation {
	return cmp.Or(m.Pool.Held(), &types.Allocation{})
}

// MachineColumnNames are sorted.
func MachineColumnNames() (names []string) {
	for _, column := range MachineColumns {
		names = append(names, column.Name)
	}
	slices.Sort(names)
	return names
}

// MachineColumnIndex returns -1 if there is no such column.
func MachineColumnIndex(name string) int {
	name = columnName(name)
	return slices.IndexFunc(MachineColumns, func(c shared.MachineColumn) bool { return c.Name == name })
}

func LabelText(labels map[string]string) string { return view.LabelText(labels) }
