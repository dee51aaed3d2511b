package api_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// reviewRack has the machines m0 and m1, an installer, and a default preset that takes an address from a label.
type reviewRack struct{ batchRack }

func newReviewRack(t *testing.T) reviewRack {
	r := reviewRack{newBatchRack(t, 0).as("ann", people.Admin)}
	r.propose(fleet.PutCluster{Cluster: fleet.Cluster{ID: "c-1"}})
	r.propose(reviewReport(0, "first"))
	r.propose(reviewReport(1, "first"))
	r.ask("PUT /machines/m0", `{"labels":{"storage":"10.1.0.5"}}`, 200)
	r.ask("PUT /presets/base", `{"default":true,"image":"tiny","network":{"more":[{"vlan":20,"label":"storage","prefix":24}]}}`, 200)
	kernel := fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("c", 64), SizeBytes: 1}
	r.propose(fleet.PutProfile{Profile: fleet.Profile{Name: "ks", Kind: fleet.ProfileKernel, Kernel: &kernel, Erases: true, Args: "disk={{disk}}"}})
	return r
}

// reviewReport is that of a machine with two blank disks.
func reviewReport(i int, session string) fleet.ReportMachine {
	mac, id := fmt.Sprint("52:54:00:07:00:0", i), fmt.Sprint("m", i)
	return fleet.ReportMachine{NewID: id, BootID: session, SessionHash: id + session, MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		System: wire.System{Serial: fmt.Sprint("SER", i), UUID: fmt.Sprint("4c4c4544-0042-3510-8054-b4c04f4e313", i)},
		Disks: []wire.Disk{
			{Name: "sda", Serial: fmt.Sprint("SMALL", i), WWN: fmt.Sprint("0x5000c500a000000", i), SizeBytes: 100e9},
			{Name: "sdb", Serial: fmt.Sprint("LARGE", i), WWN: fmt.Sprint("0x5000c500b000000", i), SizeBytes: 200e9}}}}
}

// reviewOfMachine is what one path shows of m0.
type reviewOfMachine struct {
	row types.ReviewRow // the dashboard draws it
	// The CLI prints these fields, which a path for one machine has beside the row.
	text  string
	disks types.PlanDisks
}

// getReview returns the response, or else the problem that refuses the whole request.
func getReview[T any](r reviewRack, route, body string) (v T, refusal string) {
	r.Helper()
	method, path, _ := strings.Cut(route, " ")
	w := call(auth.As(r.caller, r.server), method, "/api/v1"+path, body)
	if w.Code == 409 {
		return v, w.Body.String()
	}
	if err := json.Unmarshal(w.Body.Bytes(), &v); err != nil || w.Code != 200 {
		r.Fatalf("%s: status %d, %v: %s", route, w.Code, err, w.Body)
	}
	return v, ""
}

func (r reviewRack) reviewOfMany(route, body string) reviewOfMachine {
	v, _ := getReview[types.Review](r, route, body)
	if len(v.Machines) != 1 {
		r.Fatalf("got %d machines, want 1: %+v", len(v.Machines), v)
	}
	row := v.Machines[0]
	row.Notices = append(row.Notices, v.Notices...)
	return reviewOfMachine{row, fmt.Sprint(row.Problem, row.Warnings, v.Warnings), row.PlanDisks}
}

func (r reviewRack) reviewOfPreview(route, body string) reviewOfMachine {
	v, refusal := getReview[types.Preview](r, route, body)
	if v.ReviewRow == nil {
		problem := refusal + v.Problem
		return reviewOfMachine{row: types.ReviewRow{Problem: problem}, text: problem}
	}
	return reviewOfMachine{*v.ReviewRow, fmt.Sprint(v.Problem, v.Warnings), v.PlanDisks}
}

