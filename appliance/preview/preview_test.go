package preview

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/survey"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestThePreviewHasThePlannersChoices(t *testing.T) {
	t.Parallel()
	disk := func(name string, gigabytes uint64, commands ...wire.EraseCommand) wire.Disk {
		return wire.Disk{Name: name, Model: "M", Serial: "S-" + name, SizeBytes: gigabytes * 1e9, LogicalSector: 512, Erasing: &wire.EraseOffer{Commands: commands}}
	}
	inv := wire.Inventory{
		Version: wire.InventoryVersion, CPU: wire.CPU{Arch: "amd64"},
		Disks:  []wire.Disk{disk("sda", 240), disk("sdb", 480, wire.CommandSanitizeBlock), disk("sdc", 960)},
		Hidden: []wire.HiddenStorage{{Kind: wire.HiddenRAID, Name: "storage controller 1000:005d at 0000:18:00.0", Driver: "megaraid_sas"}},
	}
	readings := wire.Readings{Disks: []wire.DiskHealth{{Disk: inv.Disks[0].ID(), Grade: wire.GradeBad}}}
	var out strings.Builder
	Print(&out, inv, readings, []survey.Device{{Name: "a", Module: "ice"}, {Name: "b", Module: "sym53c8xx"}, {Name: "c"}, {Name: "d", Module: "vfio_pci"}})
	t.Log(out.String())
	for _, want := range []string{"would install to sdb", "sdb (M, 480 GB): sanitize_block, or overwrite", "sdc (M, 960 GB): overwrite\n", "NOT ACCESSIBLE: ",
		"purge method\n  would be rejected: ", "NO DRIVER  b: ", "UNKNOWN    c: ", "UNKNOWN    d: "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not printed", want)
		}
	}
	if strings.Contains(out.String(), " a: ") {
		t.Error("a driver that the boot image has is named")
	}
}
