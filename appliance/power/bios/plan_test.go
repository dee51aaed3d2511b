package bios

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func firmwareWith(name string, value any) firmware {
	return firmware{machine: &fleet.Machine{Name: "web-1"}, BIOS: bmc.BIOS{Writable: true, Current: map[string]any{name: value}}}
}

// statusOf returns 0 if the request is accepted.
func statusOf(f firmware, r types.BIOSRequest) int {
	_, err := f.plan(r)
	if p, ok := errors.AsType[*types.Problem](err); ok {
		return p.Status
	}
	return 0
}

func dryRun(name, value string) types.BIOSRequest {
	return types.BIOSRequest{Settings: map[string]string{name: value}, DryRun: true}
}

func TestDangerousSettings(t *testing.T) {
	machines := []*fleet.Machine{{}, {Installed: &fleet.Installed{Encrypted: true}},
		{Inventory: &wire.Inventory{Disks: []wire.Disk{{Contents: wire.Contents{Partitions: []wire.Partition{{Filesystem: "bitlocker"}}}}}}}}
	for want, settings := range map[[3]int]string{
		{400, 400, 400}: `Tpm2Hierarchy=Clear Tpm2Operation=1 PendingOperation_0069=1 TrustedComputingGroup_DeviceOperation=1
			RestoreManufacturingDefaults=Yes SgxFactoryReset=On SecurityFunction_0100=x SecureBootPolicy=DeletePK RAIDKit_Create=Yes
			SetupPassword= Password_0250=x Slot1_CHAPSecret=x BootUri=http://a:b@host/ Unheard=SecureErase`,
		{0, 409, 409}: "TpmSecurity=Off SecurityDeviceSupport_005A=Disable StorageHierarchy_006B=Off SHA256PCRBank=Off IntelTxt=On",
		{0, 0, 0}:     "HttpMode=On MemClearWarmReset=On RestoreonACPowerLoss=On WatchDogAction=Reset BankHash=Enabled TimeFormat=Utc",
	} {
		for setting := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(setting, "=")
			for i, m := range machines {
				f := firmwareWith(name, "None")
				f.machine = m
				if got := statusOf(f, dryRun(name, value)); got != want[i] {
					t.Errorf("%s on machine %d: got status %d, want %d", setting, i, got, want[i])
				}
			}
		}
	}
}

func TestSecretsAreMasked(t *testing.T) {
	for name, value := range map[string]string{"SHA256SetupPassword": "s3cr3t", "PasswordSalt": "s3cr3t", "RevChapSecret": "s3cr3t",
		"Unlock": "s3cr3t", "BootUri": "https://me:s3cr3t@host/a"} {
		f := firmwareWith(name, value)
		f.Current["Pxe"] = "Off"
		f.registry = map[string]bmc.BIOSAttribute{"Unlock": {Type: "Password"}}
		review, _ := f.plan(dryRun(name, "new"))
		f.Pending = map[string]any{name: value + "2"}
		_, refusal := f.plan(dryRun("Pxe", "On"))
		if shown := plain.JSON([]any{f.view(), review, refusal}); refusal == nil || strings.Contains(shown, "s3cr3t") {
			t.Errorf("%s: got %s, want a refusal for the pending change, and no secret", name, shown)
		}
	}
}

func TestAWriteIsBoundToItsReview(t *testing.T) {
	for want, old := range map[int]map[string]string{0: {"Pxe": "Off"}, 412: {"Pxe": "Auto"}, 428: nil} {
		r := types.BIOSRequest{Settings: map[string]string{"Pxe": "On"}, Old: old}
		if got := statusOf(firmwareWith("Pxe", "Off"), r); got != want {
			t.Errorf("with the old values %v: got status %d, want %d", old, got, want)
		}
	}
}

func TestValuesKeepTheirType(t *testing.T) {
	vlan := bmc.BIOSAttribute{LowerBound: new(1.0), UpperBound: new(4094.0)}
	choices := bmc.BIOSAttribute{Allowed: []string{"Two   (fast)", "Off"}}
	for _, c := range []struct {
		text    string
		current any
		a       bmc.BIOSAttribute
		want    string // as JSON; null for an error
	}{
		{text: "0012", current: "", want: `"0012"`},
		{text: "0012", current: json.Number("1"), a: vlan, want: "12"},
		{text: "4095", current: json.Number("1"), a: vlan, want: "null"},
		{text: "1E5", current: json.Number("1"), want: "null"},
		{text: "18446744073709551615", current: json.Number("1"), want: "18446744073709551615"},
		{text: "True", current: false, want: "true"},
		{text: "Enabled", current: false, want: "null"},
		{text: "two (fast)", current: "Off", a: choices, want: `"Two   (fast)"`},
		{text: "On", current: "Off", a: choices, want: "null"},
	} {
		if got, err := parseValue(c.text, c.current, c.a); plain.JSON(got) != c.want {
			t.Errorf("%q in place of %#v: got %#v (%v), want %s", c.text, c.current, got, err, c.want)
		}
	}
}

