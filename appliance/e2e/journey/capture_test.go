//go:build system

package journey

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/capture"
	"github.com/lpmos/lpmos/ui/api/types"
)

// identityScript prints a line for each thing that no two machines may share.
const identityScript = `cat /etc/machine-id; hostname; cut -d' ' -f2 /etc/ssh/ssh_host_ed25519_key.pub /etc/ssh/ssh_host_ecdsa_key.pub
hostname -I | cut -d' ' -f1`

// cloneRack has a BIOS machine and one with Secure Boot for clones, and a third for a source. One runs at a time.
func cloneRack(t *testing.T) *rack {
	testkit.Need(t, "xfs_repair", "e2fsck")
	o := lab.Options{Machines: 3, Firmware: []string{"bios", "uefi"}, SecureBoot: true, NodeConfig: shimAtOnce, MemoryMB: 1024}
	r := emptyRackRunning(t, o, 1)
	r.silence = 10 * time.Minute // a generic initramfs loads slowly under emulation
	return r
}

// The source was set up by hand, with XFS on LVM, a separate /boot and /home, ifupdown, PostgreSQL, a desktop user's
// files, and no cloud-init. The capture has default flags.
//
//tier:full-debian
func TestCaptureClonesAMachineWithItsRootOnLVM(t *testing.T) {
	t.Parallel()
	golden := goldenFiles(t)
	r := cloneRack(t)
	source, powerOff := bootLVMSource(r, golden)
	source.run(source.ssh(psql + `"create table pupils as select 'Anna' as name"`))
	out, err := source.captureCommand("--as", "captured", "--yes").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "postgres") || strings.Contains(string(out), "copying") {
		t.Fatalf("while PostgreSQL runs, the capture ended with %v:\n%s", err, out)
	}
	source.run(source.ssh("systemctl stop postgresql 'postgresql@*'"))

	identities := source.run(source.ssh(identityScript))
	keys := source.run(source.ssh("sed -sn 4p /etc/ssh/ssh_host_ed25519_key /etc/ssl/private/ssl-cert-snakeoil.key"))
	source.captureAndCheck(append(strings.Fields(keys), plantedSecret, strings.Fields(identities)[0], "10.0.2.99")...)
	powerOff()

	checkAndPowerOff := func(clone *mirrored) {
		clone.check("findmnt -no FSTYPE /; lsblk -snro TYPE $(findmnt -no SOURCE /) | xargs; ls -I lost+found /home | xargs; grep -c -e golden /proc/cmdline /etc/hosts || true",
			"xfs\npart disk\ndebian pupil teacher\n/proc/cmdline:0\n/etc/hosts:0")
		clone.check("cd /home/teacher; cat Documents/plan.txt; cmp .bashrc /etc/skel/.bashrc; stat -c %U .bashrc", "lesson\nteacher")
		clone.check(psql+"'select name from pupils' -c 'show ssl'", "Anna\non")
		identities += clone.root(identityScript) + "\n"
		clone.do(clone.c.PowerOff(clone.ctx, clone.name))
	}

	// The rack's DHCP server gives out neither this gateway nor this DNS server.
	const gateway, dnsServer = "10.77.0.250", "10.77.0.53"
	const network = "ip route show default | cut -d' ' -f1-3; grep ^nameserver /etc/resolv.conf"
	static := installClone(r, 0, "nvme", "--static", "--gateway", gateway, "--dns", dnsServer)
	static.check(network, "default via "+gateway+"\nnameserver "+dnsServer)
	static.updateAndReboot(golden)
	static.check(network, "default via "+gateway+"\nnameserver "+dnsServer)
	checkAndPowerOff(static)

	checkAndPowerOff(installClone(r, 1, "virtio"))
	wantDistinct(t, identities)
}

// psql runs the SQL that follows it.
const psql = "cd /; runuser -u postgres -- psql -At -c "

