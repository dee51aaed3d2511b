package inventory

import (
	"encoding/binary"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/wire"
)

// withController puts the controller of scsiDisk on the PCI bus. disk may be nil.
func withController(driver, vendor, device, class string, more, disk map[string]string) map[string]string {
	const dir = "sys/devices/pci0/0000:01:00.0/"
	files := map[string]string{
		"sys/bus/pci/devices/0000:01:00.0": "-> ../../../devices/pci0/0000:01:00.0",
		dir + "driver":                     "-> ../../../bus/pci/drivers/" + driver,
		dir + "vendor":                     "0x" + vendor, dir + "device": "0x" + device, dir + "class": "0x" + class,
	}
	for name, value := range more {
		files[dir+name] = value
	}
	maps.Copy(files, disk)
	return files
}

func hiddenKinds(inv wire.Inventory) (kinds []wire.HiddenKind) {
	for _, h := range inv.Hidden {
		kinds = append(kinds, h.Kind)
	}
	return kinds
}

func TestControllersThatCanHideDisks(t *testing.T) {
	t.Parallel()
	type files = map[string]string
	raid := []wire.HiddenKind{wire.HiddenRAID}
	sata := func(model, rev string) files {
		return scsiDisk("ahci", "ata1/host0", "0:0:0:0", files{"vendor": "ATA", "model": model, "rev": rev})
	}
	for name, c := range map[string]struct {
		files    files
		want     []wire.HiddenKind
		isVolume bool
	}{
		"MegaRAID without volumes": {withController("megaraid_sas", "1000", "005d", "010400", nil, nil), raid, false},
		"Smart Array":              {withController("smartpqi", "9005", "028f", "010700", nil, nil), raid, false},
		"of the class RAID":        {withController("hptiop", "1103", "4320", "010400", nil, nil), raid, false},
		"volume on channel 0": {withController("mpi3mr", "1000", "00a5", "010400", nil,
			scsiDisk("mpi3mr", "host0", "0:0:1:0", files{"model": "MR9660-16i"})), raid, true},
		"SATA boot mirror":     {withController("ahci", "1b4b", "9230", "010601", files{"subsystem_vendor": "0x1028"}, sata("DELLBOSS VD", "")), raid, true},
		"NVMe boot mirror":     {withController("nvme", "1b4b", "2241", "010802", nil, nil), raid, false},
		"a mirror of any name": {withController("ahci", "1b4b", "9230", "010601", nil, sata("boot", "00-0")), nil, true},
		"RAID On":              {withController("ahci", "8086", "2822", "010400", files{"remapped_nvme": "1"}, nil), []wire.HiddenKind{wire.HiddenRemappedNVMe}, false},

		"RAID On without NVMe": {withController("ahci", "8086", "2822", "010400", files{"remapped_nvme": "0"}, sata("ST500LM021", "")), nil, false},
		"a plain Marvell card": {withController("ahci", "1b4b", "9230", "010601", files{"subsystem_vendor": "0x1b4b"}, sata("ST500LM021", "")), nil, false},
		"VMD":                  {withController("vmd", "8086", "201d", "010400", nil, nil), nil, false},
		"HBA":                  {withController("mpt3sas", "1000", "0097", "010700", nil, scsiDisk("mpt3sas", "host0", "0:0:0:0", nil)), nil, false},
	} {
		inv := Collect(Options{Root: tree(t, c.files), Drives: drivesOf(erasetest.New(1 << 20))})
		isVolume := len(inv.Disks) > 0 && inv.Disks[0].Erasing != nil && inv.Disks[0].Erasing.RAID != ""
		if !slices.Equal(hiddenKinds(inv), c.want) || isVolume != c.isVolume {
			t.Errorf("%s: it hides %+v, and has a volume: %v", name, inv.Hidden, isVolume)
		}
		if len(inv.Unusable) != len(c.want) || len(inv.UnusableDisks()) > 0 {
			t.Errorf("%s: older nodes are told of %q", name, inv.Unusable)
		}
	}
}

