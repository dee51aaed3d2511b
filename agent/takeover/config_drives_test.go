package takeover

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestConfigDrivesAreFoundOnDisksPartitionsAndCDs(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, name := range []string{"sr0", "sr1", "vdb"} {
		if err := os.MkdirAll(filepath.Join(root, "sys/block", name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	partitions := []wire.Partition{{Filesystem: "ext4", FSLabel: "cidata"}, {Filesystem: "vfat", FSLabel: "CONFIG-2"}}
	disks := []wire.Disk{
		{Name: "vda", Serial: "A", Contents: wire.Contents{Partitions: partitions}},
		{Name: "vdb", Serial: "B", Contents: wire.Contents{Signatures: []string{"iso9660"}}},
	}
	labels := map[string]string{"vdb": "config-2", "sr0": "TOOLS", "sr1": "CIDATA"}
	host := linux{probe: inventory.Linux{Dir: sysfs.Dir(root)}}
	got := host.configDrives(disks, func(name string, _ int64) (string, string) { return "iso9660", labels[name] })
	want := []wire.ConfigDrive{
		{Name: "vda", Label: "config-2", Disk: disks[0].ID()},
		{Name: "vdb", Label: "config-2", Disk: disks[1].ID()},
		{Name: "sr1", Label: "cidata"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
