package sim

import (
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

func TestDisksAreRead(t *testing.T) {
	for text, want := range map[string][]Disk{
		"1":                          {defaultDisk},
		"3":                          {defaultDisk, defaultDisk, defaultDisk},
		"480GB,4TB":                  {{Kind: "ssd", Bytes: 480_103_981_056}, {Kind: "ssd", Bytes: 4_000_787_030_016}},
		"64M":                        {{Kind: "ssd", Bytes: 64 << 20}},
		"NVMe:1GiB, used:hdd,8T:ssd": {{Kind: "nvme", Bytes: 1 << 30}, {Kind: "hdd", Bytes: defaultDisk.Bytes, Used: true}, {Kind: "ssd", Bytes: 8 << 40}},
		"":                           nil, "0": nil, "-1": nil, "27": nil, "ssd,": nil, "tape": nil, "1M": nil, "9T": nil, "0GB": nil, "9TB": nil, "64,64": nil, "16777217T": nil,
	} {
		got, err := ParseDisks(text)
		if !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func FuzzParseDisks(f *testing.F) {
	f.Add("3")
	f.Add("nvme:1G,hdd:64M:used")
	f.Fuzz(func(t *testing.T, text string) {
		disks, _ := ParseDisks(text)
		for _, d := range disks {
			if d.Bytes < minDiskBytes || d.Bytes > maxDiskBytes || len(disks) > maxDisks {
				t.Errorf("%q gives %v", text, disks)
			}
		}
	})
}

func TestTheFirstDiskKeepsItsIdentity(t *testing.T) {
	want := wire.Disk{Name: "sda", Model: "SIMDISK", Firmware: "1.0", Serial: "SIMD00001", WWN: "naa.5000c50100000001",
		Transport: "sata", Path: "pci-0000:00:1f.2-ata-1", SizeBytes: 5_011_808_256, LogicalSector: 512, PhysicalSector: 4096}
	if got := describeDisks(1, []Disk{defaultDisk})[0]; !reflect.DeepEqual(got, want) {
		t.Errorf("the disk is %+v", got)
	}
}

func TestEachDiskReportsWhatItsFileHolds(t *testing.T) {
	dir := t.TempDir()
	disks := []Disk{defaultDisk, {Kind: "nvme", Bytes: minDiskBytes, Used: true}, {Kind: "hdd", Bytes: minDiskBytes}}
	h := newHardware(1, macA, pxeclient.UEFI, disks)
	h.files = diskFiles(dir, 1, disks)
	blank := func() (each []bool) {
		for _, d := range h.collect().Disks[:len(disks)] {
			each = append(each, d.Contents.Blank())
		}
		return each
	}
	if got := blank(); !slices.Equal(got, []bool{true, false, true}) {
		t.Errorf("blank at first: %v", got)
	}
	if got := h.look()[1].Contents.Signatures; !slices.Equal(got, []string{"xfs"}) {
		t.Errorf("the used disk holds %v", got)
	}
	for i, data := range map[int][]byte{1: make([]byte, minDiskBytes), 2: []byte("something")} {
		f, err := h.files[i].open()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(data, 0); err != nil {
			t.Fatal(err)
		}
		_ = f.Close()
	}
	if got := blank(); !slices.Equal(got, []bool{true, true, false}) {
		t.Errorf("blank after one was emptied and another written: %v", got)
	}
	all, err := h.candidates()
	if err != nil || all[0].Path != filepath.Join(dir, "sim1.raw") || all[2].Path != filepath.Join(dir, "sim1-3.raw") || all[2].Name != "sdb" {
		t.Errorf("%+v, %v", all, err)
	}
	if got := FirstUnused(dir, 0, 9999); got != 2 {
		t.Errorf("the next fleet begins with %d", got)
	}
}
