package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"text/tabwriter"
)

// printDue lists the jobs that have no pass on the current source, with the commit of their last pass.
func printDue(out io.Writer, rec record, jobs []job) {
	due := rec.due(jobs)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(due) > 0 {
		_, _ = fmt.Fprintln(table, "PACKAGE\tTEST\tFULL DEBIAN\tLAST PASS\tSTATUS")
	}
	for _, j := range due {
		fullDebian, lastPass, status := "no", "-", "not run"
		if j.fullDebian {
			fullDebian = "yes"
		}
		for _, res := range rec.history(j) {
			commit := cmp.Or(res.Commit, "unknown")
			if res.Passed {
				lastPass, status = commit, "outdated"
			} else {
				status = "FAILED at " + commit
			}
		}
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", j.dir, j.name, fullDebian, lastPass, status)
	}
	_ = table.Flush()
	_, _ = fmt.Fprintf(out, "%d of %d tests have no pass on %s\n", len(due), len(jobs), rec.source)
}

// history returns a job's results on every source, oldest first.
func (r record) history(j job) (results []result) {
	keys, _ := os.ReadDir(r.dir) // missing until the first run
	for _, key := range keys {
		res := r.stored(key.Name(), j)
		if res.Passed || res.Failures > 0 {
			results = append(results, res)
		}
	}
	slices.SortFunc(results, func(a, b result) int { return a.Ended.Compare(b.Ended) })
	return results
}
