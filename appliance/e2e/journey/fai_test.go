//go:build system

package journey

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/debian"
)

const faiArgs = "root=live:{{file:root.squashfs}} rd.live.overlay.overlayfs=1 ip=dhcp rw systemd.unit=fai.target " +
	"FAI_ACTION=install FAI_FLAGS=verbose,reboot FAI_CONFIG_SRC={{file:config.tar}} answers={{answers}} " +
	"hostname={{name}} console=ttyS0,115200 no_timer_check norandmaps"

// faiFailure matches the lines with which dracut and FAI give up.
const faiFailure = `dracut.*FATAL|Kernel panic|FATAL ERROR|FAILED with exit code|Problems accessing the config space`

// faiConfigSpace is the same for all machines. What differs comes from faiAnswers.
var faiConfigSpace = map[string]string{
	"class/DEFAULT.var": "LOGUSER=\n", // there is no FAI server to log in to
	"hooks/partition.DEFAULT.sh": `
mkdir $FAI/disk_config
curl -fsS -o $FAI/disk_config/DEFAULT ${answers}disk_config
skiptask debconf updatebase instsoft # the base tarball is complete
`,
	"scripts/DEFAULT/10-finish": `#!/bin/bash
set -eo pipefail
exec >/dev/console 2>&1 # FAI would keep the reason for a failure in its log
ctam
curl -fsS ${answers}finish.sh | bash -e
curl -fsS ${answers}report.sh | chroot $target sh -e
curl -fsS ${answers}boot_order.sh | chroot $target sh
`,
}

// faiAnswers use two parts of the built-in answer files: the scripts that report the first boot and restore the
// boot order.
func faiAnswers(t *testing.T) map[string]string {
	bootOrder, err := os.ReadFile(filepath.Join(repository(t), "images/installer/boot_order.sh"))
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{
		"boot_order.sh": string(bootOrder),
		"report.sh":     debian.ReportScript,
		"disk_config": `disk_config {{disk}} disklabel:gpt fstabkey:uuid bootable:1
primary /boot/efi 128 vfat rw
primary / 512- ext4 rw
`,
		// The kernel is its own bootloader. Like grub-install, efibootmgr puts the new entry first.
		"finish.sh": `in-target() { chroot /target "$@"; }
echo {{name}} >/target/etc/hostname
in-target efibootmgr --create --disk $(readlink -f {{disk}}) --part 1 --label FAI --loader '\vmlinuz' \
  --unicode "initrd=initrd.img root=UUID=$(findmnt -no UUID /target) rw console=ttyS0,115200 no_timer_check norandmaps"
install -d -m 700 /target/root/.ssh
cat >/target/root/.ssh/authorized_keys <<'END'
{{keys}}
END
rm /target/etc/systemd/network/dhcp.network
cat >/target/etc/systemd/network/static.network <<'END'
[Match]
MACAddress={{mac}}
[Network]
Address={{static_address}}/{{prefix}}
Gateway={{gateway}}
DNS={{dns}}
END
`,
	}
}

// The static network of the installers' tests. The address is outside the node's DHCP range.
const staticAddress, staticGateway, staticDNS = "10.77.0.42", "10.77.0.254", "10.77.0.53"

// declareStaticMachine puts the name, the address and the second disk into the machine's record, and everything else
// into the default preset. Installers take the first disk by default.
func (r *rack) declareStaticMachine(m lab.MachineState, name string, key sshKey) {
	id := r.machineOf(m.MAC).ID
	r.run(r.lpmos("machine", "rename", id, name))
	r.run(r.lpmos("machine", "set", id, "--address", staticAddress+"/24", "--disk", m.Disks[1].Serial))
	r.run(r.lpmos("preset", "add", "site", "--default", "--ssh-keys", key.file+".pub",
		"--static", "--gateway", staticGateway, "--dns", staticDNS))
}

// A real installer runs to its end on the approved disk. The machine then boots from the network first, is sent
// to that disk, reports its first boot without DHCP, and accepts the preset's SSH key.
//
//tier:full-debian
func TestFAIAsABootProfileEndsInALogin(t *testing.T) {
	t.Parallel()
	live := filepath.Dir(testkit.Made(t, "build/images/fai/root.squashfs"))
	r := emptyRack(t, lab.Options{Firmware: []string{"uefi"}, Disks: 2, MemoryMB: 1536})
	m := r.state().Machines[0]
	r.powerOn(m.Name)

	key, dir := newKey(t), t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		r.do(os.MkdirAll(filepath.Dir(path), 0o755))
		r.do(os.WriteFile(path, []byte(content), 0o755))
		return path
	}
	for name, content := range faiConfigSpace {
		write("config/"+name, content)
	}
	r.do(shell(`tar -C "$1/config" -cf "$1/config.tar" .`, dir))
	add := []string{"profile", "add", "fai", "--kernel", live + "/vmlinuz", "--initrd", live + "/initrd.img",
		"--file", live + "/root.squashfs", "--file", dir + "/config.tar", "--args", faiArgs}
	for name, content := range faiAnswers(t) {
		add = append(add, "--answer", write(name, content))
	}
	r.run(r.lpmos(add...))

	kept, approved := m.Disks[0], m.Disks[1]
	keptBefore := hashFile(t, kept.Path)
	r.declareStaticMachine(m, "fai-01", key)
	installed := r.start(r.lpmos("install", "fai-01", "--profile", "fai", "--confirm", "1", "--wait"))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the whole console:\n%s", r.said(m.Name, 0))
		}
	})

	// Each of these waits has its own timeout.
	line := 0
	for _, pattern := range []string{"LPMOS: booting profile fai, once", "Calling task_partition",
		`10-finish +OK\.`, "Rebooting fai-01 now", "LPMOS: booting from the local disk"} {
		match := r.waitSerial(m.Name, pattern+"|"+faiFailure, line)
		if regexp.MustCompile(faiFailure).MatchString(match.Text) {
			t.Fatalf("the console shows %q, want %q", match.Text, pattern)
		}
		line = match.Line
	}
	r.await("the OS reports its first boot", func() bool {
		var is profiled
		r.mustCall("GET", "/api/v1/machines/fai-01", nil, &is)
		return is.Phase == "installed" && is.LastBoot.CameUp != nil
	})
	installed()

	guest := "root@" + staticAddress
	// The last grep counts default routes through staticGateway, which /proc has in reversed hexadecimal.
	var got []byte
	r.await("root can log in", func() bool {
		var err error
		got, err = r.ssh(key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", guest,
			`hostname; lsblk -ndo SERIAL /dev/$(lsblk -no PKNAME $(findmnt -no SOURCE /)); ls /var/log/fai
			echo leases: $(ls /run/systemd/netif/leases); grep -h ^DNS=. /run/systemd/netif/links/*
			grep -c '00000000.FE004D0A' /proc/net/route; true`).Output()
		return err == nil
	})
	want := "fai-01\n" + approved.Serial + "\nfai-01\nlocalhost\nleases:\nDNS=" + staticDNS + "\n1\n"
	if string(got) != want {
		t.Errorf("the hostname, the root's disk, FAI's logs and the network are %q, want %q", got, want)
	}
	r.do(r.c.PowerOff(r.ctx, m.Name))
	order := bootOrder(t, m)
	if len(order) < 2 || !strings.Contains(order[0], "PXE") || order[1] != "FAI" {
		t.Errorf("the boot order is %q, want PXE and then FAI", order)
	}
	if hashFile(t, kept.Path) != keptBefore {
		t.Error("FAI wrote to the disk that was not approved")
	}
}
