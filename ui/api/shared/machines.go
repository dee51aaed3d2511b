package shared

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// SortedByName returns the machines in the natural order of their names.
func SortedByName(machines []types.Machine) []types.Machine {
	return slices.SortedStableFunc(slices.Values(machines), func(a, b types.Machine) int { return CompareNames(a.Name, b.Name) })
}

// CompareNames puts web-2 before web-10.
func CompareNames(a, b string) int {
	const digits = "0123456789"
	a, b = strings.ToLower(a), strings.ToLower(b)
	for a != "" && b != "" {
		i, j := len(a)-len(strings.TrimLeft(a, digits)), len(b)-len(strings.TrimLeft(b, digits))
		if i == 0 || j == 0 {
			i, j = 1, 1
			if a[0] != b[0] {
				break
			}
		}
		x, y := strings.TrimLeft(a[:i], "0"), strings.TrimLeft(b[:j], "0")
		if x != y {
			return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y))
		}
		a, b = a[i:], b[j:]
	}
	return cmp.Compare(a, b)
}

// HardwareCSV is the spreadsheet of the hardware export and of lpmos machine list --format csv.
func HardwareCSV(machines []types.Machine) []byte {
	rows := [][]string{strings.Fields("name state serial mac address vendor product cpu cores memory disks labels")}
	for _, m := range SortedByName(machines) {
		row := []string{m.Name, string(m.Phase), m.IDs.Serial, m.BootMAC, view.AddressText(m),
			m.Summary.Vendor, m.Summary.Product, m.Summary.CPU, view.CountText(m.Summary.Cores), view.MemoryText(m),
			view.DiskSizes(m), view.LabelText(m.Labels)}
		for i, cell := range row {
			row[i] = strings.Map(view.Harmless, cell)
		}
		rows = append(rows, row)
	}
	return hostlist.Sheet(rows)
}
