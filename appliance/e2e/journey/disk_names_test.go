//go:build system

package journey

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
)

// udevReport is a preseed that POSTs lines of "SIZE FACT" to @URL@, and then stops the installer. A fact is a udev
// property of the disk of that size, a link that leads to it, or a name that the node has served for it.
const udevReport = `d-i preseed/early_command string \
  depmod -a; update-dev; \
  for try in $(seq 20); do [ $(list-devices disk | wc -l) = @COUNT@ ] && break; sleep 1; done; update-dev --settle; \
  for disk in $(list-devices disk); do \
    { udevadm info --query=property --name=$disk; \
      for link in /dev/disk/by-*/*; do [ $(readlink -f $link) != $disk ] || echo $link; done; \
    } | sed "s/^/$(blockdev --getsize64 $disk) /"; \
  done >/tmp/facts; \
  @SERVED@ \
  wget -O /dev/null --post-file=/tmp/facts @URL@; \
  while :; do sleep 60; done
`

// everyBus has a disk on each bus, with and without the ID from which udev makes a link in /dev/disk/by-id.
var everyBus = []struct {
	name string
	lab.Disk
}{
	{name: "SATA with a WWN", Disk: lab.Disk{Bus: "ahci", Serial: "SATA1", WWN: "0x5000c50077000101"}},
	{name: "SATA without a WWN", Disk: lab.Disk{Bus: "ahci", Serial: "SATA2"}},
	{name: "virtio-scsi with a WWN", Disk: lab.Disk{Bus: "scsi", Serial: "SCSI1", WWN: "0x5000c50077000102"}},
	{name: "virtio-scsi without a WWN", Disk: lab.Disk{Bus: "scsi", Serial: "SCSI2"}},
	{name: "virtio-blk with a serial number", Disk: lab.Disk{Bus: "virtio", Serial: "VIRTIO1"}},
	{name: "virtio-blk without a serial number", Disk: lab.Disk{Bus: "virtio"}},
	{name: "NVMe with a WWN", Disk: lab.Disk{Bus: "nvme", Serial: "NVME1", Namespace: 1, WWN: "0x00a0750177000103"}},
	{name: "NVMe without a WWN", Disk: lab.Disk{Bus: "nvme", Serial: "NVME2"}},
}

// The test tells the disks apart by their sizes.
func sizeOfDisk(slot int) int64 { return int64(slot+1) << 30 }

// One install gets all disks, and Debian's installer only asks its udev about them. It starts from a DVD, so its
// drivers for these buses come from the DVD's initramfs.
//
//tier:full-debian
func TestDiskNamesAreThoseOfUdev(t *testing.T) {
	media := debianMedia(t)
	r := emptyRack(t, lab.Options{MemoryMB: 1024})
	r.silence = installerSilence
	m := r.state().Machines[0]
	var disks []lab.Disk
	var served strings.Builder
	for slot, d := range everyBus {
		d.Path = filepath.Join(m.Dir, fmt.Sprintf("bus%d.raw", slot))
		d.Bytes = sizeOfDisk(slot)
		disks = append(disks, d.Disk)
		variable := "disk"
		if slot > 0 {
			variable = fmt.Sprint("disk", slot+1)
		}
		fmt.Fprintf(&served, "echo {{%[1]s_bytes}} served {{%[1]s}} {{%[1]s_key}}={{%[1]s_id}} >>/tmp/facts; ", variable)
	}
	r.do(r.c.SetDisks(r.ctx, m.Name, disks))
	r.powerOn(m.Name)

	var report atomic.Value
	server := r.serve(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body) // a short body fails the checks
		report.Store(string(body))
	}))
	preseed := filepath.Join(t.TempDir(), "preseed.cfg")
	text := strings.NewReplacer("@URL@", server, "@COUNT@", fmt.Sprint(len(disks)), "@SERVED@", served.String()).Replace(udevReport)
	r.do(os.WriteFile(preseed, []byte(text), 0o600))
	watcher := r.extraInitrd(map[string]string{startupScript: debianWatcher})
	r.addDebianProfile("--from-iso", filepath.Join(media, "dvd.iso"), "--answer", preseed, "--initrd", watcher, "--args", emulatedInstallerArgs)
	found := r.machineOf(m.MAC)
	install := []string{"install", found.Name, "--profile", "debian", "--confirm", fmt.Sprint(len(disks))}
	flag := "--disk"
	for _, d := range found.Inventory.Disks {
		install = append(install, flag, cmp.Or(d.Serial, "/dev/disk/by-path/"+d.Path))
		flag = "--also-disk"
	}
	r.run(r.lpmos(install...))
	r.waitSerial(m.Name, "LPMOS: booting profile debian, once", 0)
	r.await("the installer reports its disks", func() bool { return report.Load() != nil })

	facts := strings.Split(report.Load().(string), "\n")
	for slot, d := range everyBus {
		t.Run(d.name, func(t *testing.T) { checkServedNames(t, facts, sizeOfDisk(slot)) })
	}
}

// checkServedNames checks that the path and the property that the node served belong to this disk and to no other.
func checkServedNames(t *testing.T, facts []string, size int64) {
	var own, others, served []string
	for _, line := range facts {
		of, fact, _ := strings.Cut(line, " ")
		names, isServed := strings.CutPrefix(fact, "served ")
		switch {
		case of != fmt.Sprint(size):
			others = append(others, fact)
		case isServed:
			served = strings.Fields(names)
		default:
			own = append(own, fact)
		}
	}
	if len(served) != 2 {
		t.Fatalf("the node served %q, want a path and a property", served)
	}
	t.Logf("the node served %q", served)
	for _, name := range served {
		if !slices.Contains(own, name) {
			t.Errorf("the node served %s, but udev has only:\n%s", name, strings.Join(own, "\n"))
		}
		if slices.Contains(others, name) {
			t.Errorf("the node served %s, which matches another disk", name)
		}
	}
}
