package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestFindingATaskDoesNotFetchTheHistory(t *testing.T) {
	t.Parallel()
	id := func(n int) string { return fmt.Sprintf("t-%06dxx", n) }
	const mac = "52:54:00:00:00:01"
	known := map[string]any{
		"/api/v1/machines/idle":    types.Machine{ID: "idle"},
		"/api/v1/machines/retried": types.Machine{ID: "retried", TaskID: id(7)},
		"/api/v1/tasks/" + id(7):   types.Task{ID: id(7), Status: wire.StatusReady},
	}
	var sent atomic.Int64
	mux := http.NewServeMux()
	for path, body := range known {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(body) })
	}
	mux.HandleFunc("/api/v1/tasks", func(w http.ResponseWriter, r *http.Request) {
		limit, _ := strconv.Atoi(r.FormValue("limit"))
		cursor := r.FormValue("cursor")
		var page types.TaskPage
		for n := 2000; n > 0 && len(page.Tasks) < limit && r.FormValue("status") == ""; n-- {
			if cursor == "" || id(n) < cursor {
				page.Tasks = append(page.Tasks, types.Task{ID: id(n), Status: wire.StatusCompleted, TargetMAC: mac})
				page.NextCursor = id(n)
			}
		}
		sent.Add(int64(len(page.Tasks)))
		_ = json.NewEncoder(w).Encode(page)
	})
	mux.HandleFunc("/api/v1/machines/lookup", lookUpAmong())
	node := httptest.NewServer(mux)
	t.Cleanup(node.Close)
	c, err := client.New(node.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	for word, want := range map[string]string{"idle": id(2000), "retried": id(7), "t-001000": id(1000), mac: id(2000)} {
		got, err := TaskID(t.Context(), c, word, OpenOrLatestTask)
		fetched := sent.Swap(0)
		if got != want || fetched > searchPage {
			t.Errorf("%s: got %q (%v) after fetching %d tasks, want %s", word, got, err, fetched, want)
		}
	}
}
