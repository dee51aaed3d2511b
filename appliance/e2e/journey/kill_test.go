//go:build system || soak

package journey

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
)

// killTheNode kills a machine's only node at random moments of installs. Every install finishes,
// none is approved twice, and progress goes on from where it was.
func killTheNode(t *testing.T, layout lab.Options, kills int) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 1))
	r := newRack(t, layout)
	m := r.state().Machines[0]
	r.powerOn(m.Name)
	for n := range kills {
		r.machineOf(m.MAC)
		if n > 0 {
			// An installed machine boots its own disk until a task wants it.
			if err := r.c.Reset(r.ctx, m.Name); err != nil {
				t.Fatal(err)
			}
		}
		r.killedOnce(m, n, random.Float64()*100)
	}
}

// killedOnce runs one install with the node killed once it reaches at percent.
func (r *rack) killedOnce(m lab.MachineState, n int, at float64) {
	r.t.Helper()
	var made task
	code, text := r.call("POST", "/api/v1/tasks", map[string]any{"target_mac": m.MAC, "os_type": "tiny",
		"network_config": map[string]any{"hostname": "run-" + strconv.Itoa(n)}}, &made)
	if code != 201 {
		r.t.Fatalf("make task: %d %s", code, text)
	}
	ready := r.until(made.ID, "can be approved", func(t task) bool { return t.Status == wire.StatusPendingApproval && t.PlanHash != "" })
	if code, text = r.call("PUT", "/api/v1/tasks/"+made.ID+"/approve", ready.approval(), nil); code != 200 {
		r.t.Fatalf("approve: %d %s", code, text)
	}
	last, killedAt := 0.0, -1.0
	r.await("the install finishes", func() bool {
		var now task
		if code, _ := r.call("GET", "/api/v1/tasks/"+made.ID, nil, &now); code != 200 {
			return false
		}
		if now.Status == wire.StatusFailed {
			r.t.Fatalf("install failed after the kill at %.0f %%: %v", killedAt, now.Error)
		}
		if p := now.Progress; p != nil {
			// The newest percentages are ahead of the log by a second at most, so a
			// killed node may come back that much behind; a stage never goes back.
			if killedAt < 0 && p.Percentage < last {
				r.t.Errorf("progress ran backwards: %.1f after %.1f", p.Percentage, last)
			}
			last = p.Percentage
		}
		if killedAt < 0 && (last >= at || now.Status == wire.StatusCompleted) {
			killedAt = last
			if err := r.c.KillNode(r.ctx, "n1", true); err != nil {
				r.t.Fatal(err)
			}
		}
		return now.Status == wire.StatusCompleted && killedAt >= 0
	})
	done := r.until(made.ID, "comes up", cameUp)
	r.erasedOnce(done)
	r.t.Logf("install %d: node killed at %.0f %% (aimed at %.0f %%), finished and came up", n+1, killedAt, at)
}

// erasedOnce checks that a person decided once and a disk was erased once.
func (r *rack) erasedOnce(done task) {
	r.t.Helper()
	approved, erased := 0, 0
	for _, l := range done.Logs {
		if strings.HasPrefix(l.Text, "approved by") {
			approved++
		}
		if strings.Contains(l.Text, "authorized to erase") {
			erased++
		}
	}
	if approved != 1 || erased != 1 || done.Generation != 1 {
		r.t.Errorf("task %s was approved %d times, erased %d times, generation %d", done.ID, approved, erased, done.Generation)
	}
}
