package support

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAReportHasAllOpenTasksAndABoundedHistory(t *testing.T) {
	t.Parallel()
	var history []types.Task // newest first
	for _, some := range []struct {
		status wire.Status
		count  int
	}{{wire.StatusCompleted, 3000}, {wire.StatusApproved, 1500}, {wire.StatusFailed, 3}} {
		for range some.count {
			history = append(history, types.Task{ID: fmt.Sprint("t-", 9999-len(history)), Status: some.status})
		}
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limit, _ := strconv.Atoi(r.FormValue("limit"))
		cursor := r.FormValue("cursor")
		var page types.TaskPage
		for _, task := range history {
			if string(task.Status) != r.FormValue("status") || (cursor != "" && task.ID >= cursor) {
				continue
			}
			if len(page.Tasks) == limit {
				page.NextCursor = page.Tasks[limit-1].ID
				break
			}
			page.Tasks = append(page.Tasks, task)
		}
		_ = json.NewEncoder(w).Encode(page)
	}))
	t.Cleanup(node.Close)
	c, err := client.New(node.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	report := New("test", history[0].CreatedAt)
	if err := report.AddState(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	var tasks []types.Task
	section, err := json.Marshal(report.Sections["tasks"])
	if err == nil {
		err = json.Unmarshal(section, &tasks)
	}
	if err != nil {
		t.Fatal(err)
	}
	got := map[wire.Status]int{}
	for _, task := range tasks {
		got[task.Status]++
	}
	want := map[wire.Status]int{wire.StatusCompleted: endedTasksPerStatus, wire.StatusApproved: 1500, wire.StatusFailed: 3}
	if !maps.Equal(got, want) || tasks[0].ID != history[0].ID {
		t.Errorf("the report has the tasks %v, want %v with the newest first", got, want)
	}
}
