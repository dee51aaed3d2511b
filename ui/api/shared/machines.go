package shared

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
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
