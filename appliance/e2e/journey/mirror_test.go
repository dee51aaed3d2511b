//go:build system

package journey

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// updateGRUB rewrites the loader and its menu, as a new kernel and a new GRUB do.
const updateGRUB = `update-grub
dpkg-trigger --by-package=grub-pc-bin /usr/lib/grub/i386-pc
dpkg --triggers-only --pending`

var cloudMounts = map[string]string{"/": "root", "/boot/efi": "esp"}

//tier:full-debian
func TestMirrorOutlivesEitherDiskWithBIOS(t *testing.T) {
	mirrorOutlivesEitherDisk(t, lab.Options{}, "cloud-ready", "update-initramfs -u", cloudMounts)
}

//tier:full-debian
func TestMirrorOutlivesEitherDiskWithSecureBoot(t *testing.T) {
	mirrorOutlivesEitherDisk(t, secureBoot, "cloud-ready", "update-initramfs -u", cloudMounts)
}

//tier:full-debian
func TestMirrorOutlivesEitherDiskWithDracutAndXFS(t *testing.T) {
	mounts := map[string]string{"/": "root", "/boot": "boot", "/boot/efi": "esp"}
	mirrorOutlivesEitherDisk(t, lab.Options{}, "dracut-ready", "dpkg-reconfigure -fnoninteractive dracut", mounts)
}

// A publisher's kind of image is prepared and installed on two disks. Either boots alone, before and after
// updates, and so does a replacement.
func mirrorOutlivesEitherDisk(t *testing.T, o lab.Options, image, updateInitramfs string, mounts map[string]string) {
	t.Parallel()
	needBrowser(t)
	s, disks := newMirrored(t, o, builtImage(t, image), 2<<30, 2<<30)
	s.awaitFirstBoot(s.approveBy("install", s.id, "--image", "debian", "--mirror", "--ssh-keys", s.key.file+".pub", "--confirm", "2"))
	s.checkArrays(mounts)
	s.expect("cloud-init status --wait | tail -n 1", "status: done")
	s.expect("[ $(findmnt -bno SIZE /) -gt $(($(blockdev --getsize64 /dev/md/root) / 10 * 9)) ] || df /", "")
	if o.SecureBoot {
		s.expect("od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-*", "1")
		s.expect("efibootmgr | grep -c LPMOS", "2")
	}
	s.awaitStorage(types.StorageWhole)
	s.checkHalves()
	s.booted("both disks")
	// cloud-init takes half of an emulated boot. It is back for the last one.
	hostKey := s.root("touch /etc/cloud/cloud-init.disabled; cat /etc/ssh/ssh_host_ed25519_key.pub")
	s.shutDown()

	alone := func(lost lab.Disk, how string, with ...lab.Disk) {
		t.Helper()
		s.startWith(with...)
		s.checkArrays(mounts)
		s.awaitStorage(types.StorageDegraded, lost.Serial)
		s.booted(how)
	}
	alone(disks[0], "disk 1 pulled", s.copyOf(disks[1]))
	s.checkPage(disks[0].Serial)
	alone(disks[1], "disk 2 pulled", s.copyOf(disks[0]))

	s.startWith(disks...)
	s.awaitStorage(types.StorageWhole)
	said := ""
	for command := range strings.Lines(updateInitramfs + "\n" + updateGRUB) { // together they may outlast one wait
		said += s.root(command) + "\n"
	}
	t.Log(said)
	if strings.Count(said, "Installing for i386-pc") != 2 || !strings.Contains(said, "Installing for x86_64-efi") {
		t.Fatal("the trigger has not installed GRUB on both disks and in the ESP")
	}
	s.checkHalves()
	s.booted("both disks again, and updates")
	s.shutDown()

	alone(disks[1], "disk 2 pulled after updates", s.copyOf(disks[0]))
	// The firmware finds a blank disk where the first one was.
	spare := lab.Disk{Path: filepath.Join(s.dir, "spare.raw"), Bytes: 3 << 30, Serial: "SPARE", Bus: "virtio"}
	alone(disks[0], "disk 1 pulled after updates", spare, s.copyOf(disks[1]))
	t.Log(s.root("lpmos-disks replace /dev/vda"))
	s.awaitStorage(types.StorageWhole)
	s.checkHalves()
	s.root("rm /etc/cloud/cloud-init.disabled")
	s.shutDown()
	alone(disks[1], "the replacement alone", spare)
	// Without its first-boot data, it would take itself for a new machine.
	s.expect("cloud-init status --wait | tail -n 1; cat /etc/ssh/ssh_host_ed25519_key.pub", "status: done\n"+hostKey)
}

