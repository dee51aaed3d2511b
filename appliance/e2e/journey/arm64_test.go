//go:build system

package journey

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

// Files of Debian's qemu-efi-aarch64 package.
const (
	aavmfCode       = "/usr/share/AAVMF/AAVMF_CODE.fd"
	aavmfVars       = "/usr/share/AAVMF/AAVMF_VARS.fd"
	aavmfSecureVars = "/usr/share/AAVMF/AAVMF_VARS.ms.fd" // Secure Boot, with Microsoft's keys
)

// An arm64 server is installed over PXE, and then reinstalled from a boot ISO under Secure Boot. Features that
// cannot work on arm64 say so beforehand, and leave the OS running.
//
//tier:full-debian
func TestInstallOnARM64(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "qemu-system-aarch64", aavmfCode, aavmfVars, aavmfSecureVars)
	image := builtImage(t, "arm64")
	r := emptyRack(t, lab.Options{DiskBytes: 4 << 30})
	r.silence = patience // GRUB prints nothing during 58,000 TFTP round trips, which take minutes on a busy host
	m := r.state().Machines[0]
	powerOff := r.startARM64(m, aavmfVars, "")
	r.importImage("debian", image)
	s := &mirrored{rack: r, name: m.Name, mac: m.MAC, id: r.machineOf(m.MAC).ID, key: newKey(t)}
	r.awaitMatches("arch=arm64", 1)
	r.expect(r.lpmos("machine", "show", s.id), 0, m.Serial, m.Disks[0].Serial)
	s.wantVerdict(finding.WillComeBack, "")

	install := []string{"install", s.id, "--image", "debian", "--fast-boot", "--names", "arm-01", "--ssh-keys", s.key.file + ".pub"}
	r.expect(r.lpmos(append(install, "--dry-run")...), 0, "arm64 kernel does not support kexec")
	s.until(s.approveBy(append(install, "--confirm", "1")...), "comes up", cameUp)
	expect := func(script, want string) {
		t.Helper()
		got, err := s.tryRoot(script)
		if err != nil || got != want {
			t.Errorf("%s\nprints %q (%v), want %q", script, got, err, want)
		}
	}
	checkOS := func() {
		t.Helper()
		r.awaitLogin(m.MAC, s.key)
		expect(`systemctl is-system-running --wait || systemctl --failed
			uname -nm
			cut -d. -f1 /etc/debian_version
			df -BG --output=size / | tail -n 1 | tr -d " "`, "running\narm-01 aarch64\n13\n4G")
	}
	checkOS()
	s.booted("installed over PXE")

	bootID := s.root("touch /root/first-install; cat /proc/sys/kernel/random/boot_id")
	r.expect(r.overSSH(s.key, "reinstall", s.id, "--ssh", "debian@{address}", "--erase-data", "--confirm", "1"),
		1, "nothing was changed", "without kexec_file_load")
	r.expect(r.lpmos("machine", "boot", s.id, "memtest"), 5, "supports only amd64")
	expect("cat /proc/sys/kernel/random/boot_id", bootID)

	// The network stays first in the boot order, so the node has to send the machine on to its disk.
	before := len(r.console(m.Name))
	_, _ = s.tryRoot("systemctl reboot") // the connection may end first
	r.await("the installed kernel boots after PXE", func() bool {
		_, afterPXE, _ := strings.Cut(string(r.console(m.Name)[before:]), "Start PXE over IPv4")
		return strings.Contains(afterPXE, "cloud-arm64 root=")
	})
	powerOff()
	s.booted("from the disk, after PXE")

	firstReport := r.machineOf(m.MAC).ReportedAt
	r.startARM64(m, aavmfSecureVars, r.makeMedium(s.id))
	r.await("the agent reports again", func() bool { return r.machineOf(m.MAC).ReportedAt.After(firstReport) })
	s.wantVerdict(finding.WillComeBack, "")
	s.until(s.approveBy("reinstall", s.id, "--erase-data", "--confirm", "1"), "comes up", cameUp)
	if !strings.Contains(string(r.console(m.Name)), "booting the agent from this ISO") {
		t.Error("the agent was not booted from the ISO")
	}
	checkOS()
	expect("test ! -e /root/first-install; od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-*", "1")
}

// startARM64 runs an arm64 guest with a fresh copy of these UEFI variables. The lab only has x86-64 machines, so the
// guest borrows the identity, switch port, disk and console log of one that stays powered off. iso may be empty.
func (r *rack) startARM64(m lab.MachineState, vars, iso string) (powerOff func()) {
	r.t.Helper()
	ownVars := filepath.Join(r.t.TempDir(), "vars.fd")
	disk := m.Disks[0]
	r.do(shell(`cp --sparse=always "$1" "$2"; truncate -s "$3" "$4"`, vars, ownVars, strconv.FormatInt(disk.Bytes, 10), disk.Path))
	unusedPXE := "IPv6PXESupport"
	if m.IPv6PXE {
		unusedPXE = "IPv4PXESupport"
	}
	enterRack := []string{"-t", strconv.Itoa(r.state().PID), "-n"}
	args := []string{
		"qemu-system-aarch64", "-nodefaults", "-display", "none", "-machine", "virt", "-accel", "tcg", "-m", "1024",
		"-cpu", "cortex-a57", // "max" has pointer authentication, which is slow to emulate
		"-uuid", m.UUID, "-smbios", "type=1,serial=" + m.Serial,
		"-chardev", "file,id=console,append=on,path=" + m.SerialLog, "-serial", "chardev:console",
		"-drive", "if=pflash,format=raw,readonly=on,file=" + aavmfCode, "-drive", "if=pflash,format=raw,file=" + ownVars,
		"-fw_cfg", "name=opt/org.tianocore/" + unusedPXE + ",string=n",
		"-netdev", "tap,id=net,script=no,downscript=no,ifname=" + m.Tap,
		"-device", "virtio-net-pci,netdev=net,romfile=,mac=" + m.MAC, // no iPXE ROM, so the firmware's own PXE runs
		"-drive", "if=none,id=disk,format=raw,cache=unsafe,discard=unmap,file=" + disk.Path,
		"-device", "virtio-rng-pci",
	}
	diskDevice := "virtio-blk-pci,drive=disk,ioeventfd=off,serial=" + disk.Serial
	if iso == "" { // without a bootindex, the firmware keeps the boot order that the agent writes
		args = append(args, "-device", diskDevice)
	} else {
		args = append(args, "-device", diskDevice+",bootindex=2",
			"-drive", "if=none,id=cd,media=cdrom,readonly=on,format=raw,file="+iso,
			"-device", "virtio-scsi-pci", "-device", "scsi-cd,drive=cd,bootindex=1")
	}
	qemu := exec.Command("nsenter", slices.Concat(enterRack, args)...)
	qemu.Stderr = testWriter{r.t}
	// The signal is sent when the starting thread ends, and netns.Do ends any thread that it gets.
	runtime.LockOSThread()
	r.t.Cleanup(runtime.UnlockOSThread)
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	r.do(qemu.Start())
	powerOff = sync.OnceFunc(func() {
		_ = qemu.Process.Kill() // if QEMU has already exited, its stderr is in the test's log
		_ = qemu.Wait()
	})
	r.t.Cleanup(powerOff)
	return powerOff
}
