package bmc

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

func TestTheBootModeIsNamedOnlyWhereItHasToBe(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		faults string
		uefi   bool // the machine, and the mode that its BMC shows
		known  BootMode
		named  int
	}{
		{"", true, ModeUEFI, 0},
		{"", true, ModeUnknown, 0},
		{"", false, ModeUnknown, 0},
		{"", false, ModeUEFI, 1},
		{"mode-is-a-job", true, ModeUEFI, 0},
		{"mode-is-a-job", false, ModeUnknown, 0},
		{"mode-is-a-job", false, ModeUEFI, 0},
		{"insists-on-mode", true, ModeUEFI, 1},
		{"insists-on-mode", false, ModeUnknown, 1},
		{"dell-with-ami", true, ModeUEFI, 1},
		{"needs-mode", true, ModeUnknown, 1},
		{"read-only-mode", false, ModeUEFI, 0},
	} {
		r := newRig(t, Redfish, c.faults, func(config *bmcsim.Config) { config.UEFI = c.uefi })
		d := r.open(t).(*redfishDriver)
		before, err := d.get(t.Context(), d.system)
		must(t, err)
		must(t, d.NetbootOnce(t.Context(), c.known))
		must(t, d.Power(t.Context(), On))
		r.expect(t, "netboot")
		after, err := d.get(t.Context(), d.system)
		must(t, err)
		guessed := c.known == ModeUnknown && after.Boot.Mode != before.Boot.Mode
		if named := r.State().ModesNamed; named != c.named || guessed {
			t.Errorf("%+v: the mode was named %d times, and is %s", c, named, after.Boot.Mode)
		}
	}
}