// LPMOS has installed the source, on ext4 and with a data disk.
//
//tier:full-debian
func TestCaptureClonesAMachineThatLPMOSInstalled(t *testing.T) {
	t.Parallel()
	goldenFiles(t) // for its rsync, before the rack takes cores
	image := quickImage(t, "debian-12-data", "3")
	r := cloneRack(t)
	r.importImage("debian", image)
	original := startMachine(r, 2, lab.Disk{Bytes: 466 << 30, Serial: "SYSTEM", Bus: "virtio"}, lab.Disk{Bytes: 1 << 30, Serial: "DATA", Bus: "virtio"})
	original.installAndAwait("--image", "debian", "--names", "original", "--disk", "SYSTEM", "--data", "mount=/srv", "--confirm", "2")
	original.root("echo " + plantedSecret + " | tee /srv/data /root/.bash_history /root/deleted; sync; rm /root/deleted")
	identities := original.root(identityScript) + "\n"
	reportURL := original.root("awk '$1 == \"home\" { print $2; exit }' /etc/lpmos/disks.conf")
	original.asSource().captureAndCheck(plantedSecret, strings.Fields(identities)[0], path.Base(path.Dir(reportURL)))
	r.do(r.c.PowerOff(r.ctx, original.name))

	for i := range 2 {
		clone := installClone(r, i, "virtio")
		clone.check("find /etc /srv -name disks.conf -o -name 'lpmos-disks*' -o -path '/srv/*'; grep -c /srv /etc/fstab || true", "0")
		identities += clone.root(identityScript) + "\n"
		if i == 1 {
			r.run(clone.asSource().captureCommand("--as", "second-generation", "--yes"))
			if shown := r.run(r.lpmos("image", "show", "second-generation")); strings.Count(shown, "captured from source") != 2 {
				t.Errorf("image show does not list both captures:\n%s", shown)
			}
		}
		r.do(r.c.PowerOff(r.ctx, clone.name))
	}
	wantDistinct(t, identities)
}

//tier:full-debian
func TestCaptureMakesAnEncryptedMirror(t *testing.T) {
	t.Parallel()
	golden := goldenFiles(t)
	image := filepath.Join(t.TempDir(), "encrypted.raw")
	source := chrootSource(nodeOnly(t), golden)
	source.run(source.captureCommand("--output", image, "--encrypt", "--mirror", "--yes"))

	s, disks := newMirrored(t, withTPM(secureBoot), image, 7<<30, 7<<30)
	s.silence = 10 * time.Minute
	s.installEncrypted("--mirror", "--fast-boot", "--confirm", "2")
	s.checkEncrypted("/")
	s.expect("lsblk -snro TYPE $(findmnt -no SOURCE /) | head -n 2 | xargs", "crypt raid1")
	s.awaitStorage(types.StorageWhole)
	s.root("mdadm --wait /dev/md[0-9]* || true")
	s.shutDown()
	s.checkSecretsHidden(image, disks...)
	s.startWith(disks[1])
	s.checkEncrypted("/")
	s.awaitStorage(types.StorageDegraded, disks[0].Serial)
}

// startMachine returns when the agent waits on one of the rack's machines, which gets these disks.
func startMachine(r *rack, index int, disks ...lab.Disk) *mirrored {
	m := r.state().Machines[index]
	for i := range disks {
		disks[i].Path = filepath.Join(m.Dir, disks[i].Serial+".raw")
	}
	r.do(r.c.SetDisks(r.ctx, m.Name, disks))
	r.powerOn(m.Name)
	return &mirrored{rack: r, name: m.Name, mac: m.MAC, id: r.machineOf(m.MAC).ID, key: newKey(r.t)}
}

func (s *mirrored) installAndAwait(flags ...string) {
	s.t.Helper()
	id := s.approveBy(append([]string{"install", s.id, "--ssh-keys", s.key.file + ".pub"}, flags...)...)
	s.until(id, "completes", completed)
	s.until(id, "comes up", cameUp)
	s.check("cloud-init status --wait | tail -n 1; systemctl is-system-running --wait || systemctl --failed", "status: done\nrunning")
}

