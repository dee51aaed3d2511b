package api

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// addTimeSpent adds the times of the completed tasks to a batch that has its machines.
func addTimeSpent(b *types.Batch, completed []*fleet.Task) {
	for _, t := range completed {
		took := map[fleet.TimePart]int64{}
		for part, d := range t.TimeSpent() {
			took[part] = d.Milliseconds()
		}
		b.Machines[t.BatchPlace].TookMS = took
	}
	for _, part := range fleet.TimeParts {
		var through []*types.BatchItem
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
		slices.SortStableFunc(through, func(x, y *types.BatchItem) int { return cmp.Compare(y.TookMS[part], x.TookMS[part]) })
		b.TimeSpent = append(b.TimeSpent, types.TimeSpent{Part: part, Machines: n, Slowest: through[0].Name, SlowestMS: through[0].TookMS[part],
			MedianMS: (through[(n-1)/2].TookMS[part] + through[n/2].TookMS[part]) / 2})
	}
}

// batchPhase is the Phase of the machine at an index of a batch.
func batchPhase(st *fleet.State, b *fleet.Batch, i int) string {
	switch b.Steps[i] {
	case fleet.StepUp, fleet.StepErased:
		return "done"
	case fleet.StepWritten, fleet.StepSilent:
		return "first_boot"
	case fleet.StepLeftOut, fleet.StepReview, fleet.StepSecond:
		return ""
	}
	t := st.Task(b.Items[i].TaskID)
	switch {
	case t == nil:
		return ""
	case t.Status != wire.StatusApproved && !t.StartedAt.IsZero():
		return "write"
	}
	return "boot"
}
