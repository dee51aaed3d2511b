package agent

import (
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAnInstalledMachineStaysWhileItIsNeeded(t *testing.T) {
	t.Parallel()
	for name, last := range map[string]int{"released": 200, "an older node": 409, "a failing node": 503} {
		r := newRig(t)
		r.verdicts = []wire.ApprovalResponse{install()}
		var asked atomic.Int64
		r.srv = r.cluster.Server(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path != "/api/v1/agent/next" {
				r.serve(w, q)
				return
			}
			var req wire.NextRequest
			if err := json.NewDecoder(q.Body).Decode(&req); err != nil || !req.Swarm.Done || req.Swarm.Port == 0 {
				t.Errorf("%s: it asks %+v, %v", name, req.Swarm, err)
			}
			stay := asked.Add(1) < 3
			if !stay {
				w.WriteHeader(last)
			}
			_ = json.NewEncoder(w).Encode(wire.NextResponse{Stay: stay})
		}))
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		cfg := r.config()
		cfg.Listen = func() (net.Listener, error) { return l, nil }
		if out := r.run(cfg); out != OutcomeInstalled || asked.Load() != 3 {
			t.Errorf("%s: %s after %d requests, want 3", name, out, asked.Load())
		}
		if l.Close() == nil {
			t.Errorf("%s: the port was left open", name)
		}
	}
}

func TestAMachineThatCannotListenStillInstalls(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.verdicts = []wire.ApprovalResponse{install()}
	r.refuse = func(path string) int { return map[string]int{"next": 409}[path] }
	cfg := r.config()
	cfg.Listen = func() (net.Listener, error) { return nil, errors.New("port in use") }
	if out := r.run(cfg); out != OutcomeInstalled || !strings.Contains(r.console.String(), "port in use") {
		t.Errorf("%s\n%s", out, r.console.String())
	}
}
