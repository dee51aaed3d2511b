//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// The server first returns to a rescue system, which must not count as the new OS.
//
//tier:full-debian
func TestALaptopInstallWinsOverAConfigDriveAndKnowsARescueSystem(t *testing.T) {
	t.Parallel()
	l := newLaptopRig(t, laptopOptions{firmware: "bios", port: "22", drive: "config-2"})
	disk, drive := l.machine.Disks[0], l.machine.Disks[1]
	driveBefore := l.run(exec.Command("sha256sum", drive.Path))
	rescue := disk
	rescue.Path = filepath.Join(t.TempDir(), "rescue.raw")
	l.do(shell(`cp --sparse=always "$1" "$2"; cd "$(dirname "$2")"; mkdir root
		offset=$(($(partx -g -o START -n 3 "$2") * 512))
		unshare --mount sh -ec "mount -o loop,offset=$offset $2 root; rm root/etc/ssh/ssh_host_*
			ssh-keygen -q -t ed25519 -N '' -f root/etc/ssh/ssh_host_ed25519_key; umount root"`, disk.Path, rescue.Path))

	install := l.approveInstall(true)
	install.awaits("the new OS is written")
	l.bootFrom(rescue, drive)
	l.fails(install, "It is probably a rescue system")
	if strings.Contains(install.shows(), "log in to") {
		t.Errorf("the command offers a login:\n%s", install.shows())
	}

	l.bootFrom(disk, drive)
	install, _ = l.inTerminal(l.installCommand())
	install.succeeds()
	l.logIn(install)
	l.checkNewOS()

	line := l.lines(l.machine.Name)
	_ = l.inNewOS("sudo reboot").Run() // the connection may end first
	l.waitSerial(l.machine.Name, `Cloud-init .* finished`, line)
	l.checkNewOS()
	if got := l.run(exec.Command("sha256sum", drive.Path)); got != driveBefore {
		t.Error("the provider's drive was modified")
	}
}

//tier:full-debian
func TestALaptopInstallFollowsADHCPPoolAndWinsOverACidataCD(t *testing.T) {
	t.Parallel()
	l := newLaptopRig(t, laptopOptions{firmware: "bios", port: "22", drive: "cidata", pool: true})

	// As behind a port forward, only the old address can be reached.
	l.inNamespace(l.net.homeRouter, "nft add rule ip home outage oifname uplink ip daddr != "+hostedAddress+" drop")
	install := l.approveInstall(true)
	l.fails(install, "no disk was changed")
	l.printed(install, `(DUID)`)
	l.restoreLink()

	install = l.approveInstall(false) // it waits until the agent has returned to the old OS
	install.succeeds()
	l.newAddress = l.printed(install, `DHCP gives the new OS the address (\S+)`)
	l.logIn(install)
	l.checkNewOS()
}

func (l *laptopRig) approveInstall(isFirstLogin bool) *session {
	install, _ := l.inTerminal(l.installCommand())
	if isFirstLogin {
		install.awaits(hostKeyQuestion)
		install.types("yes")
	}
	install.awaits(eraseQuestion)
	l.printed(install, `(other first-boot data \(`+l.drive+`\))`)
	install.types("1")
	return install
}

func (l *laptopRig) bootFrom(disks ...lab.Disk) {
	l.do(l.c.PowerOff(l.ctx, l.machine.Name))
	l.do(l.c.SetDisks(l.ctx, l.machine.Name, disks))
	l.powerOn(l.machine.Name)
}

// inNewOS accepts only the host key that logIn has stored. The script must not contain a single quote.
func (l *laptopRig) inNewOS(script string) *exec.Cmd {
	return l.typed(fmt.Sprintf("ssh -o StrictHostKeyChecking=yes -o BatchMode=yes debian@%s '%s'", l.newAddress, script))
}

// checkNewOS wants the drive in sight but unused, the image's other key type, and no private key that a user can read.
func (l *laptopRig) checkNewOS() {
	l.t.Helper()
	l.run(l.inNewOS(`set -ex
		sudo cloud-init status --wait
		sudo blkid | grep -E "^/dev/(sr0|vda): .*LABEL=.` + l.drive + `"
		test "$(hostname)" = hosted
		test -s /etc/ssh/ssh_host_ecdsa_key
		secret=$(sudo sed -n 4p /etc/ssh/ssh_host_ed25519_key)
		echo "$secret" | sudo grep -rqF -f - /var/lib/cloud # sudo logs its arguments
		test -z "$(grep -rlsF -D skip "$secret" /etc /run /var/lib/cloud /var/log /tmp)"`))
}

// addProvidersDrive gives the server a SCSI disk and the drive, and has the image search for datasources as Debian's do.
func (l *laptopRig) addProvidersDrive(image string) {
	testkit.Need(l.t, "genisoimage")
	dir := l.t.TempDir()
	l.do(shell(`cd "$1"; mkdir -p root data/openstack/latest
		offset=$(($(partx -g -o START -n 3 "$2") * 512))
		unshare --mount sh -ec "mount -o loop,offset=$offset $2 root
			sed -i /^datasource_list/d root/etc/cloud/cloud.cfg root/etc/cloud/cloud.cfg.d/*.cfg; umount root"
		echo '{"uuid": "provider", "hostname": "provider"}' >data/openstack/latest/meta_data.json
		printf 'instance-id: provider\nlocal-hostname: provider\n' >data/meta-data
		echo '#cloud-config' | tee data/user-data >data/openstack/latest/user_data
		genisoimage -quiet -V "$3" -J -r -o drive.iso data; truncate -s 1M drive.iso`, dir, image, l.drive))
	drive := lab.Disk{Path: filepath.Join(dir, "drive.iso"), Bytes: 1 << 20, Bus: "virtio", Serial: "PROVIDER"}
	if l.drive == "cidata" {
		drive.Bus = "cd"
	}
	l.machine.Disks[0].Bus = "scsi"
	l.machine.Disks = append(l.machine.Disks, drive)
	l.do(l.c.SetDisks(l.ctx, l.machine.Name, l.machine.Disks))
}

// startPool runs ISC dhcpd on the server's link.
func (l *laptopRig) startPool() {
	testkit.Need(l.t, "dhcpd")
	dir := l.t.TempDir()
	config := fmt.Sprintf("subnet 203.0.113.0 netmask 255.255.255.0 { range %s 203.0.113.20; option routers %s; }", hostedAddress, hostedGateway)
	l.do(os.WriteFile(dir+"/config", []byte(config), 0o600))
	l.do(os.WriteFile(dir+"/leases", nil, 0o600))
	dhcpd := exec.Command("nsenter", "--net="+l.net.firewall, "dhcpd", "-d", "--no-pid", "-cf", dir+"/config", "-lf", dir+"/leases", l.machine.Tap)
	var log strings.Builder
	dhcpd.Stderr = &log
	// The signal is sent when the starting thread ends, and netns.Do ends any thread that it gets.
	runtime.LockOSThread()
	l.t.Cleanup(runtime.UnlockOSThread)
	dhcpd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	l.do(dhcpd.Start())
	l.t.Cleanup(func() {
		_ = dhcpd.Process.Kill()
		_ = dhcpd.Wait()
		l.t.Logf("the log of dhcpd:\n%s", &log)
	})
}
