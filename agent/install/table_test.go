package install

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// seedFromEnd is how far before the end of a disk of whole MiB the seed lies.
const seedFromEnd = 7 * mib

// mbrImage makes an image with a boot record; partitions are of Linux's type, by first
// sector and length.
func mbrImage(size int, partitions ...[2]uint32) []byte {
	image := make([]byte, size)
	image[510], image[511] = 0x55, 0xaa
	noise(image[:440], 1)
	noise(image[mib:3*mib], 1)
	for i, p := range partitions {
		e := image[446+16*i:]
		e[4] = 0x83
		binary.LittleEndian.PutUint32(e[8:], p[0])
		binary.LittleEndian.PutUint32(e[12:], p[1])
	}
	return image
}

func TestMBRImageInstalls(t *testing.T) {
	t.Parallel()
	image := mbrImage(17*mib, [2]uint32{2048, 20480})
	src := newSource(t, image, 512)
	g := grantFor(src.man, 32*mib, wire.Contents{})
	d := newMemDisk(32*mib, 512)
	var changed []Range
	if err := installTo(t.Context(), g, src, d, func(o *Options) { o.Changed = func(r []Range) { changed = r } }); err != nil {
		t.Fatal(err)
	}
	sameBut(t, d.view, image, changed)
	if at := 32*mib - seedFromEnd; string(d.view[at+43:at+49]) != SeedLabel {
		t.Error("no seed")
	}
}

// Four primary partitions leave no room for the seed: the plan says so, and the system is
// written without. The install is known to be finished all the same, by its journal.
func TestInstallWithoutRoomForTheSeed(t *testing.T) {
	image := mbrImage(17*mib, [2]uint32{2048, 8}, [2]uint32{4096, 8}, [2]uint32{6144, 8}, [2]uint32{8192, 8})
	src := newSource(t, image, 512)
	g := grantFor(src.man, 32*mib, wire.Contents{})
	if err := installTo(t.Context(), g, src, newMemDisk(32*mib, 512), nil); err == nil || !strings.Contains(fmt.Sprintf("%+v", err), wire.CodeBootSetup) {
		t.Errorf("a plan with the seed: %+v", err)
	}
	g.Plan.Layout = wire.Layout{NoSeed: true, GrowRoot: true, Grow: &wire.Growth{Partition: 4, FromBytes: 4096, ToBytes: 21 * mib}}
	g.PlanHash = g.Plan.Hash()
	d := newMemDisk(32*mib, 512)
	if err := installTo(t.Context(), g, src, d, nil); err != nil {
		t.Fatal(err)
	}
	tab, err := disk.ReadTable(bytes.NewReader(d.view), 32*mib, 512)
	if err != nil || len(tab.Partitions) != 4 || tab.Partitions[3].End() != int64(wire.SeedStart(32*mib, "mbr", 512)) {
		t.Errorf("%+v, %v", tab, err)
	}
	if !allZero(d.view[32*mib-seedFromEnd:][:seedBytes]) {
		t.Error("first-boot data was written where no partition is")
	}
	if err := installTo(t.Context(), g, src, d, nil); err != ErrInstalled {
		t.Errorf("the same grant again: %v", err)
	}
	if m := Finished(bytes.NewReader(d.view), 32*mib, 512); m == nil || *m != marker(g) {
		t.Errorf("the disk is that of %+v", m)
	}
	d.view[0]++ // another boot record
	if m := Finished(bytes.NewReader(d.view), 32*mib, 512); m != nil {
		t.Errorf("after another install the disk is that of %+v", m)
	}
}

// The backup of a damaged table lies at the image's end, which is fetched for it.
func TestInstallByTheBackupTable(t *testing.T) {
	image := gptImage(t, 33*mib)
	image[512+56]++
	src := newSource(t, image, 512)
	const size = 64 * mib
	d := newMemDisk(size, 512)
	var changed []Range
	err := installTo(t.Context(), grantFor(src.man, size, wire.Contents{}), src, d, func(o *Options) { o.Changed = func(r []Range) { changed = r } })
	if err != nil {
		t.Fatal(err)
	}
	sameBut(t, d.view, image, changed)
	tab, err := disk.ReadTable(bytes.NewReader(d.view), size, 512)
	if err != nil || tab.Primary != nil || len(tab.Partitions) != 4 || tab.Partitions[2].End() != size-seedFromEnd {
		t.Errorf("%+v, %v", tab, err)
	}
}

