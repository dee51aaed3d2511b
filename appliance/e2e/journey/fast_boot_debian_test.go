//go:build system

package journey

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet"
)

//tier:full-debian
func TestFastBootOfDebianOnAMirror(t *testing.T) {
	fastBootOfDebian(t, lab.Options{Disks: 2}, `findmnt -no SOURCE / | grep ^/dev/md && ! grep _ /proc/mdstat`)
}

//tier:full-debian
func TestFastBootOfDebianWithSecureBoot(t *testing.T) {
	fastBootOfDebian(t, secureBoot, `grep '\[integrity\]' /sys/kernel/security/lockdown && efibootmgr`)
}

// A real Debian runs after kexec with the very command line that GRUB gives it in the next boot. Two disks
// become a mirror. The script check must succeed in both boots.
func fastBootOfDebian(t *testing.T, o lab.Options, check string) {
	t.Parallel()
	image := quickDebian(t)
	o.MemoryMB, o.DiskBytes = 1024, 2<<30 // small, because a mirror is synced in its first boot
	r := emptyRack(t, o)
	m, key := r.state().Machines[0], newKey(t)
	r.powerOn(m.Name)
	r.importImage("debian", image)
	r.machineOf(m.MAC)
	commandLine := func() string {
		t.Helper()
		guest := r.awaitLogin(m.MAC, key)
		out, err := guest.run(key, "systemctl is-system-running --wait && "+check)
		if err != nil {
			t.Fatalf("%s: %v\n%s", check, err, out)
		}
		line, err := guest.run(key, "cat /proc/cmdline")
		r.do(err)
		return line
	}

	waiting := len(r.console(m.Name))
	made := r.approveWith(m.MAC, map[string]any{"image": "debian", "fast_boot": true, "mirror": o.Disks == 2, "ssh_keys": []string{key.public}})
	r.until(made.ID, "completes", completed)
	r.awaitFastBoot(m.MAC, fleet.FastBootRunning)
	if cameUp(r.task(made.ID)) {
		t.Error("the node has heard nothing of the system before its boot had ended")
	}
	r.until(made.ID, "comes up", cameUp)
	r.notThroughFirmware(m.Name, waiting)
	byKexec := commandLine()
	r.awaitFastBoot(m.MAC, fleet.FastBootRunning)

	_, _ = r.awaitLogin(m.MAC, key).run(key, "sudo systemctl reboot") // the connection may end first
	r.awaitFastBoot(m.MAC, fleet.FastBootFirmware)
	if byLoader := commandLine(); byLoader != byKexec {
		t.Errorf("the kernel got %q from the agent, and %q from its loader", byKexec, byLoader)
	}
}

// The machine freezes as the agent leaves its kernel. The node really waits for its five minutes.
func TestFastBootThatHangs(t *testing.T) {
	t.Parallel()
	r := newRack(t, lab.Options{})
	r.silence += 5 * time.Minute
	m := r.state().Machines[0]
	r.powerOn(m.Name)
	r.machineOf(m.MAC)
	bmc := r.bmcs()[0]
	r.mustCall("PUT", "/api/v1/bmc-networks", map[string]any{"network": lab.BMCNetwork, "user": lab.BMCUser, "password": lab.BMCPassword}, nil)
	r.mustCall("PUT", "/api/v1/machines/"+m.MAC+"/bmc", map[string]any{"address": bmc.Address}, nil)
	r.awaitPower(bmc, "on")

	made := r.approveWith(m.MAC, map[string]any{"image": "tiny", "fast_boot": true})
	if !strings.Contains(strings.Join(made.Plan.Notes, "\n"), "reset once through its BMC") {
		t.Error("the review does not announce the restart")
	}
	r.waitSerial(m.Name, `booting the new OS with kexec`, 0)
	_, err := r.c.QMP(r.ctx, m.Name, "stop", nil)
	r.do(err)
	r.until(made.ID, "comes up", cameUp)
	if r.awaitFastBoot(m.MAC, fleet.FastBootFirmware).RestartedAt.IsZero() {
		t.Error("the machine has come up without its BMC")
	}
	if switched := r.bmcs()[0]; switched.PowerOffs != 1 || switched.PowerOns != 1 {
		t.Errorf("its BMC has not restarted it exactly once: %+v", switched)
	}
	if shown := r.run(r.lpmos("machine", "show", m.MAC)); !strings.Contains(shown, "disabled for all LPMOS Virtual Rack with firmware") {
		t.Error("the model is not remembered")
	}
}
