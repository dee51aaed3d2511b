//go:build system

package scale

import (
	"fmt"
	"slices"
	"testing"
)

// How many times the earlier binary's figure this build may need before the benchmark fails. The margins cover
// the noise between runs. Wall time depends too much on the host's other work to be judged.
const (
	cpuTolerance    = 1.25
	idleTolerance   = 1.2
	memoryTolerance = 1.2
	notJudged       = 0
)

// comparison is a table with a column for this build and, optionally, one for an earlier binary.
type comparison struct{ rows []*comparedRow }

type comparedRow struct {
	what, unit string
	tolerance  float64
	samples    [2][]float64 // by column
}

func (c *comparison) add(column int, what string, value float64, unit string, tolerance float64) {
	i := slices.IndexFunc(c.rows, func(r *comparedRow) bool { return r.what == what })
	if i < 0 {
		i = len(c.rows)
		c.rows = append(c.rows, &comparedRow{what: what, unit: unit, tolerance: tolerance})
	}
	c.rows[i].samples[column] = append(c.rows[i].samples[column], value)
}

func (r *comparedRow) median(column int) float64 {
	sorted := slices.Sorted(slices.Values(r.samples[column]))
	return sorted[len(sorted)/2]
}

// report prints the medians, and fails for each one that has become worse.
func (c *comparison) report(t testing.TB) {
	fmt.Printf("%-56s %10s %10s %6s\n", "", "this build", "earlier", "ratio")
	for _, r := range c.rows {
		line := fmt.Sprintf("%-52s %-3s %10.2f", r.what, r.unit, r.median(0))
		if len(r.samples[1]) > 0 {
			ratio := r.median(0) / r.median(1)
			line += fmt.Sprintf(" %10.2f %6.2f", r.median(1), ratio)
			if r.tolerance != notJudged && ratio > r.tolerance {
				t.Errorf("%s: %.2f times the earlier binary's figure; the limit is %g", r.what, ratio, r.tolerance)
			}
		}
		fmt.Println(line)
	}
}