// Firmware finds the disk to start from by the GUID of the EFI system partition, and so do
// the /etc/fstab of some systems.
func TestTheGUIDOfTheESP(t *testing.T) {
	image := gptImage(t, 33*mib)
	was, err := disk.ReadTable(bytes.NewReader(image), 33*mib, 512)
	if err != nil {
		t.Fatal(err)
	}
	named := bytes.Clone(image)
	copy(named[20*mib:], "PARTUUID="+was.Partitions[1].Unique.String()+" /boot/efi vfat defaults 0 0\n")
	loud := bytes.Clone(image)
	copy(loud[20*mib:], "volume "+strings.ToUpper(was.Partitions[1].Unique.String())+"\n")
	erofs := bytes.Clone(image)
	copy(erofs[12*mib+1024:], "\xe2\xe1\xf5\xe0")
	packed := bytes.Clone(image)
	copy(packed[12*mib+65536+64:], "_BHRfS_M") // btrfs: what its files say may not be found
	for _, c := range []struct {
		name  string
		image []byte
		stays bool
	}{{"not named", image, false}, {"named in a file", named, true}, {"named in capitals", loud, true}, {"files that may be compressed", packed, true}, {"EROFS", erofs, true}} {
		src := newSource(t, c.image, 512)
		d := newMemDisk(64*mib, 512)
		if err := installTo(t.Context(), grantFor(src.man, 64*mib, wire.Contents{}), src, d, nil); err != nil {
			t.Fatal(err)
		}
		now, err := disk.ReadTable(bytes.NewReader(d.view), 64*mib, 512)
		if err != nil || now.Primary != nil {
			t.Fatal(now, err)
		}
		if same := now.Partitions[1].Unique == was.Partitions[1].Unique; same != c.stays || now.Partitions[2].Unique != was.Partitions[2].Unique || now.ID == was.ID {
			t.Errorf("%s: %+v, the image has %+v", c.name, now, was)
		}
		backup, err := disk.ReadTable(bytes.NewReader(append(bytes.Clone(d.view[:512]), append(make([]byte, 512), d.view[1024:]...)...)), 64*mib, 512)
		if err != nil || backup.Partitions[1] != now.Partitions[1] {
			t.Errorf("%s: the backup has %+v, %v", c.name, backup, err)
		}
	}
}

// bigSectorImage makes a GPT image for a disk with 4096-byte sectors: other
// programs make one only of a real disk.
func bigSectorImage(size int) []byte {
	const sector = 4096
	image := make([]byte, size)
	last := size/sector - 1
	image[446+4], image[446+8], image[510], image[511] = 0xee, 1, 0x55, 0xaa
	le := binary.LittleEndian
	le.PutUint32(image[446+12:], uint32(last))
	entries := make([]byte, 128*128)
	for i, p := range []struct {
		kind        string
		first, last uint64
	}{{"c12a7328-f81f-11d2-ba4b-00a0c93ec93b", 256, 511}, {"0fc63daf-8483-4772-8e79-3d69d8477de4", 512, 1023}} {
		e := entries[128*i:]
		kind, err := disk.ParseGUID(p.kind)
		if err != nil {
			panic(err)
		}
		copy(e, kind[:])
		e[16] = byte(i + 1)
		le.PutUint64(e[32:], p.first)
		le.PutUint64(e[40:], p.last)
	}
	copy(image[2*sector:], entries)
	copy(image[(last-4)*sector:], entries)
	for _, at := range [][3]int{{1, last, 2}, {last, 1, last - 4}} { // the header's place, the other's, the entries'
		h := image[at[0]*sector:][:92]
		copy(h, "EFI PART\x00\x00\x01\x00\x5c\x00\x00\x00")
		for off, v := range map[int]int{24: at[0], 32: at[1], 40: 6, 48: last - 5, 72: at[2]} {
			le.PutUint64(h[off:], uint64(v))
		}
		le.PutUint32(h[80:], 128)
		le.PutUint32(h[84:], 128)
		le.PutUint32(h[88:], crc32.ChecksumIEEE(entries))
		le.PutUint32(h[16:], crc32.ChecksumIEEE(h))
	}
	noise(image[mib:4*mib], 4)
	return image
}

func TestInstallOn4KnDisk(t *testing.T) {
	t.Parallel()
	image := bigSectorImage(9 * mib)
	src := newSource(t, image, 4096)
	const size = 32 * mib
	dev, _ := loop(t, size, "4096")
	g := grantFor(src.man, size, wire.Contents{})
	var changed []Range
	err := Run(t.Context(), Options{
		Allowed: good,
		Grant:   g, Source: src,
		Disks:   func() ([]Candidate, error) { return []Candidate{approved(g, dev)}, nil },
		Changed: func(r []Range) { changed = r },
	})
	if err != nil {
		t.Fatal(err)
	}
	written, err := os.ReadFile(dev)
	if err != nil {
		t.Fatal(err)
	}
	sameBut(t, written, image, changed)
	if out := sh(t, tool(t, "sgdisk"), "-v", dev); !strings.Contains(out, "No problems found") {
		t.Errorf("sgdisk -v:\n%s", out)
	}
	if out := sh(t, tool(t, "sgdisk"), "-i2", dev); !strings.Contains(out, fmt.Sprintf("Last sector: %d ", (size-seedFromEnd)/4096-1)) {
		t.Errorf("the root partition is\n%s", out)
	}
}

func FuzzJournal(f *testing.F) {
	b, err := journal{Marker: wire.Marker{TaskID: "t"}, State: stateWriting}.encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		j, ok := decodeJournal(b)
		if !ok {
			return
		}
		again, err := j.encode()
		if err != nil {
			return
		}
		if k, ok := decodeJournal(again); !ok || k != j {
			t.Errorf("%+v becomes %+v", j, k)
		}
	})
}
