package powercmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The values of raidResult.Result.
const (
	raidDone      = "done"
	raidUnchanged = "unchanged"
	raidWaiting   = "waiting"
	raidFailed    = "failed"
	raidLeftOut   = "left_out"
)

// raidResult is what has become of one machine.
type raidResult struct {
	types.MachineJob
	Result string `json:"result"`
	Detail string `json:"detail"`
}

// resultsOf returns the results before any job has run.
func (o *raidOptions) resultsOf(review types.Review, approved types.RAIDJobs) (results []raidResult) {
	for _, m := range review.Machines {
		r := raidResult{MachineJob: types.MachineJob{MachineID: m.MachineID, Name: m.Name}, Result: raidLeftOut, Detail: o.whyNot(m)}
		if r.Detail == "" {
			r.Result, r.Detail, r.BMCJob = raidUnchanged, strings.TrimPrefix(m.RAID.Text, "unchanged: "), m.RAID.BMCJob
		}
		if i := slices.IndexFunc(approved.Machines, func(j types.MachineJob) bool { return j.MachineID == m.MachineID }); i >= 0 {
			r.BMCJob = approved.Machines[i].BMCJob
		}
		results = append(results, r)
	}
	return results
}

func (o *raidOptions) report(cmd *cobra.Command, review types.Review, results []raidResult) error {
	counts := map[string]int{}
	for i := range results {
		r := &results[i]
		switch job := r.BMCJob; {
		case job == nil:
		case job.Stage == fleet.JobDone: // the progress has had its text
			r.Result, r.Detail = raidDone, job.Subject
		case job.Stage == fleet.JobApproving:
			r.Result, r.Detail = raidWaiting, job.Text
		default:
			r.Result, r.Detail = raidFailed, job.Text
		}
		counts[r.Result]++
	}
	err := o.node.Print(cmd.OutOrStdout(), results, func(w io.Writer) {
		cli.Header(w, "MACHINE", "RESULT", "DETAIL")
		for _, r := range results {
			cli.Row(w, r.Name, strings.ReplaceAll(r.Result, "_", " "), r.Detail)
		}
	})
	switch {
	case counts[raidWaiting] > 0:
		printLine(cli.Notes(cmd), "hint: a second admin must also approve, by running the same command")
		installcmd.OfferOverCap(o.node, cmd, &review.Second)
		return cmp.Or[error](err, &cli.ExitStatus{Code: cli.ExitWaiting})
	case counts[raidFailed] > 0:
		return fmt.Errorf("failed for %d of %s", counts[raidFailed], plain.Count(len(results), "machine"))
	case counts[raidLeftOut] > 0:
		return fmt.Errorf("%s left out", plain.Count(counts[raidLeftOut], "machine"))
	}
	return err
}
