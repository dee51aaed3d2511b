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
	"github.com/lpmos/lpmos/ui/filter"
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

// LaterFields came after labels could have their names, so --columns takes such a label first.
var LaterFields = slices.Concat(PoolFields, []MachineColumn{
	{"threads", func(m types.Machine) string { return view.CountText(m.Summary.Threads) }},
	{"switch", eachCable(func(c filter.HardwareCable) string { return c.Switch })},
	{"port", eachCable(func(c filter.HardwareCable) string { return cmp.Or(c.PortName, c.Port) })},
})

// eachCable lists a value for every cable, even if it repeats, so that the nth port belongs to the nth switch.
func eachCable(value func(filter.HardwareCable) string) func(types.Machine) string {
	return func(m types.Machine) string {
		var values []string
		for _, cable := range cmp.Or(m.Hardware, &filter.Hardware{}).Cables {
			values = append(values, value(cable))
		}
		return strings.Join(values, ", ")
	}
}

// PoolFields are shown by default if a machine is in a pool.
var PoolFields = []MachineColumn{
	{"pool", func(m types.Machine) string { return cmp.Or(m.Pool, &types.PoolMember{}).Pool }},
	{"holder", func(m types.Machine) string {
		if m.Pool != nil && m.Pool.Held() == nil {
			return "(" + string(m.Pool.State) + ")"
		}
		return heldOrNone(m).Holder.Name
	}},
	{"purpose", func(m types.Machine) string { return heldOrNone(m).Purpose }},
	{"until", func(m types.Machine) string { return When(heldOrNone(m).Until) }},
}

func heldOrNone(m types.Machine) *types.Allocation { return cmp.Or(m.Pool.Held(), &types.Allocation{}) }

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
	var columns []MachineColumn
	for _, name := range names {
		columns = append(columns, MachineFields[MachineFieldIndex(name)])
	}
	if slices.ContainsFunc(all, func(m types.Machine) bool { return m.Pool != nil }) {
		columns = append(columns, PoolFields...)
	}
	ShowMachineColumns(w, all, columns)
}

func ShowMachineColumns(w io.Writer, all []types.Machine, columns []MachineColumn) {
	if IsArranged(w) {
		all = shared.SortedByName(all)
	}
	cells := make([]any, len(columns))
	for i, column := range columns {
		cells[i] = strings.ToUpper(column.Name)
	}
	Header(w, cells...)
	for _, m := range all {
		for i, column := range columns {
			cells[i] = column.Value(m)
			if column.Name == "state" { // CSV has the value of the API
				cells[i] = StateWord(m)
			}
		}
		Row(w, cells...)
	}
}

// MachineColumn is a field or a label.
type MachineColumn struct {
	Name  string
	Value func(types.Machine) string
}

var MachineFields = []MachineColumn{
	{"name", func(m types.Machine) string { return m.Name }},
	{"state", func(m types.Machine) string { return string(m.Phase) }},
	{"image", installedImage},
	{"power", func(m types.Machine) string { return m.Power.State }},
	{"address", view.AddressText},
	{"serial", func(m types.Machine) string { return m.IDs.Serial }},
	{"mac", func(m types.Machine) string { return m.BootMAC }},
	{"detail", func(m types.Machine) string { return MachineDetail(m, time.Now()) }},
	{"labels", func(m types.Machine) string { return view.LabelText(m.Labels) }},
	{"id", func(m types.Machine) string { return m.ID }},
	{"uuid", func(m types.Machine) string { return m.IDs.UUID }},
	{"vendor", func(m types.Machine) string { return m.Summary.Vendor }},
	{"product", func(m types.Machine) string { return m.Summary.Product }},
	{"firmware", func(m types.Machine) string { return m.Summary.Firmware }},
	{"cpu", func(m types.Machine) string { return m.Summary.CPU }},
	{"cores", func(m types.Machine) string { return view.CountText(m.Summary.Cores) }},
	{"memory", view.MemoryText},
	{"disks", view.DiskSizes},
	{"health", func(m types.Machine) string { return string(m.Health) }},
	{"protected", func(m types.Machine) string { return YesOrNo(m.Protected) }},
	{"note", func(m types.Machine) string { return m.Note }},
	{"preset", func(m types.Machine) string { return m.Preset }},
	{"bmc", func(m types.Machine) string { return m.BMC }},
	{"region", func(m types.Machine) string { return m.RegionID }},
	{"task", func(m types.Machine) string { return m.TaskID }},
	{"reported", func(m types.Machine) string { return When(m.ReportedAt) }},
}

func MachineFieldNames() (names []string) {
	for _, field := range MachineFields {
		names = append(names, field.Name)
	}
	return names
}

// MachineFieldIndex returns -1 if there is no such field.
func MachineFieldIndex(name string) int { return slices.Index(MachineFieldNames(), columnName(name)) }

func installedImage(m types.Machine) string {
	if m.Installed == nil {
		return ""
	}
	return m.Installed.Image
}

func LabelText(labels map[string]string) string { return view.LabelText(labels) }
