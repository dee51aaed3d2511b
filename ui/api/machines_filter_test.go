package api

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/filter"
)

// The page's filter is tested with the same table, so its rows are the API's views.
func TestFilterCases(t *testing.T) {
	t.Parallel()
	var table struct {
		Rows []struct {
			Machine types.Machine
			Task    *types.Task
		}
		Cases []struct{ Query, Matches, Problem, Why string }
	}
	data, err := os.ReadFile("../filter/testdata/cases.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &table); err != nil || len(table.Cases) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	var all []filter.Machine
	var labelled []*fleet.Machine
	tasks := map[string]*fleet.Task{} // by machine, whose ID stands in for that of its task
	for _, r := range table.Rows {
		var task *fleet.Task
		if r.Task != nil {
			osType, version, _ := strings.Cut(r.Task.Image, "-")
			task = &fleet.Task{ID: r.Task.ID, BatchID: r.Task.BatchID, Spec: fleet.Spec{Settings: fleet.Settings{Image: fleet.ImageName(osType, version)}, OSVersion: version}}
		}
		if r.Machine.Hardware != nil {
			r.Machine.Hardware.Threads = r.Machine.Summary.Threads
		}
		all = append(all, view.FilterSubject(r.Machine, task))
		labelled = append(labelled, &fleet.Machine{ID: r.Machine.ID, Name: r.Machine.Name, RegionID: r.Machine.RegionID,
			IDs: r.Machine.IDs, Record: r.Machine.Record, TaskID: r.Machine.ID})
		tasks[r.Machine.ID] = task
	}
	for _, c := range table.Cases {
		f, err := filter.Parse(c.Query, labelsOf(labelled))
		if err == nil {
			err = f.Check(all)
			checkFilterShortcuts(t, c.Query, f, all, labelled, func(id string) *fleet.Task { return tasks[id] })
		}
		if err != nil || c.Problem != "" {
			if err == nil || err.Error() != c.Problem {
				t.Errorf("%s: got the problem %v, want %q", c.Query, err, c.Problem)
			}
			continue
		}
		var names []string
		for _, m := range all {
			if f.Match(m) {
				names = append(names, m.Name)
			}
		}
		if got := strings.Join(names, " "); got != c.Matches {
			t.Errorf("%s matches %q, want %q", c.Query, got, c.Matches)
		}
		if got := f.Explain(all); got != c.Why {
			t.Errorf("%s is explained as %q, want %q", c.Query, got, c.Why)
		}
	}
}

// checkFilterShortcuts fails if a filter depends on more of the machines than it says.
func checkFilterShortcuts(t *testing.T, query string, f filter.Filter, full []filter.Machine, records []*fleet.Machine, task func(string) *fleet.Task) {
	t.Helper()
	partial, candidates := slices.Clone(full), matchingRecords(f, records, task)
	for i, m := range records {
		switch f.Reads() {
		case filter.ReadsRecord:
			partial[i] = recordSubject(m, task(m.TaskID))
		case filter.ReadsState:
			partial[i] = recordSubject(m, task(m.TaskID))
			partial[i].State = full[i].State
		case filter.ReadsView:
			partial[i].Health, partial[i].Hardware = "", nil
		}
		matches := f.Match(full[i])
		if f.Match(partial[i]) != matches {
			t.Errorf("%s reads more of %s than it says", query, m.Name)
		}
		recordMustAgree := matches || f.Reads() == filter.ReadsRecord
		if recordMustAgree && slices.Contains(candidates, m) != matches {
			t.Errorf("%s judges the record of %s wrongly", query, m.Name)
		}
	}
	got, want := fmt.Sprint(f.Check(partial), f.Explain(partial)), fmt.Sprint(f.Check(full), f.Explain(full))
	if got != want {
		t.Errorf("%s: got %q from partial machines, want %q", query, got, want)
	}
	if !f.NeedsCheck() && f.Check(full) != nil {
		t.Errorf("%s is refused by a check that it claims not to need", query)
	}
}
