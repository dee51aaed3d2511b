package api

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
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
	for _, r := range table.Rows {
		var task *fleet.Task
		if r.Task != nil {
			osType, version, _ := strings.Cut(r.Task.Image, "-")
			task = &fleet.Task{ID: r.Task.ID, BatchID: r.Task.BatchID, Spec: fleet.Spec{Settings: fleet.Settings{Image: fleet.ImageName(osType, version)}, OSVersion: version}}
		}
		all = append(all, filterSubject(r.Machine, task))
		labelled = append(labelled, &fleet.Machine{Record: r.Machine.Record})
	}
	for _, c := range table.Cases {
		f, err := filter.Parse(c.Query, labelsOf(labelled))
		if err == nil {
			err = f.Check(all)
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
