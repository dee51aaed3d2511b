package sim

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/wire"
)

// server has a BMC's USB card, a placeholder, and disks that no host has room for.
func server() Model {
	disks := []wire.Disk{
		{Name: "nvme0n1", Serial: "PHLJ0001", WWN: "eui.01000000000000005cd2e4aabbcc0001", SizeBytes: 3840755982336, LogicalSector: 4096,
			Contents: wire.Contents{Table: "gpt", OS: "Debian 12"},
			Erasing:  &wire.EraseOffer{Device: "P4510 PHLJ0001", Commands: []wire.EraseCommand{wire.CommandFormat, wire.CommandSanitizeBlock}}},
		{Name: "sda", Serial: "ZVT00002", WWN: "naa.5000c500aabb0002", SizeBytes: 64023257088, LogicalSector: 512, Contents: wire.Contents{Signatures: []string{"zfs"}}},
		{Name: "sdb", Serial: "ZVT00003", WWN: "naa.5000c500aabb0003", SizeBytes: 22000969973760, LogicalSector: 512},
	}
	return Model{
		Inventory: wire.Inventory{
			System: wire.System{Product: "SYS-1029", Serial: "S291170X", BoardSerial: "0123456789"}, Disks: disks,
			NICs: []wire.NIC{{Name: "usb0", MAC: "be:3a:f2:b6:05:9f", Driver: "cdc_ether", Link: true},
				{Name: "eno1", MAC: "3c:ec:ef:00:00:01"}, {Name: "eno2", MAC: "3c:ec:ef:00:00:02", Link: true}},
			Hidden: []wire.HiddenStorage{{Kind: wire.HiddenHPA, Disk: disks[2].ID()}},
		},
		Readings: wire.Readings{Disks: []wire.DiskHealth{{Disk: disks[2].ID(), Grade: wire.GradeBad}}, Ports: []wire.Port{{MAC: "3c:ec:ef:00:00:02", Link: true}}},
	}
}

func copyOf(t *testing.T, model Model, n int) *hardware {
	mac := net.HardwareAddr{0x52, 0x54, 0x01, 0x77, 0, byte(n)}
	h := newHardware(n, mac, model.shape(), []Disk{defaultDisk})
	h.become(model, n, mac)
	h.files = recordedFiles(t.TempDir(), n, h.inv.Disks)
	return &h
}

func TestCopiesOfARecordedMachineShareOnlyWhatRealOnesDo(t *testing.T) {
	t.Parallel()
	model, seen := server(), map[string]int{}
	for n := range 3 {
		h := copyOf(t, model, n)
		inv := h.collect()
		ids := append(quirks.MACs(&inv), inv.System.UUID, inv.System.Serial, inv.System.BoardSerial, inv.NICs[0].MAC)
		for _, d := range inv.Disks {
			ids = append(ids, d.Serial, d.WWN)
		}
		slices.Sort(ids)
		for _, id := range slices.Compact(ids) {
			seen[id]++
		}
		boot, last := inv.NICs[2], inv.Disks[2]
		if !boot.Boot || boot.MAC != h.recorded.Ports[0].MAC || !strings.HasPrefix(boot.MAC, "52:54:01:77:") {
			t.Errorf("machine %d has the cards %+v and the ports %+v", n, inv.NICs, h.recorded.Ports)
		}
		if h.recorded.Disks[0].Disk != last.ID() || inv.Hidden[0].Disk != last.ID() || !last.Contents.Blank() || inv.Disks[0].Contents.OS != "Debian 12" {
			t.Errorf("machine %d has the disks %+v, the readings %+v, and hides %+v", n, inv.Disks, h.recorded.Disks, inv.Hidden)
		}
	}
	for id, machines := range seen {
		if shared := id == "0123456789" || id == "be:3a:f2:b6:05:9f"; shared != (machines > 1) {
			t.Errorf("%d machines have %s", machines, id)
		}
	}
}

func TestRecordedDisksAreErasedAndStaySparse(t *testing.T) {
	t.Parallel()
	for disk, commands := range [][]wire.EraseCommand{{wire.CommandFormat, wire.CommandSanitizeBlock}, {wire.CommandOverwrite, wire.CommandSignatures}} {
		for _, command := range commands {
			h := copyOf(t, server(), 1)
			d := h.collect().Disks[disk]
			plan := wire.Plan{Erasure: &wire.Erasure{Method: command.Method()},
				Erase: wire.PlanDisk{DiskID: d.ID(), LogicalSector: d.LogicalSector, Contents: d.Contents, Emptied: true, Command: command}}
			grant := wire.Grant{TaskID: "t-1", Generation: 1, Plan: plan, PlanHash: plan.Hash()}
			if err := h.install(t.Context(), grant, func() error { return nil }, nil, "", func(wire.Progress) {}); err != nil {
				t.Fatalf("%s: %v", command, err)
			}
			var stat syscall.Stat_t
			if err := syscall.Stat(h.files[disk].path, &stat); err != nil || stat.Blocks*512 > 64<<20 {
				t.Errorf("after %s, the file takes %d bytes (%v)", command, stat.Blocks*512, err)
			}
			if after := h.collect().Disks; !after[disk].Contents.Blank() || after[1-disk].Contents.Blank() {
				t.Errorf("after %s of disk %d, the disks are %+v", command, disk, after)
			}
		}
	}
}

func TestAFileThatMakesNoMachineIsRefused(t *testing.T) {
	t.Parallel()
	model := server()
	whole, err := recording.FromConclusions("test", model.Inventory, model.Readings)
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		string(whole): "",
		"\ufeff" + strings.ReplaceAll(string(whole), "\n", "\r\n"): "",
		string(whole[:len(whole)/2]):                               "truncated",
		`{"lpmos_recording": 1}`:                                   "no NIC",
		`{"sections": {}}`:                                         "not a hardware recording",
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := ReadModel(path)
		if want == "" && (err != nil || len(got.Inventory.Disks) != 3) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%.30q: %v, want %q", file, err, want)
		}
	}
}
