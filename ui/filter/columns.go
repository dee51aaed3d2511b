package filter

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Column shows a field in a table. Its value is "" if it is unknown.
type Column struct {
	Name  string
	Value func(*Machine) string
}

// Columns returns a column for every field. A size has a second one with a plain number, such as memory-mib.
func Columns() (columns []Column) {
	for _, f := range slices.Concat(fields, hardwareFields) {
		columns = append(columns, Column{f.name, f.cell})
	}
	for _, name := range slices.Sorted(maps.Keys(quantities)) {
		q := quantities[name]
		columns = append(columns, Column{name, q.cell})
		if q.unit.name != "" {
			columns = append(columns, Column{name + "-" + q.unit.name, q.sizeCell})
		}
	}
	return columns
}

func (f field) cell(m *Machine) string {
	values := f.values(m)
	if f.later != nil {
		values = slices.Concat(values, f.later(m))
	}
	values = slices.DeleteFunc(shownValues(f.name, values), func(value string) bool { return value == "" })
	slices.Sort(values)
	return strings.Join(slices.Compact(values), ", ")
}

// cell is the amount or the number of parts, as a filter would write it.
func (q quantity) cell(m *Machine) string {
	h := m.Hardware
	switch {
	case h == nil, q.amount != nil && q.amount(h) == 0:
		return ""
	case q.amount != nil:
		return q.scale.write(q.amount(h))
	}
	count := 0
	for _, p := range h.Parts {
		if slices.Contains(q.kinds, p.Kind) {
			count += p.Count
		}
	}
	if q.gpus {
		for _, g := range h.GPUs {
			count += g.Count
		}
	}
	return strconv.Itoa(count)
}

// sizeCell is the amount or the total size of the parts, rounded down.
func (q quantity) sizeCell(m *Machine) string {
	if q.cell(m) == "" {
		return ""
	}
	var total uint64
	if q.amount != nil {
		total = q.amount(m.Hardware)
	}
	for _, p := range m.Hardware.Parts {
		if slices.Contains(q.kinds, p.Kind) {
			total += uint64(max(p.Count, 0)) * p.Size
		}
	}
	return strconv.FormatUint(total/q.unit.size, 10)
}