// reviewPaths has every way to see what an approval would erase. prepare runs before the situation arises.
var reviewPaths = map[string]struct {
	prepare func(reviewRack)
	review  func(reviewRack) reviewOfMachine
}{
	"install": {review: func(r reviewRack) reviewOfMachine {
		return r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"preset":"base","restart":true}`)
	}},
	"erase": {review: func(r reviewRack) reviewOfMachine {
		return r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"restart":true,"settings":{"erase":"quick"}}`)
	}},
	"waiting batch": {
		prepare: func(r reviewRack) { r.create(types.BatchApproval{Plans: []types.ApprovedPlan{{MachineID: "m0"}}}) },
		review: func(r reviewRack) reviewOfMachine {
			return r.reviewOfMany("GET /batches/"+r.latestTask().BatchID+"/review?restart=true", "")
		},
	},
	"task": {
		prepare: func(r reviewRack) { r.ask("POST /tasks", `{"machine_id":"m0","preset":"base"}`, 201) },
		review: func(r reviewRack) reviewOfMachine {
			v, _ := getReview[types.Task](r, "GET /tasks/"+r.latestTask().ID+"?restart=true", "")
			if v.ReviewRow == nil {
				r.Fatalf("a task with status %s has no review row", v.Status)
			}
			return reviewOfMachine{*v.ReviewRow, fmt.Sprint(v.Problem, v.Warnings), v.PlanDisks}
		},
	},
	"preview": {review: func(r reviewRack) reviewOfMachine {
		return r.reviewOfPreview("POST /plan", `{"machine_id":"m0","preset":"base","restart":true}`)
	}},
	"profile": {review: func(r reviewRack) reviewOfMachine {
		return r.reviewOfPreview("GET /machines/m0/boot?profile=ks", "")
	}},
	"installer": {review: func(r reviewRack) reviewOfMachine {
		return r.reviewOfMany("POST /batches/plan", `{"machines":["m0"],"restart":true,"settings":{"profile":"ks"},"without":["network"]}`)
	}},
	"pool": {
		prepare: func(r reviewRack) { r.ask("PUT /pools/lab", `{"machines":["m0"]}`, 200) },
		review:  func(r reviewRack) reviewOfMachine { return r.reviewOfMany("GET /pools/lab/review", "") },
	},
	"raid": {
		prepare: func(r reviewRack) { r.verifyBMC("m0") },
		review: func(r reviewRack) reviewOfMachine {
			return r.reviewOfMany("POST /raid-changes/plan", `{"machines":["m0"],"action":"create","level":"1","drives":"SMALL0,LARGE0","restart":true}`)
		},
	},
}

// reviewSituations has what can be wrong with m0. A path warns of it, unless it is listed as refusing or unaffected.
var reviewSituations = map[string]struct {
	arise                 func(reviewRack)
	says                  string
	refuse, areUnaffected []string
	doubtsDisks           bool
}{
	"ID conflict": {says: "ID conflict", refuse: []string{"install", "erase", "waiting batch", "profile", "installer", "pool", "raid"},
		arise: func(r reviewRack) {
			twin := reviewReport(2, "first")
			twin.Inventory.System.UUID = reviewReport(0, "").Inventory.System.UUID
			_, _ = r.node.Cluster.Propose(r.Context(), twin) // the report is refused, and leaves the conflict
		}},
	"second agent": {says: "A second agent", arise: func(r reviewRack) {
		r.propose(reviewReport(0, "second"))
		r.propose(fleet.NoteDisplaced{SessionHash: "m0first"})
	}},
	"wrong clock": {says: "CMOS battery", arise: func(r reviewRack) {
		report := reviewReport(0, "second")
		report.ClockOff = 86400
		r.propose(report)
	}},
	"missing disk": {says: "went missing without being erased", arise: func(r reviewRack) {
		report := reviewReport(0, "second")
		used := wire.Disk{Name: "sdc", Serial: "USED", SizeBytes: 1e12, Contents: wire.Contents{Table: "gpt"}}
		report.Inventory.Disks = append(report.Inventory.Disks, used)
		r.propose(report)
		r.propose(reviewReport(0, "third"))
	}},
	"failing disk": {says: "LARGE0 is failing", arise: func(r reviewRack) {
		disk := reviewReport(0, "").Inventory.Disks[1].ID()
		health := wire.DiskHealth{Disk: disk, Grade: wire.GradeBad, Reason: "its spare blocks are used up"}
		r.propose(fleet.NoteReadings{SessionHash: "m0first", Readings: wire.Readings{Disks: []wire.DiskHealth{health}}})
	}},
	"restore": {says: "restored or recovered", doubtsDisks: true, arise: func(r reviewRack) {
		r.propose(fleet.RaiseEpoch{Reason: "restored from a backup"})
	}},
	"duplicate address": {says: "ser1 also has IP address 10.1.0.5", areUnaffected: []string{"erase", "profile", "installer", "pool", "raid"},
		arise: func(r reviewRack) { r.ask("PUT /machines/m1", `{"address":"10.1.0.5/24"}`, 200) }},
	"blocked address": {says: "lpmos lease release 10.9.0.5", arise: reviewRack.blockAddress,
		refuse: []string{"install", "waiting batch", "task", "preview", "profile", "installer"}, areUnaffected: []string{"erase", "pool", "raid"}},
	"out of service": {says: "out of service", refuse: []string{"install", "erase", "waiting batch", "task", "preview", "profile", "installer", "pool", "raid"},
		arise: func(r reviewRack) { r.ask("PUT /machines/m0", `{"out_of_service":"fan"}`, 200) }},
	"behind a DHCPv6 relay": {says: "only the agent can boot", refuse: []string{"profile", "installer"},
		areUnaffected: []string{"install", "erase", "waiting batch", "task", "preview", "pool", "raid"},
		arise: func(r reviewRack) {
			r.serveIPv6(false)
			r.propose(reportOverIPv6(relayedIPv6, "second"))
		}},
	"assigned preset": {says: "ignores the machine's assigned preset", areUnaffected: []string{"erase", "pool", "raid"},
		arise: func(r reviewRack) {
			r.ask("PUT /presets/db", `{"image":"tiny"}`, 200)
			r.ask("PUT /machines/m0", `{"preset":"db"}`, 200)
		}},
}

