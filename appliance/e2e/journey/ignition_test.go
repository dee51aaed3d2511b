//go:build system

package journey

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

const (
	teamKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl team"
	ownKey  = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl own"
)

// signedOnly makes the agent's kernel refuse unsigned modules, as it does under Secure Boot.
var signedOnly = map[string]any{"kernel_args": "lockdown=integrity module.sig_enforce=1"}

// installWith installs the image on the machine's first disk, as web-1 and with the team's key.
func (r *rack) installWith(m lab.MachineState, image, userData string) (done task) {
	r.t.Helper()
	r.powerOn(m.Name)
	r.machineOf(m.MAC)
	return r.installOnWaiting(m, image, userData)
}

// installOnWaiting is installWith for a machine whose agent has reported.
func (r *rack) installOnWaiting(m lab.MachineState, image, userData string) task {
	r.t.Helper()
	r.importImage("system", image)
	var made task
	code, text := r.call("POST", "/api/v1/tasks", map[string]any{
		"target_mac": m.MAC, "network_config": map[string]any{"hostname": "web-1"},
		"settings": map[string]any{"image": "system", "disk": m.Disks[0].Serial, "ssh_keys": []string{teamKey}, "user_data": userData},
	}, &made)
	if code != 201 || made.Plan == nil {
		r.t.Fatalf("make task: %d %s", code, text)
	}
	r.t.Logf("notes %q, warnings %q", made.Plan.Notes, made.Plan.Warnings)
	if code, text := r.call("PUT", "/api/v1/tasks/"+made.ID+"/approve", made.approval(), nil); code != 200 {
		r.t.Fatalf("approve: %d %s", code, text)
	}
	return r.until(made.ID, "completes", completed)
}

// Ignition itself merges the user's file, which is of another version, with ours.
func TestIgnitionSetsUpCoreOS(t *testing.T) {
	testkit.Need(t, debiansIgnition)
	image := coreOSImage(t)
	r := emptyRack(t, lab.Options{NodeConfig: signedOnly})
	m := r.state().Machines[0]
	done := r.installWith(m, image, `{"ignition": {"version": "3.3.0"},
		"passwd": {"users": [{"name": "core", "sshAuthorizedKeys": ["`+ownKey+`"]}]},
		"storage": {"files": [{"path": "/etc/motd", "contents": {"source": "data:,%7B%7Bname%7D%7D%20is%20%7B%7Bserial%7D%7D"}}]}}`)

	r.waitSerial(m.Name, regexp.QuoteMeta("core has: "+teamKey+";"+ownKey+";"), 0)
	r.waitSerial(m.Name, regexp.QuoteMeta("motd is: web-1 is "+m.Serial), 0)
	if up := r.until(done.ID, "comes up", cameUp); up.CameUp.Hostname != "web-1" {
		t.Errorf("it came up as %q", up.CameUp.Hostname)
	}
	r.waitSerial(m.Name, `left to do: \[\]`, 0)
}

// The second disk holds the same image, and so a btrfs with the same UUID. A plan refuses that, so the disk gets
// it after the report, which shows only the same label.
func TestIgnitionFileReachesFlatcar(t *testing.T) {
	testkit.Need(t, "btrfs", "ignition-validate")
	image := flatcarImage(t)
	r := emptyRack(t, lab.Options{Disks: 2, DiskBytes: 256 << 20, NodeConfig: signedOnly})
	m := r.state().Machines[0]
	mustRun(t, "truncate", "--size=256M", m.Disks[1].Path)
	mustRun(t, "sgdisk", "-n1:200M:+4M", m.Disks[1].Path)
	makeExt4(t, m.Disks[1].Path, "OEM", 200, 4, nil)
	r.powerOn(m.Name)
	r.machineOf(m.MAC)
	mustRun(t, "dd", "if="+image, "of="+m.Disks[1].Path, "bs=1M", "conv=notrunc,sparse")
	twin := hashFile(t, m.Disks[1].Path)
	const own = "{ \"ignition\": {\"version\": \"3.2.0\"} }\n"
	done := r.installOnWaiting(m, image, own)
	if err := r.c.PowerOff(r.ctx, m.Name); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(strings.Join(done.Plan.Warnings, "\n"), "also has a filesystem labeled OEM") {
		t.Errorf("the plan does not name the second disk: %q", done.Plan.Warnings)
	}
	if hashFile(t, m.Disks[1].Path) != twin {
		t.Error("the second disk has changed")
	}

	oem, files := filepath.Join(t.TempDir(), "oem"), t.TempDir()
	mustRun(t, "dd", "if="+m.Disks[0].Path, "of="+oem, "bs=1M", fmt.Sprint("skip=", oemAt), fmt.Sprint("count=", oemSize), "conv=sparse")
	t.Log(mustRun(t, "btrfs", "check", "--check-data-csum", oem))
	mustRun(t, "btrfs", "restore", oem, files)
	if said := mustRun(t, "ignition-validate", files+"/config.ign"); said != "" {
		t.Errorf("ignition-validate says %s", said)
	}
	config := string(mustRead(t, files+"/config.ign"))
	encoded := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	for _, want := range []string{teamKey, encoded("web-1\n"), encoded(own), "/etc/systemd/network/", "lpmos-up.service"} {
		if !strings.Contains(config, want) {
			t.Errorf("the file lacks %s:\n%s", want, config)
		}
	}
	if kept := string(mustRead(t, files+"/grub.cfg")); kept != "# the image's own\n" {
		t.Errorf("grub.cfg holds %q", kept)
	}
}

func TestTalosCountsAsUpByItsPort(t *testing.T) {
	image := talosImage(t)
	r := emptyRack(t, lab.Options{})
	m := r.state().Machines[0]
	done := r.installWith(m, image, "machine:\n  nodeLabels: {serial: {{serial}}}\n")
	r.waitSerial(m.Name, `local-hostname: "web-1"`, 0)
	r.waitSerial(m.Name, regexp.QuoteMeta(`nodeLabels: {serial: "`+m.Serial+`"}`), 0)
	up := r.until(done.ID, "comes up", cameUp)
	if said := up.Logs[len(up.Logs)-1].Text; !strings.HasPrefix(said, "the Talos API responded at 10.77.") {
		t.Errorf("the task says %q", said)
	}
}