// check is expect, but lets the test continue, since each boot takes minutes.
func (s *mirrored) check(script, want string) {
	s.t.Helper()
	if got, err := s.tryRoot(script); err != nil || got != want {
		s.t.Errorf("%s\nprints %q (%v), want %q", script, got, err, want)
	}
}

func (s *mirrored) asSource() *captureSource {
	return newCaptureSource(s.rack, fmt.Sprintf("nsenter -t %d -n", s.state().Nodes[0].PID),
		"HostName "+s.machineOf(s.mac).Addresses[s.mac], "User debian", "IdentityFile "+s.key.file)
}

// installClone installs the image "captured" on a 20 GB disk, and boots it through the firmware.
func installClone(r *rack, index int, bus string, flags ...string) *mirrored {
	name := fmt.Sprint("clone-", index)
	s := startMachine(r, index, lab.Disk{Bytes: 19073 << 20, Serial: name, Bus: bus})
	if slices.Contains(flags, "--static") {
		s.run(s.lpmos("machine", "set", s.id, "--address", s.machineOf(s.mac).Addresses[s.mac]+"/24"))
	}
	s.installAndAwait(append(flags, "--image", "captured", "--names", name, "--confirm", "1")...)
	s.check("hostname; [ $(findmnt -bno SIZE /) -gt 17000000000 ] || df /; findmnt --verify >/tmp/verify 2>&1 || cat /tmp/verify", name)
	s.check("getent hosts "+name+" | wc -l; cut -d: -f2 /etc/shadow | grep -c '^[^!*]' || true", "1\n0")
	s.check("od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-* 2>/dev/null | xargs", []string{"", "1"}[index])
	s.booted(name)
	return s
}

// updateAndReboot installs another kernel, and GRUB's package again, which writes the bootloader to the disk.
func (s *mirrored) updateAndReboot(golden string) {
	update := s.asSource()
	ssh := filepath.Join(update.home, "ssh")
	s.do(shell(`cd "$1"; tar -c linux-image-*-cloud-amd64_*.deb grub-pc_*.deb | "$2" source tar -x -C /tmp`, filepath.Join(golden, "repo"), ssh))
	said := s.run(update.ssh("DEBIAN_FRONTEND=noninteractive dpkg -i /tmp/*.deb </dev/null; sync"))
	if !strings.Contains(said, "Installing for i386-pc platform") {
		s.t.Error("the update of GRUB has not installed the bootloader")
	}
	line := s.lines(s.name)
	_, _ = s.tryRoot("systemctl reboot") // the connection may end first
	s.waitSerial(s.name, ` login:`, line)
	s.awaitLogin(s.mac, s.key)
	s.check("systemctl is-system-running --wait || systemctl --failed", "running")
	s.check("uname -r | grep -o cloud", "cloud")
	s.booted("after a kernel and GRUB update")
}

func wantDistinct(t *testing.T, identities string) {
	t.Helper()
	const machines, linesEach = 3, 5
	if all := slices.Sorted(strings.FieldsSeq(identities)); len(slices.Compact(all)) != machines*linesEach {
		t.Errorf("the machines share a part of their identity, or lack one:\n%s", identities)
	}
}

// captureAndCheck captures the source as the image "captured", and checks the copy before it was prepared.
func (s *captureSource) captureAndCheck(secrets ...string) {
	var review capture.Review
	out, err := s.captureCommand("--as", "captured", "--dry-run", "--json").Output()
	s.t.Logf("the review: %s", out)
	s.do(err)
	s.do(json.Unmarshal(out, &review))
	s.run(s.ssh("touch /run/before-capture"))
	_, copyName := s.captureAndKeepCopy("captured")
	// Its own programs and their logs are all that a running machine touches.
	const touched = `find / /boot /home -xdev -path /var -prune -o \( -cnewer /run/before-capture -o -path '/usr/share/*' -anewer /run/before-capture \) -print`
	if changed := s.run(s.ssh(touched + " | grep -vx -e /dev -e /run -e /proc -e /tmp -e '/usr/share/zoneinfo.*' || true")); changed != "" {
		s.t.Errorf("the capture has touched the source's files:\n%s", changed)
	}
	s.compareWithSource(copyName, review)

	stored := filepath.Join(s.t.TempDir(), "stored.raw")
	s.saveImage("captured", stored)
	for _, image := range []string{copyName, stored} {
		s.do(shell(checkFilesystems, image))
		if !holdsText(s.t, image, "PRETTY_NAME") {
			s.t.Errorf("the search finds nothing in %s", image)
		}
		for _, secret := range secrets {
			if holdsText(s.t, image, secret) {
				s.t.Errorf("%s holds the secret %q", image, secret)
			}
		}
	}
}