func TestASATADiskIsAskedForHiddenSectors(t *testing.T) {
	t.Parallel()
	root := tree(t, scsiDisk("ahci", "ata1/host0", "0:0:0:0", map[string]string{"vendor": "ATA"}))
	type place struct {
		kind    wire.HiddenKind
		sectors uint64
	}
	unknown := []place{{wire.HiddenSectorsUnknown, 0}}
	for name, c := range map[string]struct {
		hidden erasetest.Hidden
		faults erasetest.Faults
		want   []place
	}{
		"neither feature": {},
		"HPA":             {hidden: erasetest.Hidden{HPA: 100}, want: []place{{wire.HiddenHPA, 100}}},
		"both":            {hidden: erasetest.Hidden{HPA: 1, DCO: 7}, want: []place{{wire.HiddenHPA, 1}, {wire.HiddenDCO, 7}}},
		"no answer":       {faults: erasetest.Faults{Secretive: true}, want: unknown},
		"half an answer":  {erasetest.Hidden{HPA: 1 << 24}, erasetest.Faults{FixedSense: true}, []place{{wire.HiddenHPA, 1 << 24}}},
	} {
		fake := erasetest.New(1 << 20)
		fake.Hidden, fake.Faults = c.hidden, c.faults
		var got []place
		for _, h := range Collect(Options{Root: root, Drives: drivesOf(fake)}).Hidden {
			got = append(got, place{h.Kind, h.SizeBytes / 512})
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	unopened := &Drives{Patience: time.Minute, Open: func(string) (Port, error) { return nil, os.ErrPermission }}
	if got := hiddenKinds(Collect(Options{Root: root, Drives: unopened})); !slices.Equal(got, []wire.HiddenKind{wire.HiddenSectorsUnknown}) {
		t.Errorf("a disk that could not be asked hides %q", got)
	}
}

func TestWhatAnNVMeDeviceHides(t *testing.T) {
	t.Parallel()
	bare := map[string]string{"sys/class/nvme/nvme0/serial": "FAKE1"}
	overTCP := map[string]string{"sys/class/nvme/nvme0/transport": "tcp"}
	withDisk := map[string]string{"sys/class/nvme/nvme0/serial": "FAKE1", "sys/block/nvme0n1/device/serial": "FAKE1", "sys/block/nvme0n1/size": "8"}
	partly := erasetest.New(4096)
	partly.Hidden.Unallocated = 1 << 30
	unopened := &Drives{Patience: time.Minute, Open: func(string) (Port, error) { return nil, os.ErrPermission }}
	for name, c := range map[string]struct {
		files  map[string]string
		drives *Drives
		want   []wire.HiddenKind
	}{
		"whole":              {withDisk, drivesOf(erasetest.New(4096)), nil},
		"no namespace":       {bare, drivesOf(erasetest.New()), []wire.HiddenKind{wire.HiddenNoNamespace}},
		"none for Linux":     {bare, drivesOf(erasetest.New(4096)), []wire.HiddenKind{wire.HiddenNoNamespace}},
		"unallocated":        {withDisk, drivesOf(partly), []wire.HiddenKind{wire.HiddenUnallocated}},
		"no answer":          {withDisk, unopened, []wire.HiddenKind{wire.HiddenNamespacesUnknown}},
		"not in the machine": {overTCP, unopened, nil},
	} {
		if got := hiddenKinds(Collect(Options{Root: tree(t, c.files), Drives: c.drives})); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestPersistentMemoryIsNamed(t *testing.T) {
	t.Parallel()
	module := func(megabytes, detail uint16, technology byte) map[string]string {
		s := make([]byte, 0x2b)
		s[0], s[1], s[0x28] = smbiosMemory, 0x29, technology
		binary.LittleEndian.PutUint16(s[0x0c:], megabytes)
		binary.LittleEndian.PutUint16(s[0x13:], detail)
		return map[string]string{"sys/firmware/dmi/tables/DMI": string(s)}
	}
	for name, c := range map[string]struct {
		files map[string]string
		want  bool
	}{
		"DRAM":           {module(16384, 0x80, 3), false},
		"NVDIMM-N":       {module(16384, 0x80, 4), true},
		"non-volatile":   {module(16384, 0x1080, 0), true},
		"the flash chip": {module(16, 0x1000, 0), false},
		"NFIT":           {map[string]string{"sys/firmware/acpi/tables/NFIT": "NFIT\xe0\x00\x00\x00"}, true},
		"an empty NFIT":  {map[string]string{"sys/firmware/acpi/tables/NFIT": "NFIT\x28\x00\x00\x00"}, false},
	} {
		if got := hiddenKinds(Collect(Options{Root: tree(t, c.files)})); slices.Contains(got, wire.HiddenPersistentMemory) != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestDisksThatDoNotWorkAsTheyAdvertise(t *testing.T) {
	t.Parallel()
	type attributes = map[string]string
	offerOf := func(files map[string]string, faults erasetest.Faults) wire.EraseOffer {
		fake := erasetest.New(1 << 20)
		fake.Faults = faults
		if offer := Collect(Options{Root: tree(t, files), Drives: drivesOf(fake)}).Disks[0].Erasing; offer != nil {
			return *offer
		}
		return wire.EraseOffer{}
	}
	sata, sas := scsiDisk("ahci", "ata1/host0", "0:0:0:0", attributes{"vendor": "ATA"}), scsiDisk("mpt3sas", "host0", "0:0:0:0", nil)
	nvme := attributes{"sys/block/nvme0n1/nsid": "1", "sys/block/nvme0n1/size": "8"}
	for _, files := range []attributes{sata, sas, nvme} {
		if offer := offerOf(files, erasetest.Faults{TCG: true}); !offer.Locked || !offer.TCG {
			t.Errorf("locked by TCG: %+v", offer)
		}
	}
	if offer := offerOf(sata, erasetest.Faults{Blocked: true}); len(offer.Commands) > 0 {
		t.Errorf("behind a controller that blocks the sanitize: %+v", offer)
	}
	if offer := offerOf(sas, erasetest.Faults{WriteAfter: true}); len(offer.WriteAfter) != 2 {
		t.Errorf("unreadable until written: %+v", offer)
	}
	for model, want := range map[string]bool{"host-managed": true, "host-aware": false} {
		if offer := offerOf(scsiDisk("mpt3sas", "host0", "0:0:0:0", attributes{"block/sda/queue/zoned": model}), erasetest.Faults{}); offer.Zoned != want {
			t.Errorf("%s: %+v", model, offer)
		}
	}
	for model, want := range map[string]bool{"LUN 00 Media 0": true, "Internal SD-CARD": false} {
		if offer := offerOf(scsiDisk("xhci_hcd", "usb1/host0", "0:0:0:0", attributes{"vendor": "HP iLO", "model": model}), erasetest.Faults{}); offer.Remote != want {
			t.Errorf("iLO's %s: %+v", model, offer)
		}
	}
}
