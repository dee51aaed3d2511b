package bmc

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// volumeRig is a running machine with the drives A to D, and a session with its BMC.
type volumeRig struct {
	*rig
	t      *testing.T
	driver Driver
	editor VolumeEditor
}

func newVolumeRig(t *testing.T, vendor string, raid bmcsim.RAID, changes ...func(*rig)) *volumeRig {
	t.Helper()
	for _, serial := range []string{"A", "B", "C", "D"} {
		raid.Drives = append(raid.Drives, bmcsim.Drive{Serial: serial, Bytes: 480e9})
	}
	r := newRig(t, Redfish, "", func(c *bmcsim.Config) { c.Vendor, c.RAID = vendor, &raid })
	for _, change := range changes {
		change(r)
	}
	must(t, r.PowerOn(false))
	d := r.open(t)
	return &volumeRig{rig: r, t: t, driver: d, editor: d.(VolumeEditor)}
}

func (r *volumeRig) controller() hwraid.Controller {
	r.t.Helper()
	storage, err := r.editor.Storage(r.t.Context())
	must(r.t, err)
	return storage.Controllers[0]
}

// mirror is the change that creates a RAID 1 of B and C.
func (r *volumeRig) mirror() hwraid.Change {
	c := r.controller()
	return hwraid.Change{Action: hwraid.Create, Controller: c.ID, Level: "1", Drives: c.Drives[1:3]}
}

func (r *volumeRig) deletion() hwraid.Change {
	c := r.controller()
	return hwraid.Change{Action: hwraid.Delete, Controller: c.ID, Volume: c.Volumes[0].ID}
}

func (r *volumeRig) prepare(change hwraid.Change) VolumeRequest {
	r.t.Helper()
	request, err := r.editor.PrepareVolumeChange(r.t.Context(), change)
	must(r.t, err)
	return request
}

func (r *volumeRig) refusal(change hwraid.Change) error {
	_, err := r.editor.PrepareVolumeChange(r.t.Context(), change)
	return err
}

func (r *volumeRig) send(change hwraid.Change) (job string) {
	r.t.Helper()
	job, err := r.editor.SendVolumeChange(r.t.Context(), r.prepare(change))
	must(r.t, err)
	return job
}

func (r *volumeRig) expectJob(uri string, state JobState, needsReboot bool) VolumeJob {
	r.t.Helper()
	job, err := r.editor.VolumeJob(r.t.Context(), "RAID.SL.3-1", uri)
	must(r.t, err)
	if job.State != state || job.NeedsReboot != needsReboot {
		r.t.Fatalf("got job %+v, want state %s and NeedsReboot %v", job, state, needsReboot)
	}
	return job
}

// expectRequests takes a list such as "POST:BC DELETE:", with the drives that each request has touched.
func (r *volumeRig) expectRequests(want string) {
	r.t.Helper()
	var got []string
	for _, request := range r.Storage().Requests {
		got = append(got, request.Method+":"+strings.Join(request.Touched, ""))
	}
	if !slices.Equal(got, strings.Fields(want)) {
		r.t.Errorf("the controller received %q, want %q", got, want)
	}
}

func (r *volumeRig) reboot() {
	r.t.Helper()
	must(r.t, r.driver.Check(r.t.Context(), Off))
	must(r.t, r.driver.Power(r.t.Context(), Off))
	must(r.t, r.driver.Power(r.t.Context(), On))
}

