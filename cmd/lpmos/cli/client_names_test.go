package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// lookUpAmong serves the lookup route for machines that are known by their ID and name.
func lookUpAmong(machines ...*fleet.Machine) http.HandlerFunc {
	all := shared.Fleet{Machines: machines, Find: func(key string) (*fleet.Machine, error) {
		for _, m := range machines {
			if m.ID == key || m.Name == key {
				return m, nil
			}
		}
		return nil, types.NewProblem(http.StatusNotFound, "machine "+key+" not found")
	}}
	return func(w http.ResponseWriter, r *http.Request) {
		var request types.MachineLookup
		_ = json.NewDecoder(r.Body).Decode(&request)
		found, _ := all.LookUp(request.Words) // it fails only for thousands of words
		_ = json.NewEncoder(w).Encode(found)
	}
}

// listingNode answers only lookups and two lists, with ids that were made at nearly the same time.
func listingNode(t *testing.T) *client.Client {
	t.Helper()
	lookUp := lookUpAmong(
		&fleet.Machine{ID: "m-01kd3v7q8waaaaaaaaaaaaaaaa", Name: "web-14"},
		&fleet.Machine{ID: "m-01kd3v7q8wbbbbbbbbbbbbbbbb", Name: "m-01kd3v7q8wa"},
		&fleet.Machine{ID: "m-01kd4000000000000000000000", Name: "m-02"},
	)
	lists := map[string]any{
		"/api/v1/tasks": types.TaskPage{Tasks: []types.Task{
			{ID: "t-01kd3v7q8waaaaaaaaaaaaaaab", MachineName: "web-14"},
			{ID: "t-01kd3v7q8waaaaaaaaaaaaaaaa", MachineName: "web-13"},
			{ID: "t-01kd3v00000000000000000000"},
		}},
		"/api/v1/batches": map[string]any{"batches": []types.Batch{{ID: "b-01kd3v7q8waaaaaaaaaaaaaaaa"}, {ID: "b-01kd3v7q9xaaaaaaaaaaaaaaaa"}}},
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v1/machines/lookup" {
			lookUp(w, r)
			return
		}
		if lists[r.URL.Path] == nil {
			http.NotFound(w, r)
			return
		}
		_ = json.NewEncoder(w).Encode(lists[r.URL.Path])
	}))
	t.Cleanup(node.Close)
	c, err := client.New(node.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestIDsCanBeShortened(t *testing.T) {
	t.Parallel()
	c := listingNode(t)
	find := map[string]func(string) (string, error){
		"machine": func(word string) (string, error) { return MachineID(t.Context(), c, word) },
		"task":    func(word string) (string, error) { return TaskID(t.Context(), c, word, OpenTask) },
		"batch":   func(word string) (string, error) { return WholeBatchID(t.Context(), c, word) },
	}
	for _, test := range []struct {
		kind, word, want string
		exit             int
		says             string
	}{
		{kind: "machine", word: "M-01KD40", want: "m-01kd4000000000000000000000"},
		{kind: "machine", word: "m-01kd3v7q8waaa", want: "m-01kd3v7q8waaaaaaaaaaaaaaaa"},
		{kind: "machine", word: "m-01kd3v7q8wa", want: "m-01kd3v7q8wbbbbbbbbbbbbbbbb"}, // the name wins
		{kind: "machine", word: "m-01kd3v7q8waa", exit: ExitConflict, says: "resembles the machine name"},
		{kind: "machine", word: "m-01kd3v", exit: ExitConflict, says: "\n  m-01kd3v7q8waaaaaaaaaaaaaaaa  web-14\n"},
		{kind: "machine", word: "m-01kd4", exit: exitNotFound},
		{kind: "machine", word: "web-1", exit: exitNotFound},
		{kind: "task", word: "t-01kd3v0", want: "t-01kd3v00000000000000000000"},
		{kind: "task", word: "t-01kd3v7q8w", exit: ExitConflict, says: "web-13"},
		{kind: "task", word: "t-", exit: exitNotFound},
		{kind: "task", word: "", exit: exitNotFound},
		{kind: "batch", word: "b-01kd3v7q9", want: "b-01kd3v7q9xaaaaaaaaaaaaaaaa"},
		{kind: "batch", word: "b-01kd3v", exit: ExitConflict, says: "2 batches"},
	} {
		got, err := find[test.kind](test.word)
		var failed Failure
		if err != nil {
			failed = FailureOf(err)
		}
		if got != test.want || failed.ExitCode != test.exit || !strings.Contains(failed.Error, test.says) {
			t.Errorf("%s %q is %q with %+v; want %+v", test.kind, test.word, got, failed, test)
		}
	}
}
