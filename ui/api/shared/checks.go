package shared

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

// CheckSummary counts the results of a table in one sentence.
func CheckSummary(t types.CheckTable) string {
	count, untested := map[string]int{}, 0
	for _, c := range t.Machines {
		count[c.Result]++
		if c.NotTested != "" {
			untested++
		}
	}
	var parts []string
	add := func(n int, words string) {
		if n > 0 {
			parts = append(parts, strconv.Itoa(n)+" "+words)
		}
	}
	add(count[string(wire.GradeBad)], "failing")
	add(count[ResultUnexpected], "not as expected")
	add(count[ResultDiffers], "different from similar machines")
	add(count[string(wire.GradeGood)], "healthy")
	add(count[string(wire.GradeUnknown)], "with unknown health")
	text := plain.Count(len(t.Machines), "machine") + ": " + cmp.Or(strings.Join(parts, ", "), "none")
	if untested > 0 {
		text += "; " + strconv.Itoa(untested) + " not tested"
	}
	return text
}
