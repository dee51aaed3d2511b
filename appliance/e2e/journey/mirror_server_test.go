//go:build system

package journey

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// mirrored is a rack with one machine, which gets a real Debian on two disks.
type mirrored struct {
	*rack
	name, mac, id string // of the machine
	key           sshKey
}

// newMirrored returns once the machine's agent waits. The disks have these sizes.
func newMirrored(t *testing.T, o lab.Options, image string, sizes ...int64) (*mirrored, []lab.Disk) {
	o.Disks, o.MemoryMB = len(sizes), 1024
	r := emptyRack(t, o)
	m := r.state().Machines[0]
	for i, size := range sizes {
		m.Disks[i].Bytes = size
	}
	r.do(r.c.SetDisks(r.ctx, m.Name, m.Disks))
	r.powerOn(m.Name)
	r.importImage("debian", image)
	return &mirrored{rack: r, name: m.Name, mac: m.MAC, id: r.machineOf(m.MAC).ID, key: newKey(t)}, m.Disks
}

// quickDebian is debian-12 with norandmaps and a longer wait for devices, for the reasons given in make-cloud-image.
func quickDebian(t *testing.T) string { return quickImage(t, "debian-12", "3") }

// quickImage is quickDebian for a version of debian-12 whose root has this number. The boot menu is in partition 3.
func quickImage(t *testing.T, name, root string) string {
	image := filepath.Join(t.TempDir(), "debian.raw")
	err := shell(`cp --sparse=always "$1" "$2"
boot="$2?offset=$(($(partx -g -o START -n 3 "$2") * 512))"
root="$2?offset=$(($(partx -g -o START -n "$3" "$2") * 512))"
debugfs -R 'cat /boot/grub/grub.cfg' "$boot" | sed 's/ ro / ro norandmaps /' >"$2.cfg"
printf '[Manager]\nDefaultDeviceTimeoutSec=600\n' >"$2.conf"
printf '%s\n' 'cd /boot/grub' 'rm grub.cfg' "write $2.cfg grub.cfg" | debugfs -w -f - "$boot"
printf '%s\n' 'cd /etc/systemd' 'rm system.conf' "write $2.conf system.conf" | debugfs -w -f - "$root"
debugfs -R 'cat /etc/systemd/system.conf' "$root" | grep -q ^DefaultDevice
debugfs -R 'cat /boot/grub/grub.cfg' "$boot" | grep -q norandmaps`, builtImage(t, name), image, root)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// approveBy runs a command that approves one install, and returns its task.
func (s *mirrored) approveBy(args ...string) string {
	s.t.Helper()
	s.run(s.lpmos(args...))
	var tasks []task
	s.list("/api/v1/tasks", "tasks", &tasks)
	return slices.MaxFunc(tasks, func(a, b task) int { return strings.Compare(a.ID, b.ID) }).ID
}

// awaitFirstBoot waits in steps, so that a failure says how far cloud-init has come.
func (s *mirrored) awaitFirstBoot(taskID string) {
	s.t.Helper()
	s.until(taskID, "completes", completed)
	line := s.lines(s.name)
	s.waitSerial(s.name, `running 'init'`, line)
	s.waitSerial(s.name, `running 'modules:config'`, line)
	s.until(taskID, "comes up", cameUp)
}

// root runs a script in the installed system.
func (s *mirrored) root(script string) string {
	s.t.Helper()
	out, err := s.tryRoot(script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func (s *mirrored) tryRoot(script string) (string, error) {
	guest := sshTarget{pid: s.state().Nodes[0].PID, address: s.machineOf(s.mac).Addresses[s.mac]}
	// sudo complains of a host name that is not in /etc/hosts.
	return guest.run(s.key, "sudo sh -ec 'exec 2>&1; "+strings.ReplaceAll(script, "'", `'\''`)+"' 2>/dev/null")
}

// expect compares what a script prints.
func (s *mirrored) expect(script, want string) {
	s.t.Helper()
	got := s.root(script)
	if got != want {
		s.t.Fatalf("%s\nprints %q, want %q\n%s", script, got, want, s.root("cat /proc/mdstat; lsblk; systemctl --failed"))
	}
}

// startWith powers the machine on with these disks, and returns when one can log in.
func (s *mirrored) startWith(disks ...lab.Disk) {
	s.t.Helper()
	s.do(s.c.PowerOff(s.ctx, s.name))
	s.do(s.c.SetDisks(s.ctx, s.name, disks))
	line := s.lines(s.name)
	s.powerOn(s.name)
	s.waitSerial(s.name, `Linux version`, line)
	s.waitSerial(s.name, ` login:`, line)
	s.await("its boot has ended", func() bool {
		_, err := s.tryRoot("systemctl is-system-running --wait || true") // checkArrays names what has failed
		return err == nil
	})
}

// shutDown is a clean one, so that the halves are the same afterwards.
func (s *mirrored) shutDown() {
	s.t.Helper()
	_, _ = s.tryRoot("systemctl poweroff") // the connection may end first
	s.await("the machine switches itself off", func() bool { return !s.state().Machines[0].Power })
}

// copyOf takes the place of an overlay. A half that has run alone must never meet the other: md may take
// both for current, and mix them.
func (s *mirrored) copyOf(d lab.Disk) lab.Disk {
	s.t.Helper()
	s.do(s.c.PowerOff(s.ctx, s.name)) // it may run from the last copy
	original := d.Path
	d.Path = filepath.Join(s.dir, "copy.raw")
	s.do(shell(`cp --sparse=always --reflink=auto "$1" "$2"`, original, d.Path))
	return d
}

// checkArrays holds that the file systems lie on these arrays, and that all else has started.
func (s *mirrored) checkArrays(mounts map[string]string) {
	s.t.Helper()
	script := ""
	for path, array := range mounts {
		script += fmt.Sprintf(`[ "$(findmnt -no SOURCE %s)" -ef /dev/md/%s ] || echo %[1]s is not on array %[2]s; `, path, array)
	}
	s.expect(script+"systemctl --failed --no-legend", "")
}

// checkHalves has the kernel compare every sector of every array.
func (s *mirrored) checkHalves() {
	s.t.Helper()
	s.expect(`echo 2000000 >/proc/sys/dev/raid/speed_limit_min; echo 2000000 >/proc/sys/dev/raid/speed_limit_max
sync; mdadm --wait /dev/md[0-9]* || true
for md in /sys/block/md*/md; do echo check >$md/sync_action; done
mdadm --wait /dev/md[0-9]* || true
for md in /sys/block/md*/md; do echo $(cat $md/last_sync_action $md/degraded $md/mismatch_cnt); done | sort -u`, "check 0 0")
}

// awaitStorage waits until the node says this of the machine, and names exactly these disks as lost.
func (s *mirrored) awaitStorage(state types.StorageState, lost ...string) {
	s.t.Helper()
	said := ""
	s.await(fmt.Sprintf("its storage is %s, and %q lost", state, lost), func() bool {
		var m types.Machine
		s.mustCall("GET", "/api/v1/machines/"+s.id, nil, &m)
		if m.Storage == nil {
			return false
		}
		if m.Storage.Text != said {
			said = m.Storage.Text
			s.t.Logf("the node says: %s", said)
		}
		named := func(d types.LostDisk, serial string) bool { return d.ID == serial }
		return m.Storage.State == state && len(m.Storage.Faults) == 0 && slices.EqualFunc(m.Storage.Lost, lost, named)
	})
}

// checkPage looks in a browser for the name of the lost disk.
func (s *mirrored) checkPage(lost string) {
	s.t.Helper()
	code, err := client.AtTheNode(s.Nodes()[0].DataDir()).NewLoginCode(s.ctx, "")
	s.do(err)
	browser := browserScript(s.t, "mirror.mjs", client.LoginLink(s.URL(), code.Code), s.id, lost, filepath.Join(repository(s.t), "build/screenshots"))
	s.run(browser)
}

// booted shows in the log how far a test has come.
func (s *mirrored) booted(how string) {
	s.t.Helper()
	s.t.Logf("BOOT PASSED: %s", how)
}