// Two small and two large disks become two mirrors, although the power is cut again and again. A file on
// the second outlives a reinstall, and machine ssh follows the new host key.
//
//tier:full-debian
func TestMirrorAndDataDisks(t *testing.T) {
	t.Parallel()
	s, disks := newMirrored(t, lab.Options{}, quickDebian(t), 3<<30, 2<<30, 3<<30, 2<<30)
	mounts := map[string]string{"/": "root", "/boot/efi": "esp", "/srv": "srv"}
	s.run(s.lpmos("preset", "add", "storage", "--image", "debian", "--mirror", "--data", "raid=1 mount=/srv", "--ssh-keys", s.key.file+".pub"))
	id := s.approveBy("install", s.id, "--preset", "storage", "--confirm", "4")
	s.cutPower(id, disks[1], disks[3])
	s.awaitFirstBoot(id)
	s.checkArrays(mounts)
	s.expect("for md in root srv; do echo $(lsblk -sno SERIAL /dev/md/$md | sort); done",
		fmt.Sprintf("%s %s\n%s %s", disks[1].Serial, disks[3].Serial, disks[0].Serial, disks[2].Serial))
	s.awaitStorage(types.StorageWhole)
	s.checkHalves()
	s.root("echo precious >/srv/file; touch /root/old")
	firstKey := s.logInByName()
	s.booted("two mirrors, after power cuts")
	s.shutDown()
	s.refuseAnotherHost()

	// It is approved while the machine is off, and needs no second approval.
	id = s.approveBy("reinstall", s.id, "--restart", "--erase-data", "--confirm", "2")
	s.powerOn(s.name)
	s.awaitFirstBoot(id)
	s.checkArrays(mounts)
	s.expect("cat /srv/file; [ ! -e /root/old ]", "precious")
	if s.logInByName() == firstKey {
		t.Error("the reinstall has kept the host key")
	}
	s.awaitStorage(types.StorageWhole)
	s.checkHalves()
	s.booted("reinstalled, with /srv kept")

	// A disk that goes while the system runs. QEMU cannot unplug one from this bus.
	s.root("echo 1 >$(realpath /sys/block/vdc/device)/../remove; echo more >>/srv/file; sync")
	s.awaitStorage(types.StorageDegraded, disks[2].Serial)
}

// cutPower cuts the power at random points of the write, each later than the last. No disk may boot then,
// and a retry keeps what is there.
func (s *mirrored) cutPower(taskID string, pair ...lab.Disk) {
	s.t.Helper()
	cuts := setting(s.t, "LPMOS_KILLS", 2)
	for i := range cuts {
		aim := 15 + 40*(float64(i)+rand.Float64())/float64(cuts) // percent, at which it writes
		last := s.until(taskID, "is written further", func(t task) bool { return t.Progress != nil && t.Progress.Percentage > aim }).Progress
		s.do(s.c.PowerOff(s.ctx, s.name))
		s.t.Logf("power cut %d, at %.0f %%: %s", i+1, last.Percentage, last.Message)
		for _, d := range pair {
			record := make([]byte, 512)
			_, err := open(s.t, d.Path).ReadAt(record, 0)
			s.do(err)
			if !bytes.Equal(record, make([]byte, 512)) {
				s.t.Fatalf("disk %s has a boot record while it is half written", d.Serial)
			}
		}
		s.powerOn(s.name)
		s.until(taskID, "is interrupted", func(t task) bool { return t.Status == wire.StatusInterrupted })
		s.run(s.lpmos("task", "retry", taskID))
		s.run(s.lpmos("task", "approve", taskID, "--yes", "--plan-hash", s.task(taskID).PlanHash))
	}
	s.until(taskID, "goes on from what is on the disks", func(t task) bool { return t.details().BytesKept > 0 })
}