// blockAddress gives m0 an address on which a forgotten machine still has a lease.
func (r reviewRack) blockAddress() {
	const mac, address = "52:54:00:09:00:05", "10.9.0.5"
	r.propose(fleet.PutNode{Node: fleet.Node{ID: "n9", Name: "n9", Level: fleet.Level}})
	r.propose(fleet.ClaimPool{NodeID: "n9", Network: "10.9.0.0/24", First: "10.9.0.100", Last: "10.9.0.199"})
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m9", MACs: []string{mac}, Address: new(address)}}})
	r.propose(fleet.ExtendLease{MAC: mac, Address: address, Until: r.node.Clock.Now().Add(24 * time.Hour)})
	r.propose(fleet.DeleteMachine{MachineID: "m9"})
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Address: new(address)}}})
}

func TestEveryReviewShowsEverySituation(t *testing.T) {
	t.Parallel()
	for situationName, situation := range reviewSituations {
		for pathName, path := range reviewPaths {
			t.Run(situationName+"/"+pathName, func(t *testing.T) {
				r := newReviewRack(t)
				if path.prepare != nil {
					path.prepare(r)
				}
				if before := path.review(r); before.row.Problem != "" || strings.Contains(before.text, situation.says) {
					t.Fatalf("before the situation, got %s", before.text)
				}
				situation.arise(r)
				got := path.review(r)

				wantRefusal := slices.Contains(situation.refuse, pathName)
				if (got.row.Problem != "") != wantRefusal {
					t.Errorf("got problem %q, want a refusal: %v", got.row.Problem, wantRefusal)
				}
				wantMention := !slices.Contains(situation.areUnaffected, pathName)
				for client, text := range map[string]string{"CLI": got.text, "dashboard": fmt.Sprint(got.row.Problem, got.row.Notices)} {
					if strings.Contains(text, situation.says) != wantMention {
						t.Errorf("the %s gets %s, want %q in it: %v", client, text, situation.says, wantMention)
					}
				}
				if !wantRefusal {
					got.checkDisks(t, situation.doubtsDisks)
				}
			})
		}
	}
}

func (v reviewOfMachine) checkDisks(t *testing.T, areDoubted bool) {
	t.Helper()
	want := "blank"
	if areDoubted {
		want = "may be in use (blank when last seen)"
	}
	if areDoubted && v.row.RAID != nil {
		want = hwraid.MayHoldData
	}
	texts := []string{v.row.Contents}
	for _, d := range slices.Concat(v.disks.DiskContents, v.row.DiskContents) {
		texts = append(texts, d.Text)
	}
	for _, d := range v.row.Untouched {
		texts = append(texts, d.ContentsText)
	}
	if len(v.disks.DiskContents) != 2 || slices.ContainsFunc(texts, func(text string) bool { return text != want }) {
		t.Errorf("got disk contents %q, want %q for both disks", texts, want)
	}
}

func TestEveryInstallUsesTheDiskOfTheRecord(t *testing.T) {
	t.Parallel()
	for pathName, path := range reviewPaths {
		if pathName == "erase" || pathName == "pool" || pathName == "raid" {
			continue // they install nothing
		}
		for _, disk := range []string{"LARGE0", "largest"} {
			t.Run(pathName+"/"+disk, func(t *testing.T) {
				r := newReviewRack(t)
				r.ask("PUT /machines/m0", map[string]string{"disk": disk}, 200)
				if path.prepare != nil {
					path.prepare(r)
				}
				if row := path.review(r).row; row.Erase == nil || row.Erase.Serial != "LARGE0" {
					t.Errorf("got disk %v and problem %q, want LARGE0", row.Erase, row.Problem)
				}
			})
		}
	}
}

