//go:build system

package journey

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// containerRack has one simulated machine, web-01. Its OS is a real Debian in a container, which gets the
// first-boot data from the machine's disk and shares the machine's network namespace.
type containerRack struct {
	*rack
	debian   string // the container's image
	fleetPID string
	shutDown func()
}

// cloudImageScript writes a small image in which LPMOS finds cloud-init and Debian's default user.
const cloudImageScript = `cd "$1"
mkdir -p tree/etc tree/usr/bin tree/boot/grub
cp -rL "$2/etc/cloud" "$2/etc/os-release" tree/etc
cp -L "$2/usr/bin/cloud-init" "$2/usr/bin/sh" tree/usr/bin
echo 'linux /vmlinuz' >tree/boot/grub/grub.cfg
truncate -s 16M cloud.raw
sgdisk -n 1:2048:+1M -t 1:ef02 -n 2:4096:+12M cloud.raw
printf GRUB | dd of=cloud.raw conv=notrunc
mke2fs -qF -t ext4 -E offset=2097152,nodiscard -d tree cloud.raw 12M`

func newContainerRack(t *testing.T) *containerRack {
	testkit.NeedRoot(t)
	testkit.Need(t, "systemd-nspawn", "mmdebstrap", "nsenter", "nft", "pgrep", "sgdisk", "mke2fs", "mcopy")
	r := &containerRack{debian: testkit.Made(t, "build/first-boot/trixie"), shutDown: func() {}}
	testkit.Guests(t, 1)
	r.rack = emptyRack(t, lab.Options{Simulated: true})
	dir := t.TempDir()
	r.do(shell(cloudImageScript, dir, r.debian))
	r.importImage("cloud", filepath.Join(dir, "cloud.raw"))
	r.startFleet("--machines", "1", "--disks", "ssd:99M", "--firmware", "bios")
	r.awaitMatches("state=discovered power=on", 1)
	r.run(r.lpmos("machine", "rename", r.simName(0), "web-01"))
	r.fleetPID = strings.TrimSpace(r.run(exec.Command("pgrep", "-P", fmt.Sprint(r.state().PID), "-f", "lab fleet")))

	// Only the container may report a first boot. Unlike the simulated OS, it sends from the namespace's own address,
	// which is then translated to the machine's.
	r.run(exec.Command("nsenter", "-t", r.fleetPID, "-n", "nft", fmt.Sprintf(`table ip mute {
chain output {
type filter hook output priority 0
ip saddr %s tcp dport 80 @ih,0,72 0x%x reject with tcp reset
}
chain postrouting {
type nat hook postrouting priority 100
tcp dport 80 snat to %[1]s
}
}`, r.machineNamed("web-01").CurrentAddress, "POST /up/")))
	return r
}

// seedScript configures cloud-init for a container, which has no disk or metadata service.
const seedScript = `cd "$1"
mkdir -p var/lib/cloud/seed/nocloud
sector=$(sgdisk -p "$2" | awk '/LPMOS-SEED/ { print $2 }')
mcopy -i "$2@@$((sector * 512))" '::*' var/lib/cloud/seed/nocloud
echo '127.0.0.1 localhost web-01' >etc/hosts
cat >etc/cloud/cloud.cfg.d/99-container.cfg <<END
datasource_list: [NoCloud]
datasource: {NoCloud: {fs_label: null}}
growpart: {mode: "off"}
resize_rootfs: false
grub_dpkg: {enabled: false}
locale: false
ssh_genkeytypes: [ed25519]
END`

// keepNetworkScript is for a container whose network namespace is set up already.
const keepNetworkScript = `cd "$1"
: >etc/resolv.conf
echo 'network: {config: disabled}' >etc/cloud/cloud.cfg.d/99-keep-network.cfg`

// installWith runs a command that installs the machine and waits for it. Meanwhile, it boots a new container.
func (r *containerRack) installWith(cmd *exec.Cmd) {
	r.shutDown()
	wait := r.start(cmd)
	r.awaitWrittenDisk()
	root := r.seededRoot(r.t, r.debian)
	r.do(shell(keepNetworkScript, root))
	_, r.shutDown = bootContainer(r.t, root, r.fleetPID)
	wait()
}

func (r *containerRack) awaitWrittenDisk() {
	r.await("the disk is written", func() bool { return len(r.matches("state=installed -is:booted")) == 1 })
}

// seededRoot returns a writable copy of the OS in a directory, with the first-boot data from the machine's disk.
func (r *containerRack) seededRoot(t testing.TB, dir string) string {
	root := t.TempDir()
	layers := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", dir, t.TempDir(), t.TempDir())
	if err := syscall.Mount("overlay", root, "overlay", 0, layers); err != nil {
		t.Fatalf("cannot mount an overlay: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(root, syscall.MNT_DETACH) })
	if err := errors.Join(os.Chmod(root, 0o755), shell(seedScript, root, filepath.Join(r.dir, "machines/sim0.raw"))); err != nil {
		t.Fatal(err)
	}
	return root
}

// bootContainer boots root in the network namespace of a process, and returns the ID of systemd-nspawn.
func bootContainer(t testing.TB, root, networkPID string, flags ...string) (pid int, shutDown func()) {
	container := exec.Command("nsenter", "-t", networkPID, "-n", "systemd-nspawn", "--quiet", "--boot", "--directory", root,
		"--machine", "web-"+networkPID, "--register=no", "--keep-unit", "--link-journal=no", "--console=passive", "--resolv-conf=off")
	container.Args = append(container.Args, flags...)
	container.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1") // Debian 13 requires it
	container.Stderr = testWriter{t}
	testkit.OwnCgroup(t, container)
	if err := container.Start(); err != nil {
		t.Fatal(err)
	}
	shutDown = sync.OnceFunc(func() {
		_ = container.Process.Signal(syscall.SIGTERM) // an orderly shutdown
		_ = container.Wait()
	})
	t.Cleanup(shutDown)
	return container.Process.Pid, shutDown
}
