package api

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// TimeSpent is how long the machines of a batch took for one part of their work.
type TimeSpent struct {
	Part      fleet.TimePart `json:"part" enum:"power,firmware,other,agent,write,erase,first_boot,total"`
	Machines  int            `json:"machines" doc:"How many have been through it"`
	MedianMS  int64          `json:"median_ms"`
	SlowestMS int64          `json:"slowest_ms"`
	Slowest   string         `json:"slowest" doc:"The name of the machine that took longest"`
}

// addTimeSpent adds the times of the completed tasks to a batch that has its machines.
func (b *Batch) addTimeSpent(completed []*fleet.Task) {
	for _, t := range completed {
		took := map[fleet.TimePart]int64{}
		for part, d := range t.TimeSpent() {
			took[part] = d.Milliseconds()
		}
		b.Machines[t.BatchPlace].TookMS = took
	}
	for _, part := range fleet.TimeParts {
		var through []*BatchItem
		for i := range b.Machines {
			_, known := b.Machines[i].TookMS[part]
			if known {
				through = append(through, &b.Machines[i])
			}
		}
		n := len(through)
		if n == 0 {
			continue
		}
		slices.SortStableFunc(through, func(x, y *BatchItem) int { return cmp.Compare(y.TookMS[part], x.TookMS[part]) })
		b.TimeSpent = append(b.TimeSpent, TimeSpent{Part: part, Machines: n, Slowest: through[0].Name, SlowestMS: through[0].TookMS[part],
			MedianMS: (through[(n-1)/2].TookMS[part] + through[n/2].TookMS[part]) / 2})
	}
}