func TestTheBMCsVendorDecidesWhetherItIsAnIDRAC(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		vendor, manufacturer, system string
		want                         bool
	}{
		{"Dell", "Dell Inc.", "System.Embedded.1", true},
		{"", "Dell Inc.", "1", true},
		{"Reseller", "Reseller", "System.Embedded.1", true},
		{"AMI", "Dell Inc.", "System_0", false},
		{"AMI", "Dell Inc.", "System.Embedded.1", false},
		{"", "Dell Inc.", "Self", false},
		{"OpenBMC", "Dell Inc.", "system", false},
	} {
		d := &redfishDriver{}
		d.root.Vendor, d.system = c.vendor, "/redfish/v1/Systems/"+c.system
		if got := d.isIDRAC(resource{Manufacturer: c.manufacturer, Path: d.system}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestAPowerStateThatNeverSettlesIsNeitherOnNorOff(t *testing.T) {
	t.Parallel()
	r := newRig(t, Redfish, "power-stuck")
	d := r.open(t)
	_, statusErr := d.Status(t.Context())
	for i, err := range []error{statusErr, d.Check(t.Context(), On), d.Power(t.Context(), On)} {
		if KindOf(err) != KindBusy {
			t.Errorf("call %d: got %v, want a busy BMC", i, err)
		}
	}
	if r.IsOn() {
		t.Error("the machine was powered on")
	}
}

func TestOnlyWhatSinglesOutASystemChoosesIt(t *testing.T) {
	t.Parallel()
	const mac = "52:54:00:0a:0b:0c"
	for _, c := range []struct {
		faults, ids string
		chosen      bool
	}{
		{"twin-system", "uuid serial", false},
		{"twin-system", "uuid serial mac", true},
		{"twin-system", "path", true},
		{"serial-twin", "serial", false},
		{"serial-twin", "uuid serial", true},
		{"several-systems paged", "mac", true},
		{"gpu-board", "", true},
		{"gpu-board", "serial", true},
		{"dpu", "", false},
		{"several-systems system-fails", "uuid serial mac", false},
		{"several-systems system-fails", "", false},
		{"serial-twin system-fails", "serial", false},
		{"dpu system-fails", "", false},
		{"serial-twin system-fails", "path serial", false},
		{"empty-slot", "uuid", true},
		{"empty-slot", "mac", true},
		{"empty-slot", "path", true},
		{"empty-slot", "serial unique", true},
		{"empty-slot several-systems", "serial", true},
		{"empty-slot serial-twin", "serial", false},
		{"empty-slot several-systems system-fails", "serial", false},
		{"system-pulled several-systems", "", false},
		{"system-pulled several-systems", "uuid serial mac", false},
		{"system-pulled serial-twin", "serial mac", false},
		{"system-pulled serial-twin", "path serial", false},
		{"system-pulled twin-system", "uuid serial shared", false},
	} {
		r := newRig(t, Redfish, c.faults, func(config *bmcsim.Config) { config.MACs = []string{"52:54:00:0a:0b:0b", mac} })
		r.target.UUID = ""
		for id := range strings.FieldsSeq(c.ids) {
			switch id {
			case "uuid":
				r.target.UUID = testUUID
			case "serial":
				r.target.Serial = "SN-7"
			case "mac":
				r.target.MACs = []string{mac}
			case "unique":
				r.target.UniqueSerial = true
			case "shared":
				r.target.SharedIDs = []string{testUUID}
			case "path":
				r.target.System = "/redfish/v1/Systems/1"
			}
		}
		d, err := openRedfish(t.Context(), r.target, r.patience)
		if (err == nil) != c.chosen || (err == nil && d.system != "/redfish/v1/Systems/1") {
			t.Fatalf("%+v: got %+v, %v", c, d, err)
		}
		if err == nil {
			must(t, d.Close())
		} else if MayPass(err) != strings.Contains(c.faults, "fails") {
			t.Errorf("%+v: got %+v", c, err)
		}
	}
}

func TestTheErrorForSeveralSystemsShowsHowToNameOne(t *testing.T) {
	t.Parallel()
	r := newRig(t, Redfish, "twin-system links-away")
	e := expectError(t, r.netboot(t), KindRefused, ": /redfish/v1/Systems/0, /redfish/v1/Systems/1")
	if !strings.Contains(e.Hint, "redfish://HOST/redfish/v1/Systems/0") {
		t.Errorf("the hint is %q", e.Hint)
	}
	r.target.System = "/redfish/v1/Systems/7"
	_ = expectError(t, r.netboot(t), KindRefused, "available systems: /redfish/v1/Systems/0, /redfish/v1/Systems/1")
}

func TestANamedSystemSaysWhetherItsSerialIsShared(t *testing.T) {
	t.Parallel()
	for faults, want := range map[string]bool{"": false, "several-systems": false, "gpu-board": false, "serial-twin": true} {
		r := newRig(t, Redfish, faults)
		r.target.System = "/redfish/v1/Systems/1"
		status, err := r.open(t).Status(t.Context())
		if err != nil || status.SharedSerial != want {
			t.Errorf("%q: got %+v, %v", faults, status, err)
		}
	}
}

func TestTheConsoleIsNeverAnotherSystems(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		faults, system string
		opens          bool
	}{
		{"gpu-board", "1", true},
		{"dpu", "1", true},
		{"dpu", "SmartNIC", false},
		{"several-systems one-session", "1", true}, // IPMI gives its UUID
		{"several-systems", "0", false},
		{"several-systems system-fails", "0", false},
		{"twin-system", "1", false},
	} {
		r := newRig(t, Redfish, c.faults)
		r.target.System = "/redfish/v1/Systems/" + c.system
		port, _, err := ipmiPort(t.Context(), r.target, r.patience, func(Driver) error { return nil })
		if !c.opens {
			_ = expectError(t, err, KindRefused, "may belong to another machine")
		} else if err != nil || port != r.target.Port {
			t.Errorf("%+v: port %d, %v", c, port, err)
		}
	}
}

func TestACollectionIsReadUpToALimit(t *testing.T) {
	t.Parallel()
	d := newRig(t, Redfish, "paged").open(t).(*redfishDriver)
	for _, limit := range []int{2, 3} {
		paths, more, err := d.members(t.Context(), tasksPath, limit)
		if err != nil || len(paths) != limit || more != (limit < 3) {
			t.Errorf("up to %d: %q, %v, %v", limit, paths, more, err)
		}
	}
}

func TestAMachineWithoutALightIsNoFaultOfItsBMC(t *testing.T) {
	t.Parallel()
	d := newRig(t, Redfish, "no-light").open(t)
	_ = expectError(t, d.Identify(t.Context(), true), KindRefused, "no identify LED")
}

func TestWhereASessionIsEnded(t *testing.T) {
	t.Parallel()
	const session = usualSessionsPath + "/7"
	for _, c := range []struct{ location, body, want string }{
		{"https://bmc.example.com" + session, "", session},
		{"Sessions/7", "", session},
		{"", `{"Id":"7"}`, session},
		{usualSessionsPath, `{"@odata.id":"` + session + `"}`, session},
		{"", `{"@odata.id":"/redfish/v1/AccountService/Accounts/2"}`, ""},
		{usualSessionsPath + "/", "", ""},
	} {
		got := placesOf(&reply{header: http.Header{"Location": {c.location}}, body: []byte(c.body)}, usualSessionsPath)
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRetryAfterGoesByTheBMCsClock(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{"5": 5 * time.Second, "Thu, 01 Jan 1970 00:00:30 GMT": 20 * time.Second, "soon": 0} {
		header := http.Header{"Retry-After": {text}, "Date": {"Thu, 01 Jan 1970 00:00:10 GMT"}}
		if got := retryAfter(&reply{header: header}); got != want {
			t.Errorf("%q gave %v", text, got)
		}
	}
}

func TestAStartingUpdateIsStagedOnlyIfItSaysSo(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		`{"TaskState":"Starting"}`: false,
		`{"TaskState":"Starting","Oem":{"Dell":{"JobState":"Scheduled"}}}`:     true,
		`{"TaskState":"Starting","Messages":[{"Message":"It is scheduled."}]}`: true,
		`{"TaskState":"Running","Messages":[{"Message":"It is scheduled."}]}`:  false,
	} {
		task, err := readResource([]byte(body))
		if err != nil || task.isStaged() != want {
			t.Errorf("%s: want %v (%v)", body, want, err)
		}
	}
}