// eachFilesystem runs $action for the partitions of the image $1, the root first, with $loop and $type.
const eachFilesystem = `partx -gb -o START,SIZE "$1" | sort -rn | while read -r start size; do
	loop=$(losetup -f --show --offset $((start * 512)) --sizelimit $size "$1")
	type=$(blkid -p -s TYPE -o value $loop) || true
	action || { losetup -d $loop; exit 1; }
	losetup -d $loop
done
`

const checkFilesystems = `action() {
	case $type in ext?) e2fsck -fn $loop ;; xfs) xfs_repair -n $loop ;; vfat) fsck.fat -n $loop ;; esac
}
` + eachFilesystem

// listDifferences leaves out what no disk holds, and a sparse file whose checksum would take an hour.
const listDifferences = `dir=/mnt
action() {
	case $type in ext? | xfs) mount -o ro $loop $dir && dir=/mnt/boot ;; esac
}
` + eachFilesystem + `[ ! -e /mnt/srv/sparse ] || [ "$(tail -c 4 /mnt/srv/sparse) $(stat -c %s /mnt/srv/sparse)" = "end 107374182404" ]
"$3" -naHAXc --numeric-ids --delete --omit-dir-times --out-format='%i /%n' -e "$2" --rsync-path='sudo 2>/dev/null rsync' \
	--exclude=/proc --exclude=/sys --exclude=/dev --exclude=/run --exclude=/boot/efi --exclude=/srv/sparse source:/ /mnt`

func (s *captureSource) compareWithSource(copyName string, review capture.Review) {
	named := append(review.Edited, "/etc/cloud/cloud.cfg.d/zz-capture.cfg", "/etc/initramfs-tools/conf.d/zz-lpmos-capture")
	for _, group := range review.LeftOut {
		named = append(named, group.Paths...)
	}
	for _, home := range review.ResetHomes {
		named = append(named, home+"/.*")
	}
	named = append(named, "/etc/systemd/system/lpmos-snakeoil.service", "/etc/systemd/system/*/lpmos-snakeoil.service")
	for _, volume := range review.LeftOutVolumes {
		named = append(named, strings.Fields(volume)[0])
	}
	isNamed := func(name string) bool {
		for ; name != "/"; name = path.Dir(name) {
			if slices.ContainsFunc(named, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }) {
				return true
			}
		}
		return false
	}
	differences := s.run(exec.Command("unshare", "--mount", "sh", "-ec", listDifferences, "sh", copyName, filepath.Join(s.home, "ssh"),
		filepath.Join(goldenFiles(s.t), "rsync")))
	if !strings.Contains(differences, " /etc/machine-id\n") {
		s.t.Error("rsync does not see that the machine ID differs")
	}
	for line := range strings.Lines(differences) {
		_, name, _ := strings.Cut(strings.TrimSpace(line), " /")
		isParentOfSettings := name == "etc/cloud/cloud.cfg.d/"
		if !isNamed(path.Clean("/"+name)) && !isParentOfSettings {
			s.t.Errorf("the review does not name this difference: %s", line)
		}
	}
}

func holdsText(t testing.TB, file, text string) bool {
	t.Helper()
	grep := exec.Command("grep", "-qazF", "-e", text, file) // with -z, a run of zeros is not one long line
	grep.Env = append(os.Environ(), "LC_ALL=C")
	if err := grep.Run(); grep.ProcessState.ExitCode() > 1 {
		t.Fatalf("grep cannot search %s: %v", file, err)
	}
	return grep.ProcessState.Success()
}
