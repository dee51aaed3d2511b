package operators

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Law 16. The fleet's state says only which tasks can still erase a disk. What people read comes from the API.

const shownAsFailedButApproved milestone = "a task was shown as failed while it could still erase a disk"

// approvalWarning has the expiry and the way to cancel.
var approvalWarning = regexp.MustCompile(`still approved until \d{4}-\d\d-\d\d.\d\d:\d\d.*lpmos (task|batch) cancel `)

// judgeViews may be called at any time, and changes nothing.
func (w *world) judgeViews() {
	w.judgeFirstBoots()
	var armed []*fleet.Task
	w.leader().View(func(s *fleet.State) {
		for _, t := range s.CurrentTasks() {
			if t.Status == wire.StatusApproved && !t.Lapsed(time.Now()) {
				armed = append(armed, t)
			}
		}
	})
	for _, t := range armed {
		mustWarn := func(view, text string) {
			w.count(shownAsFailedButApproved)
			if !approvalWarning.MatchString(text) {
				w.fail("law 16: %s shows task %s as over, although it can still erase %v: %q", view, t.ID, t.Plan.DiskNames(), text)
			}
		}
		w.judgeMachineViews(t, mustWarn)
		w.judgeBatchViews(t, mustWarn)
	}
}

func looksOver(phase types.Phase) bool {
	return slices.Contains([]types.Phase{types.PhaseFailed, types.PhaseInstalled, types.PhaseErased, types.PhaseDiscovered}, phase)
}

func (w *world) judgeMachineViews(t *fleet.Task, mustWarn func(view, text string)) {
	var task types.Task
	if w.read(anna, "GET /tasks/"+t.ID, nil, &task) && looksOver(task.Phase) {
		mustWarn("/tasks/", task.PhaseText)
	}
	isOver := func(m types.Machine) bool { return m.ID == t.MachineID && looksOver(m.Phase) }
	machines := w.listMachines(anna)
	i := slices.IndexFunc(machines, isOver)
	if i < 0 {
		return
	}
	mustWarn("/machines", machines[i].Detail)
	var stats types.Stats
	w.read(anna, "GET /stats", nil, &stats)
	for _, group := range stats.Problems {
		for _, example := range group.Examples {
			if group.Kind == types.ProblemFailed && example.MachineID == t.MachineID {
				mustWarn("/stats", example.Text)
			}
		}
	}
}

func (w *world) judgeBatchViews(t *fleet.Task, mustWarn func(view, text string)) {
	var b types.Batch
	if t.BatchID == "" || !w.read(anna, "GET /batches/"+t.BatchID, nil, &b) {
		return
	}
	if item := b.Machines[t.BatchPlace]; item.State != "waiting" && item.State != "running" {
		mustWarn("/batches/", item.Reason)
	}
	if b.State != "done" {
		return
	}
	mustWarn("/batches/", b.Text)
	var log types.AuditList
	w.read(anna, "GET /audit?batch="+b.ID, nil, &log)
	for _, record := range log.Audit { // the newest comes first
		if record.Kind == "task.approved" && record.Task == t.ID {
			return
		}
		if record.Kind == "batch.finished" {
			mustWarn("/audit", record.What)
			return
		}
	}
}

// withoutWarning hides the warning in the responses of one route.
func withoutWarning(api http.Handler, route string) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || !strings.HasPrefix(r.URL.Path, "/api/v1"+route) {
			api.ServeHTTP(out, r)
			return
		}
		answer := httptest.NewRecorder()
		api.ServeHTTP(answer, r)
		out.WriteHeader(answer.Code)
		_, _ = out.Write(bytes.ReplaceAll(answer.Body.Bytes(), []byte("still approved"), nil))
	})
}

func TestEachViewThatHidesAnApprovalIsFound(t *testing.T) {
	testkit.Slow(t)
	s := newSite(t)
	seed := 1 // that which finds one view mostly finds the next
	for _, route := range []string{"/audit", "/batches/", "/stats", "/machines", "/tasks/"} {
		story := func(w *world) {
			w.handler = withoutWarning(w.handler, route)
			w.play()
		}
		for !strings.HasPrefix(s.play(t, seed, story).failure, "law 16: "+route) {
			seed++
			if seed > usual {
				t.Fatalf("no sequence noticed that %s lacks the warning", route)
			}
		}
	}
}
