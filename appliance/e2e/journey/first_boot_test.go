//go:build system

package journey

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// ownUserData replaces every key of a cloud-config that LPMOS has a use for, reads a label, and fails at the end.
const ownUserData = `## template: jinja
#cloud-config
users:
  - name: ops
    sudo: ALL=(ALL) NOPASSWD:ALL
ssh_authorized_keys: [%q]
phone_home: {url: "http://127.0.0.1:9/up", tries: 1}
bootcmd: [[touch, /run/own-bootcmd]]
runcmd: [no-such-command]
write_files:
  - path: /etc/place
    content: {{ (ds.meta_data.lpmos.serial ~ " " ~ ds.meta_data.lpmos.labels.rack) | tojson }}
`

// A machine that was installed on its second disk gets a real Debian with its root on LVM on the first,
// from a preset whose user data has users, keys and a report of its own. One boot shows it all, because
// it takes minutes when the machine is emulated.
//
//tier:full-debian
func TestFirstBoot(t *testing.T) {
	const diskBytes = 4 << 30
	image := builtImage(t, "debian-12-lvm")
	r := newRack(t, lab.Options{Disks: 2, DiskBytes: diskBytes, MemoryMB: 1024})
	r.importImage("lvm", image)
	m := r.state().Machines[0]
	oldKey, presetKey, ownKey := newKey(t), newKey(t), newKey(t)

	// cloud-init prefers the seed on the device with the last name: the old one, on vdb.
	r.powerOn(m.Name)
	id := r.machineOf(m.MAC).ID
	r.mustCall("PUT", "/api/v1/presets/old", map[string]any{"image": "tiny", "disk": m.Disks[1].Serial, "ssh_keys": []string{oldKey.public}}, nil)
	old := r.taskFromPreset(m.MAC, "old", "web-01")
	r.mustCall("PUT", "/api/v1/tasks/"+old.ID+"/approve", old.approval(), nil)
	r.until(old.ID, "completes", completed)
	if err := r.c.PowerOff(r.ctx, m.Name); err != nil {
		t.Fatal(err)
	}

	r.mustCall("PUT", "/api/v1/machines/"+id, map[string]any{"labels": map[string]string{"rack": "r7: {{ top }} #1"}}, nil)
	r.mustCall("PUT", "/api/v1/presets/new", map[string]any{"image": "lvm", "disk": m.Disks[0].Serial, "ssh_keys": []string{presetKey.public},
		"user_data": fmt.Sprintf(ownUserData, ownKey.public)}, nil)
	fresh := r.taskFromPreset(m.MAC, "new", "db-7")
	r.powerOn(m.Name)
	fresh = r.until(fresh.ID, "has a plan", func(t task) bool { return t.Plan != nil && len(t.Plan.Relabel) > 0 && len(t.Plan.Relabel[0].Seeds) > 0 })
	t.Logf("the plan says:\n%s", strings.Join(append(fresh.Plan.Notes, fresh.Plan.Warnings...), "\n"))
	r.mustCall("PUT", "/api/v1/tasks/"+fresh.ID+"/approve", fresh.approval(), nil)
	r.until(fresh.ID, "completes", completed)
	r.waitSerial(m.Name, `running 'modules:config'`, 0)
	up := r.until(fresh.ID, "reports beside the phone_home of the user data", cameUp)

	guest := sshTarget{pid: r.state().Nodes[0].PID, address: r.machineOf(m.MAC).Addresses[m.MAC]}
	run := func(t *testing.T, command string) string {
		t.Helper()
		out, err := guest.run(presetKey, command)
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return out
	}
	t.Run("machine show names the failed module and the log", func(t *testing.T) {
		shown := r.run(r.lpmos("machine", "show", id))
		for _, want := range []string{"scripts_user", "/var/log/cloud-init"} {
			if !strings.Contains(shown, want) {
				t.Errorf("want %q in\n%s", want, shown)
			}
		}
	})
	t.Run("the keys of the preset give a login beside the users of the user data", func(t *testing.T) {
		if got := run(t, "sudo id -un 2>/dev/null; id -un ops; ls /run/own-bootcmd"); got != "root\nops\n/run/own-bootcmd" {
			t.Errorf("the system says %q", got)
		}
		if out, err := guest.run(ownKey, "true"); err != nil {
			t.Errorf("the key of the user data is refused: %v\n%s", err, out)
		}
	})
	t.Run("the old install on the second disk does not configure it", func(t *testing.T) {
		if got := run(t, "hostname"); got != "db-7" || up.CameUp.Hostname != "db-7" {
			t.Errorf("it is called %q, and came up as %q", got, up.CameUp.Hostname)
		}
		if out, err := guest.run(oldKey, "true"); err == nil || !strings.Contains(out, "Permission denied") {
			t.Errorf("the old key is not refused: %v\n%s", err, out)
		}
		if got := run(t, "sudo blkid -o device -t LABEL="+disk.RetiredLabel+" 2>/dev/null"); !strings.HasPrefix(got, "/dev/vdb") {
			t.Errorf("the old seed is %q", got)
		}
	})
	t.Run("the root on LVM has grown", func(t *testing.T) {
		root := strings.Fields(run(t, "findmnt -bno SOURCE,SIZE /"))
		t.Logf("the root is %q", root)
		size, err := strconv.ParseInt(root[1], 10, 64)
		if err != nil || root[0] != "/dev/mapper/system-root" || size < diskBytes*9/10 {
			t.Errorf("the root is %q on a disk of %d bytes", root, diskBytes)
		}
	})
	t.Run("serial and label reach the template as text", func(t *testing.T) {
		if got, want := run(t, "cat /etc/place"), m.Serial+" r7: {{ top }} #1"; got != want {
			t.Errorf("the file holds %q, want %q", got, want)
		}
	})
}