func TestAProfileIsApprovedForTheDiskOfItsReview(t *testing.T) {
	t.Parallel()
	for asked, want := range map[string]string{"": "LARGE0", "SMALL0": "SMALL0"} {
		t.Run(want, func(t *testing.T) {
			r := newReviewRack(t)
			r.ask("PUT /machines/m0", `{"disk":"LARGE0"}`, 200)
			hash := r.reviewOfPreview("GET /machines/m0/boot?profile=ks&disk="+asked, "").row.PlanHash
			r.ask("POST /machines/m0/boot", map[string]string{"profile": "ks", "plan_hash": hash, "disk": asked}, 200)
			r.node.Cluster.View(func(st *fleet.State) {
				if got := st.OpenTask(st.Machine("m0")).Plan.Erase.Serial; got != want {
					t.Errorf("got disk %s, want %s", got, want)
				}
			})
		})
	}
}

func TestABlockedAddressRefusesAProfileApproval(t *testing.T) {
	r := newReviewRack(t)
	hash := reviewPaths["profile"].review(r).row.PlanHash
	r.blockAddress()
	r.ask("POST /machines/m0/boot", map[string]string{"profile": "ks", "plan_hash": hash}, 409, "lpmos lease release 10.9.0.5")
}

func TestABlockedAddressRefusesAnAllocationThatInstalls(t *testing.T) {
	r := newReviewRack(t)
	r.ask("PUT /pools/lab", `{"machines":["m0"]}`, 200)
	r.ask("POST /pools/lab/approve", r.approvalOf(r.ask("GET /pools/lab/review", "", 200)), 200)
	const request = `{"count":1,"purpose":"test","install":{}}`
	r.ask("POST /pools/lab/check", request, 200)
	r.blockAddress()
	r.ask("POST /pools/lab/check", request, 400, "lpmos lease release 10.9.0.5")
	r.ask("POST /pools/lab/allocate", request, 409, "lpmos lease release 10.9.0.5")
}

func TestARefusedReviewNamesTheFieldThatRepairsIt(t *testing.T) {
	t.Parallel()
	for field, c := range map[string]installCase{"ssh_keys": withoutKey, "user_data": withoutLabel, "image": withoutBootloader} {
		t.Run(field, func(t *testing.T) {
			r := c.rack(t)
			want := `"repair_fields":["` + field + `"]`
			r.ask("POST /batches/plan", types.BatchRequest{Selection: types.Selection{Machines: []string{"m1"}}, Settings: c.settings()}, 200, want)
			task := r.task(r.ask("POST /tasks", map[string]any{"machine_id": "m1", "settings": c.settings()}, 201, want))
			if task.RepairFrom == nil || task.RepairFrom.Settings.Image != "os" || task.RepairFrom.Settings.UserData != c.userData {
				t.Errorf("got %+v to repair from, want the task's settings", task.RepairFrom)
			}
			r.as("vera", people.Viewer).ask("GET /tasks/"+task.ID, "", 200, `"review_row"`, "!repair_f", "!will_fail", "!runcmd", "!settings_hash")
		})
	}
}

func TestARepairStartsFromWhatTheTaskMayErase(t *testing.T) {
	r := withoutKey.rack(t)
	settings := withoutKey.settings()
	settings.EraseOthers, settings.OldData, settings.AllowUnencrypted, settings.SkipClear = "quick", "erase", true, true
	from := r.task(r.ask("POST /tasks", map[string]any{"machine_id": "m1", "settings": settings}, 201)).RepairFrom
	if from == nil {
		t.Fatal("the task has nothing to repair from")
	}
	if got := from.Settings; got.EraseOthers != "quick" || got.OldData != "erase" || !got.AllowUnencrypted || !got.SkipClear {
		t.Errorf("got erase_others %q, old_data %q, allow_unencrypted %t and skip_clear %t, want those of the task",
			got.EraseOthers, got.OldData, got.AllowUnencrypted, got.SkipClear)
	}
}

func TestABatchRowShowsOnlyARenameThatIsStillToCome(t *testing.T) {
	r := newBatchRack(t, 1)
	approval := r.tick(r.ask("POST /batches/plan", `{"select":"ser","settings":{"names":"db-01"}}`, 200))
	batch := r.create(approval, `"hostname":"db-01"`)
	r.write(0, time.Minute)
	r.ask("PUT /machines/m0", `{"name":"db-77"}`, 200)
	r.ask("GET /batches/"+batch.ID, "", 200, `"name":"db-77"`, `!"hostname":"db-01"`)
}
