package api_test

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// A page stops filtering once it is full, which must not show in any answer.
func TestAFilteredPageIsJudgedByTheWholeFleet(t *testing.T) {
	t.Parallel()
	const machines = 600
	node := apitest.NewNode()
	do := func(body fleet.Body) any {
		result, err := node.Cluster.Propose(t.Context(), body)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	var thirds []string
	for n := range machines {
		id := consensustest.MachineID(n)
		labels := map[string]string{"third": fmt.Sprint(n % 3)}
		if n == 0 || n == machines-1 {
			labels["end"] = fmt.Sprint(n)
		}
		if n%3 == 0 {
			thirds = append(thirds, id)
		}
		consensustest.Server(n, do)
		do(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: id, Labels: labels}}})
	}
	s, err := api.New(node.Config())
	if err != nil {
		t.Fatal(err)
	}
	page := func(query, cursor string, status int) map[string]any {
		return answer(t, s, "GET", "/api/v1/machines?limit=43&cursor="+cursor+"&select="+url.QueryEscape(query), "", status)
	}

	do(consensustest.Image())
	do(fleet.CreateBatch{ID: "b-1", RegionID: "dc1", Settings: fleet.Settings{Image: "debian-12"},
		Plans: []fleet.BatchPlan{{MachineID: thirds[2], TaskID: "t-1"}, {MachineID: thirds[1], TaskID: "t-2"}}})
	do(fleet.PutMachines{Edits: []fleet.MachineEdit{
		{MachineID: thirds[0], Labels: map[string]string{"Batch": "b-1"}},
		{MachineID: thirds[3], Labels: map[string]string{"batch": "b-2"}},
	}})

	for query, want := range map[string][]string{
		"batch=b-1":             thirds[:3], // a label of that name counts too
		"third=0":               thirds,
		"third=0 -state=failed": thirds,
		"third=0 cores>1":       thirds,
		"third=0 -end=599":      thirds, // only the last machine makes this exclusion valid
		"end=599 vendor:dell":   {consensustest.MachineID(machines - 1)},
	} {
		var got []string
		for cursor, more := "", true; more; {
			v := page(query, cursor, 200)
			for _, m := range v["machines"].([]any) {
				got = append(got, m.(map[string]any)["id"].(string))
			}
			cursor, more = v["next_cursor"].(string)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the pages of %q have %d machines, want %d", query, len(got), len(want))
		}
	}

	page("third=0 -end=598", "", 400)
	middle := consensustest.MachineID(machines / 2)
	for query, want := range map[string]any{
		"end=7":             "no machine matches end=7; existing values for end: 0, 599",
		"third=1 end=0,599": "200 machines match third=1, but none of them matches end=0,599",
		"vendor:hpe":        `no machine matches vendor:hpe; existing values for vendor: "Dell Inc.", "PowerEdge R650"`,
		"end=0":             nil, // it matches, though not after the cursor
	} {
		for _, cursor := range []string{"", middle} {
			if got := page(query, cursor, 200)["why_none"]; got != want {
				t.Errorf("%q after %q is explained as %q, want %q", query, cursor, got, want)
			}
		}
	}
}
