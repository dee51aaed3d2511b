//go:build system

package journey

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// These are the commands of docs/home-lab.md.
//
//tier:full-debian
func TestInstallWithPrepareBehindAHomeRouter(t *testing.T) {
	t.Parallel()
	// Under Secure Boot, OVMF can boot only from a virtio NIC, so the image loses that driver.
	image := changedCloud(t, `root="$image?offset=$((128 << 20))"
modules=/usr/lib/modules/$(debugfs -R 'ls -p /usr/lib/modules' "$root" | grep -o '[^/]*-cloud-amd64')
debugfs -w -R "rm $modules/kernel/drivers/net/virtio_net.ko" "$root"
for list in modules.dep modules.alias; do
  debugfs -R "cat $modules/$list" "$root" | grep -v virtio_net >$list
  printf '%s\n' "cd $modules" "rm $list" "write $list $list" | debugfs -w -f - "$root"
done`)
	r := emptyRack(t, lab.Options{Machines: 2, Firmware: []string{"uefi"}, SecureBoot: true, ExternalDHCP: true,
		MemoryMB: 1024, DiskBytes: 4 << 30})
	first, second := r.state().Machines[0], r.state().Machines[1]
	key := newKey(t)
	// The firmware rejects iPXE, and gets shim once the PC has been added.
	bootTwice := func(m lab.MachineState, name string) {
		r.powerOn(m.Name)
		r.waitSerial(m.Name, "Access Denied|Security Violation", 0)
		r.do(r.c.PowerOff(r.ctx, m.Name))
		r.run(r.lpmos("machine", "add", name, "--mac", m.MAC, "--bootloader", "shim"))
		r.powerOn(m.Name)
		r.await(name+" has reported", func() bool { return r.machineNamed(name).Inventory != nil })
	}
	bootTwice(first, "pc1")
	r.importImage("debian-12", image)
	r.run(r.lpmos("preset", "add", "home", "--image", "debian-12", "--ssh-keys", key.file+".pub"))

	r.expect(r.lpmos("install", "pc1", "--erase-data", "--wait", "--dry-run"), 1,
		"has no driver for NIC", "lpmos install pc1 --erase-data --wait --prepare\n")
	r.run(r.lpmos("install", "pc1", "--erase-data", "--prepare", "--wait", "--confirm", "1"))
	guest := sshTarget{pid: r.state().Nodes[0].PID, address: r.machineNamed("pc1").Login.Address}
	got, err := guest.run(key, "ls /sys/module/virtio_net/drivers; od -An -j4 -tu1 /sys/firmware/efi/efivars/SecureBoot-*")
	if err != nil || strings.Join(strings.Fields(got), " ") != "virtio:virtio_net 1" {
		t.Fatalf("got %q (%v), want the NIC's driver, and Secure Boot enabled", got, err)
	}
	r.do(r.c.PowerOff(r.ctx, first.Name))

	bootTwice(second, "pc2")
	r.expect(r.lpmos("install", "pc2", "--erase-data", "--prepare", "--confirm", "1"), 0, "using the prepared image")
	installed := r.machineNamed("pc1").Installed
	planned := r.task(r.machineNamed("pc2").TaskID).Plan.Image
	var images []types.Image
	r.list("/api/v1/images", "images", &images)
	if planned.Digest != installed.Digest || len(images) != 2 {
		t.Errorf("got %d images and a plan for %+v, want the source and one copy, with digest %s", len(images), planned, installed.Digest)
	}
	r.expect(r.lpmos("reinstall", "pc1", "--restart", "--erase-data", "--dry-run"), 0, installed.Image)
}
