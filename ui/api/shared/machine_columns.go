package shared

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/filter"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// MachineRow is what the columns read.
type MachineRow struct {
	types.Machine
	fields filter.Machine
}

// NewMachineRow works out the machine's filter fields once for all columns.
func NewMachineRow(m types.Machine) *MachineRow {
	row := &MachineRow{m, view.FilterSubject(m, nil)}
	row.fields.Batch = m.BatchID
	if m.Hardware != nil {
		hardware := *m.Hardware
		hardware.Threads = m.Summary.Threads // JSON has it only in the summary
		row.fields.Hardware = &hardware
	}
	return row
}

// MachineColumn is a column of lpmos machine list and of the hardware CSV.
type MachineColumn struct {
	Name  string
	Value func(*MachineRow) string
}

// MachineColumns has a column for every filter field, and a few more. Scripts rely on the order of the first twelve.
var MachineColumns = withFilterColumns([]MachineColumn{
	{"name", func(m *MachineRow) string { return m.Name }},
	{"state", func(m *MachineRow) string { return string(m.Phase) }},
	{"serial", func(m *MachineRow) string { return m.IDs.Serial }},
	{"mac", func(m *MachineRow) string { return m.BootMAC }},
	{"address", func(m *MachineRow) string { return view.AddressText(m.Machine) }},
	{"vendor", func(m *MachineRow) string { return m.Summary.Vendor }},
	{"product", func(m *MachineRow) string { return m.Summary.Product }},
	{"cpu", func(m *MachineRow) string { return m.Summary.CPU }},
	{"cores", func(m *MachineRow) string { return view.CountText(m.Summary.Cores) }},
	{"memory", func(m *MachineRow) string { return view.MemoryText(m.Machine) }},
	{"disks", func(m *MachineRow) string { return view.DiskSizes(m.Machine) }},
	{"labels", func(m *MachineRow) string { return view.LabelText(m.Labels) }},

	{"sockets", func(m *MachineRow) string { return view.CountText(m.Summary.Sockets) }},
	{"usable-memory-mib", func(m *MachineRow) string { return view.CountText(int(m.Summary.MemoryBytes >> 20)) }},

	// These filter fields have several values that belong together, or search more than their column shows.
	{"gpu", gpuText},
	{"switch", eachCable(func(c filter.HardwareCable) string { return c.Switch })},
	{"port", eachCable(func(c filter.HardwareCable) string { return cmp.Or(c.PortName, c.Port) })},
	{"disk", diskText},
	{"image", installedImage},
	{"power", func(m *MachineRow) string { return m.Power.State }},
	{"note", func(m *MachineRow) string { return m.Note }},
	{"task", func(m *MachineRow) string { return m.TaskID }},
	{"holder", holderText},
})

func withFilterColumns(columns []MachineColumn) []MachineColumn {
	for _, field := range filter.Columns() {
		if !slices.ContainsFunc(columns, func(c MachineColumn) bool { return c.Name == field.Name }) {
			columns = append(columns, MachineColumn{field.Name, func(m *MachineRow) string { return field.Value(&m.fields) }})
		}
	}
	return columns
}

func gpuText(m *MachineRow) string {
	var kinds []string
	for _, g := range cmp.Or(m.Hardware, &filter.Hardware{}).GPUs {
		kinds = append(kinds, fmt.Sprintf("%d × %s", g.Count, g.Name()))
	}
	return strings.Join(kinds, ", ")
}

// eachCable lists a value for every cable, even if it repeats, so that the nth port belongs to the nth switch.
func eachCable(value func(filter.HardwareCable) string) func(*MachineRow) string {
	return func(m *MachineRow) string {
		var values []string
		for _, cable := range cmp.Or(m.Hardware, &filter.Hardware{}).Cables {
			values = append(values, value(cable))
		}
		return strings.Join(values, ", ")
	}
}

func diskText(m *MachineRow) string {
	var disks []string
	for _, d := range m.Summary.Disks {
		disks = append(disks, strings.TrimSpace(d.Model+" "+d.ID))
	}
	return strings.Join(disks, ", ")
}

func installedImage(m *MachineRow) string {
	if m.Installed == nil {
		return ""
	}
	return m.Installed.Image
}

func holderText(m *MachineRow) string {
	if m.Pool != nil && m.Pool.Held() == nil {
		return "(" + string(m.Pool.State) + ")"
	}
	return m.fields.Holder
}

// HardwareCSV is the spreadsheet of the hardware export and of lpmos machine list --format csv.
func HardwareCSV(machines []types.Machine) []byte {
	repeatsLabels := func(c MachineColumn) bool { return c.Name == "label" }
	return MachineCSV(machines, slices.DeleteFunc(slices.Clone(MachineColumns), repeatsLabels))
}

// MachineCSV is a spreadsheet with these columns, sorted by name.
func MachineCSV(machines []types.Machine, columns []MachineColumn) []byte {
	var header []string
	for _, column := range columns {
		header = append(header, column.Name)
	}
	rows := [][]string{header}
	for _, m := range SortedByName(machines) {
		row, cells := NewMachineRow(m), make([]string, len(columns))
		for i, column := range columns {
			cells[i] = strings.Map(view.Harmless, column.Value(row))
		}
		rows = append(rows, cells)
	}
	return hostlist.SheetWithCounts(rows)
}
