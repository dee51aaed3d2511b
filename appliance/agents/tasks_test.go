package agents

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// echo is a scheduler that answers with the caller's address.
type echo struct{ chunks }

func (echo) Next(_ context.Context, _ string, from netip.Addr, _ wire.NextRequest) (wire.NextResponse, error) {
	return wire.NextResponse{Fetch: []wire.ChunkSource{{URL: from.String()}}}, nil
}

func TestAnInstalledMachineMayOnlyAskWhetherToStay(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	session, g := r.installing()
	last := progressOf(wire.StageConfiguring, 95).Progress
	end := wire.StatusRequest{TaskID: g.TaskID, Generation: g.Generation, Status: wire.StatusCompleted, Progress: &last}
	if code, body := r.post(session, "/api/v1/agent/status", end); code != 204 || len(r.forgot) != 1 {
		t.Fatalf("completed: %d %s; forgot %v", code, body, r.forgot)
	}
	r.s.cfg.Scheduler = echo{}
	image, done := g.Plan.Image.Digest, &wire.SwarmState{Done: true}
	code, body := r.post(session, "/api/v1/agent/next", wire.NextRequest{TaskID: g.TaskID, Image: image, Swarm: done})
	if code != 200 || !strings.Contains(body, `"127.0.0.1"`) {
		t.Errorf("done: %d %s", code, body)
	}
	for name, req := range map[string]wire.NextRequest{
		"no swarm":      {Image: image},
		"not done":      {Image: image, Swarm: &wire.SwarmState{}},
		"needs":         {Image: image, Swarm: done, Need: []int{0}},
		"accuses":       {Image: image, Swarm: done, Bad: []wire.BadChunk{{Wrong: true}}},
		"another image": {Image: strings.Repeat("cd", 32), Swarm: done},
	} {
		req.TaskID = g.TaskID
		if code, body := r.post(session, "/api/v1/agent/next", req); code != 409 {
			t.Errorf("%s: %d %s", name, code, body)
		}
	}
}

func TestAFailedMachineLeavesItsSwarm(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	session, g := r.installing()
	end := wire.StatusRequest{TaskID: g.TaskID, Generation: g.Generation, Status: wire.StatusFailed, Error: &wire.TaskError{Code: wire.CodeInternal, Message: "broken"}}
	if code, body := r.post(session, "/api/v1/agent/status", end); code != 204 || len(r.forgot) != 2 {
		t.Errorf("failed: %d %s; forgot %v", code, body, r.forgot)
	}
}