// A seed on a virtual CD, as hypervisors and BMCs present one, is named by the plan.
func TestFirstBootDataOnACDIsWarnedOf(t *testing.T) {
	testkit.Need(t, "genisoimage")
	iso := filepath.Join(t.TempDir(), "seed.iso")
	if out, err := exec.Command("genisoimage", "-V", "cidata", "-J", "-r", "-o", iso, t.TempDir()).CombinedOutput(); err != nil {
		t.Fatalf("genisoimage: %v\n%s", err, out)
	}
	r := newRack(t, lab.Options{DiskBus: "scsi"})
	m := r.state().Machines[0]
	r.powerOn(m.Name)
	if _, err := r.c.QMP(r.ctx, m.Name, "blockdev-add", map[string]any{"driver": "file", "node-name": "cd", "filename": iso, "read-only": true}); err != nil {
		t.Fatal(err)
	}
	if _, err := r.c.QMP(r.ctx, m.Name, "device_add", map[string]any{"driver": "scsi-cd", "drive": "cd"}); err != nil {
		t.Fatal(err)
	}
	r.machineOf(m.MAC)
	var made task
	r.mustCall("POST", "/api/v1/tasks", map[string]any{"target_mac": m.MAC}, &made)
	if said := strings.Join(made.Plan.Warnings, "\n"); !strings.Contains(said, "drive sr0 contains first-boot data") {
		t.Errorf("the plan warns of\n%s", said)
	}
}

func (r *rack) mustCall(method, path string, in, out any) {
	r.t.Helper()
	if code, text := r.call(method, path, in, out); code/100 != 2 {
		r.t.Fatalf("%s %s: %d %s", method, path, code, text)
	}
}

func (r *rack) taskFromPreset(mac, preset, hostname string) (made task) {
	r.t.Helper()
	r.mustCall("POST", "/api/v1/tasks", map[string]any{"target_mac": mac, "preset": preset, "network_config": map[string]any{"hostname": hostname}}, &made)
	return made
}

type sshKey struct{ file, public string }

func newKey(t testing.TB) sshKey {
	t.Helper()
	testkit.Need(t, "ssh", "ssh-keygen")
	file := filepath.Join(t.TempDir(), "key")
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "Grüße", "-f", file).CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v\n%s", err, out)
	}
	public, err := os.ReadFile(file + ".pub")
	if err != nil {
		t.Fatal(err)
	}
	return sshKey{file, strings.TrimSpace(string(public))}
}

// sshTarget is a machine of the rack, which can be reached only from the network namespace of a node.
type sshTarget struct {
	pid     int
	address string
}

// run logs in as Debian's default user with that one key.
func (s sshTarget) run(key sshKey, command string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := s.command(ctx, key, command).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (s sshTarget) command(ctx context.Context, key sshKey, command string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", "--target", strconv.Itoa(s.pid), "--net",
		"ssh", "-F", "none", "-i", key.file, "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none", "-o", "BatchMode=yes", "-o", "LogLevel=ERROR",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "debian@"+s.address, command)
}