func TestVolumesAreCreatedAndDeletedInEachDialect(t *testing.T) {
	t.Parallel()
	const now = `{"@Redfish.OperationApplyTime":"Immediate",`
	for _, c := range []struct{ vendor, model, version, body string }{
		{bmcsim.Dell, "13G Monolithic", "2.86.86.86", now + `"Drives":DRIVES,"VolumeType":"Mirrored"}`},
		{bmcsim.Dell, "14G Modular", "4.32.10.00", now + `"Drives":DRIVES,"VolumeType":"Mirrored"}`},
		{bmcsim.Dell, "14G Monolithic", "4.40.00.00", now + `"Drives":DRIVES,"RAIDType":"RAID1"}`},
		{bmcsim.Dell, "17G Monolithic", "1.10.17.00", now + `"Links":{"Drives":DRIVES},"RAIDType":"RAID1"}`},
		{bmcsim.HPE, "iLO 5", "iLO 5 v2.60", `{"DisplayName":"NAME","Links":{"Drives":DRIVES},"RAIDType":"RAID1"}`},
		{bmcsim.HPE, "iLO 7", "1.13.01 May 13 2025", `{"DisplayName":"NAME","Links":{"Drives":DRIVES},"RAIDType":"RAID1"}`},
		{bmcsim.Lenovo, "", "", `{"Links":{"Drives":DRIVES},"Name":"NAME","RAIDType":"RAID1"}`},
	} {
		t.Run(c.vendor+" "+c.version, func(t *testing.T) {
			t.Parallel()
			r := newVolumeRig(t, c.vendor, bmcsim.RAID{BMCModel: c.model, BMCVersion: c.version})
			encoded, err := json.Marshal(r.prepare(r.mirror()).Body)
			must(t, err)
			r.expectRequests("")
			if job := r.send(r.mirror()); c.vendor == bmcsim.Dell {
				r.expectJob(job, JobCompleted, false)
			} else if job != "" {
				t.Errorf("got job %q for an immediate change", job)
			}
			first := r.controller().Volumes[0]
			body := string(encoded)
			body = body[:strings.Index(body, "[")] + "DRIVES" + body[strings.Index(body, "]")+1:]
			if want := strings.Replace(c.body, "NAME", first.Name, 1); body != want {
				t.Errorf("got body %s, want %s", body, want)
			}
			if first.Level != "1" || len(first.Drives) != 2 || (first.WWN != "") != (c.vendor == bmcsim.HPE) {
				t.Errorf("got volume %+v", first)
			}

			r.send(r.deletion())
			r.send(r.mirror())
			r.expectRequests("POST:BC DELETE:BC POST:BC")
			if second := r.controller().Volumes[0]; second.ID != first.ID {
				t.Errorf("the new volume has ID %s, want the reused %s", second.ID, first.ID)
			}
		})
	}
}

func TestAVolumeChangeIsSentOnceWhateverHappens(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		vendor, fault, touched string
		rejected               bool
	}{
		{bmcsim.Dell, "raid-answer-lost", "BC", false},
		{bmcsim.HPE, "raid-request-lost", "", false},
		{bmcsim.HPE, "raid-late-400", "BC", false},
		{bmcsim.Lenovo, "raid-late-500", "BC", false},
		{bmcsim.Lenovo, "raid-fails", "", false},
		{bmcsim.HPE, "raid-redirects", "BC", false},
		{bmcsim.Dell, "raid-unauthorized", "", true},
	} {
		for _, method := range []string{"POST", "DELETE"} {
			t.Run(c.fault+" "+method, func(t *testing.T) {
				t.Parallel()
				var raid bmcsim.RAID
				change := (*volumeRig).mirror
				if method == "DELETE" {
					raid.Volumes = []bmcsim.Volume{{Level: "1", Bays: []int{1, 2}}}
					change = (*volumeRig).deletion
				}
				r := newVolumeRig(t, c.vendor, raid)
				request := r.prepare(change(r))
				must(t, r.SetFaults(c.fault))
				_, err := r.editor.SendVolumeChange(t.Context(), request)
				if err == nil || IsRejected(err) != c.rejected || MayPass(err) {
					t.Errorf("got %#v, want an error that is not retried, with Rejected %v", err, c.rejected)
				}
				if _, err := r.editor.SendVolumeChange(t.Context(), request); err == nil || IsRejected(err) {
					t.Errorf("the second call: got %#v, want an error that leaves the outcome open", err)
				}
				r.expectRequests(method + ":" + c.touched)
			})
		}
	}
}

