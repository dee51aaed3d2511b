package agents

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const manifestBody = "the manifest"

// newManifestRig is a rig whose image store has a manifest for every digest.
func newManifestRig(t *testing.T) *rig {
	r := newRig(t)
	store := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, manifestBody) })
	mux := http.NewServeMux()
	mux.Handle("/", r.s.Handler())
	mux.Handle(ManifestRoute, r.s.Manifests(store))
	r.url = r.cluster.Server(mux).URL
	return r
}

func (r *rig) wantManifest(when, session, digest string, want int) {
	r.t.Helper()
	got, body := r.raw("GET", session, ManifestRoute+digest, nil)
	if got != want || strings.Contains(body, manifestBody) != (want == http.StatusOK) {
		r.t.Errorf("%s: got %d %q, want %d", when, got, body, want)
	}
}

func TestManifestIsOnlyForTheApprovedMachineAndImage(t *testing.T) {
	t.Parallel()
	r := newManifestRig(t)
	session, g := r.installing()
	digest := g.Plan.Image.Digest
	neighbor := machineReport()
	neighbor.BootID, neighbor.MAC = "boot-0002", "52:54:00:aa:bb:02"
	neighbor.Inventory.System = wire.System{UUID: "8f4d6d1e-1111-4222-8333-000000000002", Serial: "SN2"}
	neighbor.Inventory.NICs[0].MAC = neighbor.MAC
	neighbor.Inventory.Disks[0].Serial = "D2"

	r.wantManifest("the installing machine", session, digest, http.StatusOK)
	r.wantManifest("a key without a session", "", digest, http.StatusUnauthorized)
	r.wantManifest("another machine", r.report(neighbor), digest, http.StatusForbidden)
	r.wantManifest("another image", session, strings.Repeat("cd", 32), http.StatusForbidden)
}

func TestManifestNeedsAValidApproval(t *testing.T) {
	t.Parallel()
	r := newManifestRig(t)
	session := r.report(machineReport())
	r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}, PhoneToken: "token-1"})
	digest := r.task("t-1").Plan.Image.Digest
	r.wantManifest("before the approval", session, digest, http.StatusForbidden)

	r.propose(fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: r.task("t-1").PlanHash, By: "anna"})
	r.wantManifest("after the approval", session, digest, http.StatusOK)

	r.c.now = r.task("t-1").Approval.ExpiresAt.Add(time.Second)
	r.wantManifest("after the approval expired", session, digest, http.StatusForbidden)
}

func TestManifestIsRefusedAfterTheTaskEnded(t *testing.T) {
	t.Parallel()
	for _, end := range []wire.Status{wire.StatusCancelled, wire.StatusFailed, wire.StatusCompleted} {
		r := newManifestRig(t)
		session, g := r.installing()
		status := wire.StatusRequest{TaskID: g.TaskID, Generation: g.Generation, Status: end}
		switch end {
		case wire.StatusCancelled:
			r.propose(fleet.CancelTask{TaskID: g.TaskID, By: "anna"})
		case wire.StatusFailed:
			status.Error = &wire.TaskError{Code: wire.CodeInternal, Message: "the disk timed out"}
			r.post(session, "/api/v1/agent/status", status)
		default:
			status.Progress = &wire.Progress{Stage: wire.StageConfiguring, Percentage: 100}
			r.post(session, "/api/v1/agent/status", status)
		}
		if got := r.task(g.TaskID).Status; got != end {
			t.Fatalf("the task is %s, want %s", got, end)
		}
		r.wantManifest(string(end), session, g.Plan.Image.Digest, http.StatusForbidden)
	}
}

func TestManifestIsServedWithoutQuorum(t *testing.T) {
	t.Parallel()
	r := newManifestRig(t)
	session, g := r.installing()
	r.cut(true)
	r.c.now = r.c.now.Add(72 * time.Hour)
	r.wantManifest("a running install, long after its approval", session, g.Plan.Image.Digest, http.StatusOK)
	r.wantManifest("a key without a session", "", g.Plan.Image.Digest, http.StatusServiceUnavailable)
}

// Agents of every release answer a 503 by trying the next node, for as long as it takes.
func TestManifestRequestToALaggingNodeIsRetried(t *testing.T) {
	t.Parallel()
	for _, knowsSession := range []bool{false, true} {
		ahead, lagging := newManifestRig(t), newManifestRig(t)
		session, g := ahead.installing()
		lagging.callers[session] = lagging.cluster.Caller()
		lagging.callers[session].Key = ahead.callers[session].Key
		if knowsSession {
			if code, body := lagging.post(session, "/api/v1/agent/report", machineReport()); code != http.StatusOK {
				t.Fatalf("report: %d %s", code, body)
			}
		}
		lagging.c.behind = func() {
			lagging.c.mu.Lock()
			defer lagging.c.mu.Unlock()
			lagging.c.state = ahead.c.state
		}
		lagging.cut(true)
		lagging.wantManifest("while it cannot catch up", session, g.Plan.Image.Digest, http.StatusServiceUnavailable)
		lagging.cut(false)
		lagging.wantManifest("when it can catch up", session, g.Plan.Image.Digest, http.StatusOK)
	}
}

func TestTaskKeepsNoChunkHashFromTheAgent(t *testing.T) {
	t.Parallel()
	hash := strings.Repeat("0123456789abcdef", 4)
	trouble := "chunk 3 from http://10.77.0.1:80/chunk/" + hash + ": HTTP 503"
	cutOffInHash := strings.Repeat(".", maxString-60) + hash
	for _, text := range []string{trouble, cutOffInHash} {
		progress := progressOf(wire.StageDownloading, 30)
		progress.Message = text
		failed := wire.StatusRequest{TaskID: "t-1", Generation: 1, Status: wire.StatusFailed,
			Error: &wire.TaskError{Code: wire.CodeImageError, Message: text, Details: text}}
		completed := wire.StatusRequest{TaskID: "t-1", Generation: 1, Status: wire.StatusCompleted,
			Progress: &wire.Progress{Stage: wire.StageConfiguring, Percentage: 100, Message: text}}
		for _, end := range []wire.StatusRequest{failed, completed} {
			r := newRig(t)
			session, _ := r.installing()
			r.post(session, "/api/v1/agent/progress", progress)
			r.post(session, "/api/v1/agent/status", end)
			task := r.task("t-1")
			latest, _ := r.c.Latest("t-1")
			shown, err := json.Marshal([]any{task, latest})
			if err != nil {
				t.Fatal(err)
			}
			if task.Status != end.Status || !strings.Contains(string(shown), hash[:12]) || strings.Contains(string(shown), hash[:13]) {
				t.Errorf("got %s, want a %s task with only 12 digits of the hash", shown, end.Status)
			}
		}
	}
}