func TestPendingValuesAreSentWhenABootWouldNotApplyThem(t *testing.T) {
	for _, c := range []struct {
		name, value string
		isIDRAC     bool
		job         bmc.JobState
		isSent      bool
	}{
		{name: "the same value", value: "On", job: bmc.JobNone},
		{name: "a correction", value: "Auto", isSent: true},
		{name: "taken back", value: "Off", isSent: true},
		{name: "no job", value: "On", isIDRAC: true, job: bmc.JobNone, isSent: true},
		{name: "no task list", value: "On", isIDRAC: true, isSent: true},
		{name: "a scheduled job", value: "On", isIDRAC: true, job: bmc.JobScheduled},
		{name: "a running job", value: "On", isIDRAC: true, job: bmc.JobRunning},
	} {
		f := firmwareWith("Pxe", "Off")
		f.Pending = map[string]any{"Pxe": "On"}
		f.IsIDRAC = c.isIDRAC
		f.job = c.job
		p, err := f.plan(dryRun("Pxe", c.value))
		if err != nil || (p.values["Pxe"] == c.value) != c.isSent {
			t.Errorf("%s: got %+v (%v), want the value sent: %t", c.name, p, err, c.isSent)
		}
	}
}

func TestOneTimeSettingsCountAsSent(t *testing.T) {
	for _, c := range []struct {
		name               string
		isIDRAC, writeOnly bool
		want               string
	}{
		{name: "WorkloadProfile", isIDRAC: true, want: types.BIOSSent},
		{name: "SetBootOrderFqdd12", isIDRAC: true, want: types.BIOSSent},
		{name: "SetLegacyHddOrderFqdd1", isIDRAC: true, want: types.BIOSSent},
		{name: "OneTimeBootMode", isIDRAC: true, want: types.BIOSSent},
		{name: "Retrain", writeOnly: true, want: types.BIOSSent},
		{name: "SetBootOrderEn", isIDRAC: true, want: types.BIOSIgnored},
		{name: "WorkloadProfile", want: types.BIOSIgnored}, // HPE keeps it
	} {
		f := firmwareWith(c.name, "Old")
		f.IsIDRAC = c.isIDRAC
		f.registry = map[string]bmc.BIOSAttribute{c.name: {WriteOnly: c.writeOnly}}
		p, err := f.plan(dryRun(c.name, "New"))
		if err != nil {
			t.Fatal(err)
		}
		if got := f.view().StateOf(p.Changes[0]); got != c.want {
			t.Errorf("%+v: got %s after the POST", c, got)
		}
	}
}

func TestAWarningOfLostDataRefusesAChangeByDefault(t *testing.T) {
	const loss, harmless = "Changing this option causes data loss on existing drives.", "This option increases the boot time."
	blank := &fleet.Machine{Inventory: &wire.Inventory{Disks: []wire.Disk{{Serial: "A"}}}}
	for name, c := range map[string]struct {
		warning   string
		machine   *fleet.Machine
		eraseData bool
		want      int
	}{
		"an OS":          {warning: loss, machine: &fleet.Machine{Inventory: blank.Inventory, Installed: &fleet.Installed{}}, want: 409},
		"unseen disks":   {warning: loss, machine: &fleet.Machine{}, want: 409},
		"accepted loss":  {warning: loss, machine: &fleet.Machine{}, eraseData: true},
		"blank disks":    {warning: loss, machine: blank},
		"another matter": {warning: harmless, machine: &fleet.Machine{}},
	} {
		f := firmwareWith("Sata", "Ahci")
		f.machine, f.registry = c.machine, map[string]bmc.BIOSAttribute{"Sata": {WarningText: c.warning}}
		request := dryRun("Sata", "Raid")
		request.EraseData = c.eraseData
		p, err := f.plan(request)
		if got := statusOf(f, request); got != c.want || !strings.Contains(plain.JSON([]any{p, err}), strings.TrimSuffix(c.warning, ".")) {
			t.Errorf("%s: got status %d with %+v and %v, want status %d and the BMC's warning", name, got, p, err, c.want)
		}
	}
}

func TestASecondChangeIncludesOnlyTheValuesThatLPMOSStaged(t *testing.T) {
	for pending, want := range map[string]int{"7": 0, "8": 409} {
		f := firmwareWith("Pxe", "Off")
		f.Current["Vlan"], f.Pending = "1", map[string]any{"Vlan": pending}
		f.machine.BMCJob = &fleet.BMCJob{Stage: fleet.JobStaged, BIOS: &fleet.BIOSJob{Items: []fleet.BIOSItem{{Name: "Vlan", New: "7", State: types.BIOSPending}}}}
		if got := statusOf(f, dryRun("Pxe", "On")); got != want {
			t.Fatalf("with %s pending: got status %d, want %d", pending, got, want)
		}
		if p, err := f.plan(dryRun("Pxe", "On")); err == nil && plain.JSON(p.Names(types.BIOSPending)) != `["Vlan"]` {
			t.Errorf("got %+v, want the staged value among the changes", p.Changes)
		}
	}
}