func TestAVolumeChangeWithoutAConnectionIsRejected(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	r := newVolumeRig(t, bmcsim.HPE, bmcsim.RAID{}, func(r *rig) {
		r.target.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if down.Load() {
				return nil, errors.New("the relay is down")
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	request := r.prepare(r.mirror())
	down.Store(true)
	if _, err := r.editor.SendVolumeChange(t.Context(), request); !IsRejected(err) {
		t.Errorf("got %#v, want a rejection", err)
	}
	down.Store(false)
	r.expectRequests("")
}

func TestAnIDRACs400IsARejection(t *testing.T) {
	t.Parallel()
	r := newVolumeRig(t, bmcsim.Dell, bmcsim.RAID{})
	request := r.prepare(r.mirror())
	must(t, r.SetFaults("drive-failed"))
	if _, err := r.editor.SendVolumeChange(t.Context(), request); !IsRejected(err) {
		t.Errorf("got %#v, want a rejection", err)
	}
	r.expectRequests("POST:")
}

func TestAStagedVolumeJobRunsAtTheNextBoot(t *testing.T) {
	t.Parallel()
	r := newVolumeRig(t, bmcsim.Dell, bmcsim.RAID{Staged: true})
	r.expectJob("", JobNone, false)
	uri := r.send(r.mirror())
	if found := r.expectJob("", JobScheduled, true); found.URI != uri {
		t.Errorf("found job %q, want %q", found.URI, uri)
	}
	if other, err := r.editor.VolumeJob(t.Context(), "BOSS.SL.14-1", ""); err != nil || other.State != JobNone {
		t.Errorf("another controller has job %+v (%v)", other, err)
	}
	if e := expectError(t, r.refusal(r.mirror()), KindRefused, "scheduled job"); MayPass(e) {
		t.Errorf("a scheduled job does not end by itself: %+v", e)
	}
	r.expectRequests("POST:")
	r.reboot()
	r.expectJob(uri, JobCompleted, false)
	r.expectRequests("POST:BC")
}

func TestAStagedVolumeJobCanBeDeleted(t *testing.T) {
	t.Parallel()
	for model, version := range map[string]string{"13G Monolithic": "2.86.86.86", "16G Monolithic": "7.20.10.05"} {
		r := newVolumeRig(t, bmcsim.Dell, bmcsim.RAID{Staged: true, BMCModel: model, BMCVersion: version})
		uri := r.send(r.mirror())
		must(t, r.SetFaults("raid-job-stays"))
		_ = expectError(t, r.editor.DeleteVolumeJob(t.Context(), uri), KindRefused, "delete the RAID job")
		must(t, r.SetFaults())
		must(t, r.open(t).(VolumeEditor).DeleteVolumeJob(t.Context(), uri)) // as a new leader would
		must(t, r.editor.DeleteVolumeJob(t.Context(), uri))
		r.expectJob(uri, JobNone, false)
		r.reboot()
		r.expectRequests("POST:")
	}
}

func TestARunningVolumeJobBlocksAPowerOff(t *testing.T) {
	t.Parallel()
	r := newVolumeRig(t, bmcsim.Dell, bmcsim.RAID{})
	must(t, r.SetFaults("raid-job-hangs"))
	uri := r.send(r.mirror())
	r.expectJob(uri, JobRunning, false)
	if e := expectError(t, r.driver.Check(t.Context(), Off), KindBusy, "RAID job"); !IsBIOSJob(e) || !e.Advisory {
		t.Errorf("got %+v, want a job that reboots wait for, and that --hard overrides", e)
	}
	_ = expectError(t, r.editor.DeleteVolumeJob(t.Context(), uri), KindBusy, "has started")
	_ = expectError(t, r.refusal(r.mirror()), KindBusy, "running a job")

	must(t, r.SetFaults("raid-job-fails"))
	if job := r.expectJob(uri, JobFailed, false); job.Message != "Job failed" {
		t.Errorf("got message %q, want the BMC's", job.Message)
	}
	must(t, r.driver.Check(t.Context(), Off))
	r.expectRequests("POST:")
}

func TestVolumeChangesThatAreRefusedBeforehand(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		vendor, model, version, fault string
		edit                          func(*hwraid.Change)
		kind                          Kind
		words                         string
	}{
		{vendor: bmcsim.Lenovo, model: "Lenovo XClarity Controller", words: "first-generation"},
		{vendor: bmcsim.Lenovo, model: "Lenovo XClarity Controller 3", words: "Controller 3"},
		{vendor: bmcsim.HPE, model: "iLO 5", version: "iLO 5 v2.55", words: "older than 2.60"},
		{vendor: bmcsim.Dell, model: "ASPEED", words: "Dell Inc. ASPEED"},
		{vendor: bmcsim.Dell, version: "unknown", words: "this BMC"},
		{vendor: bmcsim.Dell, version: "3.36.36.36", edit: func(c *hwraid.Change) { c.Level = "6" }, words: "RAID 6"},
		{vendor: bmcsim.HPE, edit: func(c *hwraid.Change) { c.Level = "50" }, words: "RAID 50"},
		{vendor: bmcsim.Lenovo, edit: func(c *hwraid.Change) { c.Drives = nil }, words: "no drives"},
		{vendor: bmcsim.Lenovo, edit: func(c *hwraid.Change) { c.Drives[1].ID = "9" }, words: `drive "9"`},
		{vendor: bmcsim.Lenovo, edit: func(c *hwraid.Change) { c.Controller = "x" }, words: `controller "x"`},
		{vendor: bmcsim.Lenovo, edit: func(c *hwraid.Change) { c.Action = hwraid.Delete }, words: `volume ""`},
		{vendor: bmcsim.HPE, fault: "raid-starting", kind: KindBusy, words: "booting"},
		{vendor: bmcsim.Dell, fault: "firmware-job", kind: KindBusy, words: "Firmware Update"},
		{vendor: bmcsim.Dell, fault: "staged-job", words: "Firmware Update"},
		{vendor: bmcsim.Dell, fault: "tasks-forbidden", words: "list its tasks"},
	} {
		t.Run(c.words, func(t *testing.T) {
			t.Parallel()
			r := newVolumeRig(t, c.vendor, bmcsim.RAID{BMCModel: c.model, BMCVersion: c.version})
			change := r.mirror()
			if c.edit != nil {
				c.edit(&change)
			}
			must(t, r.SetFaults(strings.Fields(c.fault)...))
			if c.kind == "" {
				c.kind = KindRefused
			}
			_ = expectError(t, r.refusal(change), c.kind, c.words)
			r.expectRequests("")
		})
	}
}

func TestVolumeJobStates(t *testing.T) {
	t.Parallel()
	const staged, realTime = `"JobType": "RAIDConfiguration"}}`, `"JobType": "RealTimeNoRebootConfiguration"}}`
	for task, want := range map[string]VolumeJob{
		`"TaskState": "Starting", "Oem": {"Dell": {"JobState": "Scheduled", ` + staged:            {State: JobScheduled, NeedsReboot: true},
		`"TaskState": "Running", "Oem": {"Dell": {"JobState": "Scheduling", ` + staged:            {State: JobScheduled},
		`"TaskState": "Starting", "Oem": {"Dell": {"JobState": "Scheduled", ` + realTime:          {State: JobScheduled},
		`"TaskState": "Starting", "Oem": {"Dell": {"JobState": "Running", ` + staged:              {State: JobRunning},
		`"TaskState": "Completed", "Oem": {"Dell": {"JobState": "CompletedWithErrors", ` + staged: {State: JobFailed},
		`"TaskState": "Starting", "Messages": [{"Message": "Task successfully scheduled."}]`:      {State: JobScheduled, NeedsReboot: true},
		`"TaskState": "Completed", "Messages": [{"Message": "Job completed with Errors."}]`:       {State: JobFailed},
		`"TaskState": "Completed", "TaskStatus": "Warning"`:                                       {State: JobFailed},
		`"TaskState": "Exception"`: {State: JobFailed},
		`"TaskState": "Completed"`: {State: JobCompleted},
	} {
		r, err := readResource([]byte("{" + task + "}"))
		must(t, err)
		if got := new(redfishDriver).volumeJobOf(r); got.State != want.State || got.NeedsReboot != want.NeedsReboot {
			t.Errorf("%s: got %+v, want %+v", task, got, want)
		}
	}
}

func FuzzVolumeJobAndDialect(f *testing.F) {
	f.Add(`{"Name": "Configure: RAID.SL.3-1", "TaskState": "Completed", "Messages": [{}]}`, "15G Monolithic", "7.00.00.00")
	f.Add(`{"Oem": {"Dell": {"JobState": "Failed"}}}`, "iLO 99999999999999999999", "iLO 5 v2.60")
	f.Fuzz(func(t *testing.T, body, model, version string) {
		r, _ := readResource([]byte(body))
		d := new(redfishDriver)
		if job := d.volumeJobOf(r); job.NeedsReboot && job.State != JobScheduled {
			t.Errorf("got %+v", job)
		}
		dialect, err := d.dialectOf(r, managerResource{Model: model, FirmwareVersion: version})
		if (dialect == 0) != (err != nil) {
			t.Errorf("got dialect %d and error %v", dialect, err)
		}
	})
}

func TestControllersThatAreRefusedByName(t *testing.T) {
	t.Parallel()
	machine := func(manufacturer, model string) storageTree {
		return mirrorTree().with("/bmc", `{"Model":"`+model+`","FirmwareVersion":"3.01"}`,
			"/sys", `{"PowerState":"On","Manufacturer":"`+manufacturer+`","Storage":</st>,"Links":{"ManagedBy":[</bmc>]}}`)
	}
	for words, tree := range map[string]storageTree{
		"Supermicro ASPEED": machine("Supermicro", "ASPEED"),
		"unknown vendor":    mirrorTree(),
		"read-only":         machine("HPE", "iLO 6"),
		"NS204i":            machine("HPE", "iLO 6").with("/st/A", `{"Name":"HPE NS204i-u Boot Controller","Volumes":</st/A/v>}`),
		"SmartStorage": machine("HPE", "iLO 5").with(
			"/sys", `{"PowerState":"On","Oem":{"Hpe":{"Links":{"SmartStorage":</smart>}}}}`,
			"/smart", `{"Links":{"ArrayControllers":</arrays>}}`, "/arrays", `{"Members":[</arrays/A>]}`,
			"/arrays/A", `{"Links":{"PhysicalDrives":</drives>}}`, "/drives", `{"Members":[</ch/2>]}`),
	} {
		d := tree.driver()
		_, err := d.Storage(t.Context())
		must(t, err)
		_, err = d.PrepareVolumeChange(t.Context(), hwraid.Change{Action: hwraid.Delete, Controller: "A", Volume: "239"})
		if e := expectError(t, err, KindRefused, words); MayPass(e) {
			t.Errorf("%s: got %+v, want a lasting refusal", words, e)
		}
	}
}
