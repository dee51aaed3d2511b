package agents

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	bothDisks = `{"arrays":[{"name":"root","level":"raid1","disks":2,"running":true,"members":[
		{"slot":0,"state":"in_sync","serial":"D1"},{"slot":1,"state":"in_sync","serial":"D2"}]}],"mounts":[{"path":"/","array":"root"}]}`
	firstDisk = `{"arrays":[{"name":"root","level":"raid1","disks":2,"running":true,"members":[{"slot":0,"state":"in_sync","serial":"D1"}]}]}`
)

// mirroring starts an install on the disks D1 and D2, and returns what ends it.
func (r *rig) mirroring() fleet.FinishInstall {
	r.propose(fleet.RaiseLevel{Level: fleet.LevelConsent})
	r.propose(fleet.PutImage{Image: fleet.Image{Name: "ready", OSType: "tiny", Digest: strings.Repeat("cd", 32), SizeBytes: 64 << 20, Sector: 512,
		Facts: &wire.ImageFacts{Version: wire.FactsVersion, Table: "gpt", Root: 1, MirrorReady: true, Mounts: []wire.ImageMount{{Partition: 1, Path: "/"}},
			Partitions: []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: 60 << 20, Type: "Linux", Filesystem: "ext4"}}}}})
	inv := machineReport().Inventory
	inv.Version = wire.InventoryVersion
	inv.Disks = append(inv.Disks, wire.Disk{Name: "vdb", Serial: "D2", SizeBytes: 8 << 30, LogicalSector: 512})
	r.propose(fleet.ReportMachine{NewID: "m-1", BootID: "boot-1", SessionHash: "s-1", MAC: mac, Inventory: inv})
	r.propose(fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.SpecOf(fleet.Settings{Image: "ready", Mirror: true}), PhoneToken: "token-1"})
	hash := r.task("t-1").PlanHash
	r.propose(fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: hash, By: "anna", Disks: 2})
	r.propose(fleet.StartInstall{TaskID: "t-1", Generation: 1, PlanHash: hash, SessionHash: "s-1"})
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: "t-1", Generation: 1, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 95}}}})
	return fleet.FinishInstall{TaskID: "t-1", Generation: 1, SessionHash: "s-1"}
}

// sendStorage posts without TLS or a session, as an installed system does.
func (r *rig) sendStorage(token, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r.s.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/up/"+token+wire.StorageSuffix, strings.NewReader(body)))
	return w
}

func (r *rig) wantStorage(token, body string, status int, entries uint64) {
	r.t.Helper()
	before := r.c.index
	w := r.sendStorage(token, body)
	if w.Code != status || r.c.index-before != entries {
		r.t.Fatalf("status %d and %d entries, want %d and %d: %s", w.Code, r.c.index-before, status, entries, w.Body)
	}
}

func TestOnlyNewsOfStorageCostsAnEntry(t *testing.T) {
	r := newRig(t)
	end := r.mirroring()
	r.wantStorage("token-1", bothDisks, http.StatusServiceUnavailable, 0)
	r.propose(end)
	r.wantStorage("token-1", bothDisks, http.StatusNoContent, 1)
	r.c.now = r.c.now.Add(time.Hour)
	r.wantStorage("token-1", strings.Replace(bothDisks, `"mounts":[`, `"mounts":[{"path":"/mnt"},`, 1), http.StatusNoContent, 0)
	if got := r.s.LastStorageReport("m-1"); !got.Equal(r.c.now) || r.s.LastContact("m-1").Equal(got) {
		t.Errorf("the last report was at %s, want %s and no contact with the agent", got, r.c.now)
	}
	r.wantStorage("token-2", firstDisk, http.StatusNotFound, 0)
	r.wantStorage(fleet.StorageKey("token-1"), firstDisk, http.StatusNotFound, 0)
	r.wantStorage("token-1", "arrays", http.StatusBadRequest, 0)
	r.wantStorage("token-1", strings.Repeat(" ", maxReport)+firstDisk, http.StatusRequestEntityTooLarge, 0)
	r.wantStorage("token-1", firstDisk, http.StatusNoContent, 1)
	if lost := r.theMachine().Storage().Lost(); len(lost) != 1 || lost[0].Disk.Serial != "D2" {
		t.Errorf("lost: %v", lost)
	}
}

// What such a node takes for a repeat may be news to the others.
func TestANodeWithoutAMajorityTakesNoStorageReport(t *testing.T) {
	r := newRig(t)
	r.propose(r.mirroring())
	r.wantStorage("token-1", bothDisks, http.StatusNoContent, 1)
	r.c.cut = true
	r.wantStorage("token-1", bothDisks, http.StatusServiceUnavailable, 0)
	r.wantStorage("token-1", firstDisk, http.StatusServiceUnavailable, 0)
}

func TestAFlappingArrayCannotFloodTheLog(t *testing.T) {
	r := newRig(t)
	r.propose(r.mirroring())
	before := r.c.index
	var last *httptest.ResponseRecorder
	for range 100 {
		r.sendStorage("token-1", firstDisk)
		last = r.sendStorage("token-1", bothDisks)
	}
	if entries := r.c.index - before; entries > 31 || last.Code != http.StatusTooManyRequests || last.Header().Get("Retry-After") != "3601" {
		t.Fatalf("%d entries, and then %d %v", entries, last.Code, last.Header())
	}
	r.c.now = r.c.now.Add(time.Hour)
	r.wantStorage("token-1", bothDisks, http.StatusNoContent, 1)
}

// FuzzStorageReport: whatever a system sends, the state stays small and printable.
func FuzzStorageReport(f *testing.F) {
	f.Add(bothDisks, firstDisk)
	f.Add(firstDisk, strings.ReplaceAll(bothDisks, "D2", `\u001b[2J`+strings.Repeat("x", 999)))
	f.Add(`{"arrays":[{"name":"root","disks":-1,"members":[{"slot":9,"state":"odd"}]},{"name":"x","disks":99999999,"running":true}]}`, `null`)
	var many []string
	for i := range 200 {
		many = append(many, fmt.Sprintf(`{"name":"a%d","disks":250,"running":true}`, i))
	}
	f.Add(`{"arrays":[`+strings.Join(many, ",")+`]}`, `{"failed":[{"name":"srv","reason":"\n"}]}`)
	f.Fuzz(func(t *testing.T, first, second string) {
		r := newRig(t)
		r.propose(r.mirroring())
		for _, body := range []string{first, second} {
			if w := r.sendStorage("token-1", body); w.Code >= 500 {
				t.Fatalf("%d: %s", w.Code, w.Body)
			}
			st, slots := r.theMachine().Storage(), 0
			for _, a := range st.Arrays {
				slots += len(a.Members)
				for _, m := range a.Members {
					if len(m.Disk.Serial) > maxString {
						t.Errorf("serial %q", m.Disk.Serial)
					}
				}
			}
			stored, err := json.Marshal(st)
			if err != nil || slots > maxMembers+fleet.MaxArraySlots || len(st.Arrays) > maxArrays+1 || strings.Contains(string(stored), `\u001`) {
				t.Errorf("%d arrays with %d slots: %.300s (%v)", len(st.Arrays), slots, stored, err)
			}
		}
	})
}
