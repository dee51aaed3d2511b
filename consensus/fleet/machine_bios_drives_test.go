package fleet

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

const sataPort, scsiPort = "pci-0000:00:1f.2-ata-", "pci-0000:00:04.0-scsi-0:0:"

func TestABIOSCountsDisksByTheirPorts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		paths []string // in the order of the kernel's names
		want  []int
	}{
		"in order":        {[]string{sataPort + "2", sataPort + "10"}, []int{0, 1}},
		"swapped":         {[]string{sataPort + "2", sataPort + "1"}, []int{1, 0}},
		"two controllers": {[]string{"pci-0000:00:05.0-nvme-1", scsiPort + "1:0", scsiPort + "0:0", sataPort + "1"}, []int{0, 2, 1, 3}},
		"without paths":   {[]string{"", ""}, []int{0, 1}},
	} {
		disks := disksBySerial("A B C D")[:len(c.paths)]
		for i, path := range c.paths {
			disks[i].Path = path
		}
		stick := wire.Disk{Serial: "STICK", Path: sataPort + "0", Removable: true}
		m := &Machine{Inventory: &wire.Inventory{Disks: append([]wire.Disk{stick}, disks...)}}
		var got []int
		for _, d := range disks {
			got = append(got, m.BIOSDrive(d.ID()))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got drives %v, want %v", name, got, c.want)
		}
	}
}

func TestAnOSOnAnUnknownDiskIsBootedFromTheFirstDrive(t *testing.T) {
	t.Parallel()
	disks := disksBySerial("A B")
	disks[0].Path, disks[1].Path = sataPort+"2", sataPort+"1"
	r := newRig(t)
	r.must(report("b", disks...))
	if got := r.s.Boot(mac1).LocalDrive; got != 0 {
		t.Errorf("got drive %d, want 0", got)
	}
}

func TestAMirrorsFallbackDriveFollowsThePorts(t *testing.T) {
	t.Parallel()
	disks := disksBySerial("A B C")
	for i, port := range []string{"1", "3", "2"} {
		disks[i].Path = sataPort + port
	}
	r := withMirror(t)
	r.must(systemSays("A B"), currentReport("boot-2", disks...))
	d := r.s.Boot(mac1)
	// Without A, B is drive 1.
	if got, want := append([]int{d.LocalDrive}, d.OtherDrives...), []int{0, 2, 1}; !slices.Equal(got, want) {
		t.Errorf("got drives %v, want %v", got, want)
	}
}
