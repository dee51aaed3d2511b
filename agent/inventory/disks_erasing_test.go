package inventory

import (
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// scsiDisk is sda in sysfs, behind a controller with this driver.
func scsiDisk(driver, way, address string, device map[string]string) map[string]string {
	dir := "devices/pci0/0000:01:00.0/" + way + "/" + address
	files := map[string]string{
		"sys/devices/pci0/0000:01:00.0/driver": "-> ../../../bus/pci/drivers/" + driver,
		"sys/block/sda":                        "-> ../" + dir + "/block/sda",
		"sys/" + dir + "/block/sda/size":       "2048",
		"sys/" + dir + "/block/sda/device":     "-> ../../../" + address,
		"sys/" + dir + "/model":                "DISK",
		"dev/sda":                              string(make([]byte, 1<<20)),
	}
	for name, value := range device {
		files["sys/"+dir+"/"+name] = value
	}
	return files
}

func drivesOf(fake *erasetest.Disk) *Drives {
	return &Drives{Patience: time.Minute, Open: func(string) (Port, error) { return fake, nil }}
}

var everySanitize = []wire.EraseCommand{wire.CommandSanitizeOverwrite, wire.CommandSanitizeBlock, wire.CommandSanitizeCrypto}

func TestWhatDisksOfferForErasing(t *testing.T) {
	t.Parallel()
	type attributes = map[string]string
	for name, c := range map[string]struct {
		files map[string]string
		want  *wire.EraseOffer
	}{
		"SATA":             {scsiDisk("ahci", "ata1/host0", "0:0:0:0", attributes{"vendor": "ATA"}), &wire.EraseOffer{Commands: everySanitize, Frozen: true}},
		"passed through":   {scsiDisk("megaraid_sas", "host0", "0:0:8:0", nil), &wire.EraseOffer{Commands: everySanitize}},
		"MegaRAID volume":  {scsiDisk("megaraid_sas", "host0", "0:2:0:0", nil), &wire.EraseOffer{RAID: "megaraid_sas"}},
		"Smart Array":      {scsiDisk("smartpqi", "host0", "0:1:0:0", attributes{"raid_level": "RAID-1"}), &wire.EraseOffer{RAID: "smartpqi"}},
		"Smart Array, HBA": {scsiDisk("smartpqi", "host0", "0:0:1:0", attributes{"raid_level": "N/A"}), &wire.EraseOffer{Commands: everySanitize}},
		"SAN":              {scsiDisk("lpfc", "host0/rport-0:0-1", "0:0:0:1", nil), &wire.EraseOffer{Remote: true}},
		"virtual medium":   {scsiDisk("xhci_hcd", "usb1/host0", "0:0:0:0", attributes{"model": "Virtual Floppy"}), &wire.EraseOffer{Remote: true}},
		"USB":              {scsiDisk("xhci_hcd", "usb1/host0", "0:0:0:0", nil), nil},
	} {
		fake := erasetest.New(1 << 20)
		fake.Frozen = true
		disks := Collect(Options{Root: tree(t, c.files), Drives: drivesOf(fake)}).Disks
		if len(disks) != 1 || !reflect.DeepEqual(disks[0].Erasing, c.want) || len(fake.Issued()) > 0 {
			t.Errorf("%s: %+v", name, disks[0].Erasing)
		}
	}
}

func TestADiskIsReportedInTheMiddleOfASanitize(t *testing.T) {
	t.Parallel()
	for _, sectors := range []string{"2048", "0"} {
		fake := erasetest.New(1 << 20)
		fake.State, fake.Stuck = erasetest.Running, true
		files := scsiDisk("mpt3sas", "host0", "0:0:0:0", map[string]string{"block/sda/size": sectors})
		disks := Collect(Options{Root: tree(t, files), Drives: drivesOf(fake)}).Disks
		if len(disks) != 1 || disks[0].SizeBytes != 1<<20 || disks[0].Contents.Blank() {
			t.Errorf("with %s sectors: %+v", sectors, disks)
		}
	}
}

func TestDetachedNamespacesAreNamedOnce(t *testing.T) {
	t.Parallel()
	// Two controllers of one device, each with a namespace of its own.
	fakes := map[string]*erasetest.Disk{"nvme0": erasetest.New(512, 512, 1024), "nvme1": erasetest.New(512, 512, 1024)}
	fakes["nvme0"].Namespaces[1].Detached, fakes["nvme1"].Namespaces[0].Detached = true, true
	files := map[string]string{}
	for name := range fakes {
		fakes[name].Namespaces[2].Detached = true
		files["sys/class/nvme/"+name+"/state"] = "live"
	}
	drives := &Drives{Patience: time.Minute, Open: func(path string) (Port, error) { return fakes[filepath.Base(path)], nil }}
	got := Collect(Options{Root: tree(t, files), Drives: drives}).Detached
	if want := []wire.DetachedNamespace{{Device: "Fake NVMe FAKE1", Serial: "FAKE1", Number: 3, SizeBytes: 1024}}; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
}

func TestADiskThatHangsHoldsUpNoReport(t *testing.T) {
	t.Parallel()
	answer := make(chan struct{})
	var questions atomic.Int32
	drives := &Drives{Patience: time.Millisecond, Open: func(string) (Port, error) {
		questions.Add(1)
		<-answer
		return erasetest.New(1 << 20), nil
	}}
	opt := Options{Root: tree(t, scsiDisk("mpt3sas", "host0", "0:0:0:0", nil)), Drives: drives}
	for range 3 {
		if disks := Collect(opt).Disks; len(disks) != 1 || disks[0].Erasing != nil {
			t.Fatalf("%+v", disks)
		}
	}
	if questions.Load() > 1 {
		t.Errorf("it was asked %d times", questions.Load())
	}
	close(answer)
	testkit.Until(t, "its late answer is reported", func() bool { return Collect(opt).Disks[0].Erasing != nil })
}

func TestNamespacesWithoutIDsAreToldApartByTheirNumbers(t *testing.T) {
	t.Parallel()
	files := map[string]string{}
	for name, d := range map[string]struct{ serial, number, sectors string }{
		"nvme0n1": {"A", "1", "8"}, "nvme0n2": {"A", "2", "8"}, "nvme0n3": {"A", "3", "16"},
		"nvme1n1": {"B", "1", "8"}, "nvme2n1": {"B", "1", "8"}, // two devices with one serial
	} {
		dir := "sys/block/" + name + "/"
		files[dir+"device/serial"], files[dir+"nsid"], files[dir+"size"] = d.serial, d.number, d.sectors
	}
	var got []string
	for _, d := range Collect(Options{Root: tree(t, files)}).Disks {
		got = append(got, d.WWN)
	}
	if want := []string{"nvme.A-1", "nvme.A-2", "", "", ""}; !reflect.DeepEqual(got, want) {
		t.Errorf("%q", got)
	}
}

func TestAFixedDiskWithoutASizeIsNamed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		attributes map[string]string
		want       []string
	}{
		"sound":       {nil, nil},
		"no size":     {map[string]string{"block/sda/size": "0"}, []string{"DISK"}},
		"card reader": {map[string]string{"block/sda/size": "0", "block/sda/removable": "1"}, nil},
	} {
		got := Collect(Options{Root: tree(t, scsiDisk("mpt3sas", "host0", "0:0:0:0", c.attributes))}).Unusable
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}
