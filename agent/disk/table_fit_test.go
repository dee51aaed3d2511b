package disk

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

const seedFromEnd = 7 * mib

// onDisk fits an image to a disk of size bytes and returns what the disk begins and ends with.
func onDisk(t testing.TB, image []byte, size int64, w Target) (*Fitted, []byte, error) {
	t.Helper()
	tab, err := ReadTable(bytes.NewReader(image), int64(len(image)), 0)
	if err != nil {
		return nil, nil, err
	}
	w.Size, w.Image, w.Seed = size, int64(len(image)), size-seedFromEnd
	f, err := Fit(image[:min(len(image), 4*mib)], tab, w)
	if err != nil {
		return nil, nil, err
	}
	disk := make([]byte, size)
	copy(disk, image)
	copy(disk, f.Head)
	copy(disk[f.BackupOff:], f.Backup)
	same := bytes.Clone(disk)
	for _, r := range f.Changed {
		if r.Offset < int64(len(image)) {
			copy(same[r.Offset:r.Offset+r.Length], image[r.Offset:])
		}
	}
	if !bytes.Equal(same[:min(len(image), 4*mib)], image[:min(len(image), 4*mib)]) {
		t.Error("more has changed than is said")
	}
	return f, disk, nil
}

func TestFit(t *testing.T) {
	t.Parallel()
	const size, image = 24 * mib, 16 * mib
	esp := gptEntry{kind: TypeESP, unique: GUID{9}, first: 2048, last: 4095, name: "esp"}
	root := gptEntry{kind: linuxData, unique: GUID{8}, first: 4096, last: 20479, name: "root"}
	meta := gptEntry{kind: linuxData, unique: GUID{7}, first: 20480, last: 22527, name: "META"}
	swap := gptEntry{kind: mustGUID("0657fd6d-a4ab-43c4-84e5-0933c84b4f4f"), first: 20480, last: 22527}
	old := gptEntry{kind: typeBasicData, first: 30000, last: 30007, name: SeedName}
	linux := func(first, count uint32) mbrEntry { return mbrEntry{kind: 0x83, first: first, count: count} }
	const seed = "Microsoft basic data:34816+8192"
	broken := gptDisk(image, 512, 128, esp, root)
	broken[512+56]++
	gone := bytes.Clone(broken)
	clear(gone[512 : 34*512])
	for _, c := range []struct {
		name   string
		image  []byte
		target Target
		want   string
		err    string
	}{
		{"the older way to grow", gptDisk(image, 512, 128, esp, root), Target{GrowLast: true}, "gpt 1:EFI system:2048+2048 2:Linux:4096+30720 3:" + seed, ""},
		{"grown as the plan says", gptDisk(image, 512, 128, esp, root), Target{Grow: 2, GrowTo: 15 * mib}, "gpt 1:EFI system:2048+2048 2:Linux:4096+30720 3:" + seed, ""},
		{"META stays", gptDisk(image, 512, 128, esp, root, meta), Target{}, "gpt 1:EFI system:2048+2048 2:Linux:4096+16384 3:Linux:20480+2048 4:" + seed, ""},
		{"swap is last", gptDisk(image, 512, 128, esp, root, swap), Target{GrowLast: true}, "gpt 1:EFI system:2048+2048 2:Linux:4096+16384 3:Linux swap:20480+2048 4:" + seed, ""},
		{"an image of a disk of ours", gptDisk(image, 512, 4, esp, old, root, meta), Target{}, "gpt 1:EFI system:2048+2048 2:" + seed + " 3:Linux:4096+16384 4:Linux:20480+2048", ""},
		{"four entries are taken", gptDisk(image, 512, 4, esp, root, meta, root), Target{}, "", "no free partition entry"},
		{"four entries without the seed", gptDisk(image, 512, 4, esp, root, meta, root), Target{NoSeed: true},
			"gpt 1:EFI system:2048+2048 2:Linux:4096+16384 3:Linux:20480+2048 4:Linux:4096+16384", ""},
		{"grown without the seed", gptDisk(image, 512, 2, esp, root), Target{NoSeed: true, Grow: 2, GrowTo: 15 * mib}, "gpt 1:EFI system:2048+2048 2:Linux:4096+30720", ""},
		{"the primary table is damaged", broken, Target{Grow: 2, GrowTo: 15 * mib}, "gpt 1:EFI system:2048+2048 2:Linux:4096+30720 3:" + seed, ""},
		{"the primary table is gone", gone, Target{Grow: 2, GrowTo: 15 * mib}, "gpt 1:EFI system:2048+2048 2:Linux:4096+30720 3:" + seed, ""},
		{"a partition beyond the image", gptDisk(image, 512, 128, gptEntry{kind: linuxData, first: 4096, last: image / 512}), Target{}, "", "outside the image"},
		{"a partition that ends before it begins", gptDisk(image, 512, 128, gptEntry{kind: linuxData, first: 4096, last: 5}), Target{}, "", "outside the image"},
		{"a partition in the table", gptDisk(image, 512, 128, gptEntry{kind: linuxData, first: 3, last: 5}), Target{}, "", "overlaps the partition table"},
		{"no such partition", gptDisk(image, 512, 128, root), Target{Grow: 2, GrowTo: mib}, "", "no partition 2"},
		{"another behind it", gptDisk(image, 512, 128, esp, root), Target{Grow: 1, GrowTo: 15 * mib}, "", "followed by partition 2"},
		{"smaller than it is", gptDisk(image, 512, 128, root), Target{Grow: 1, GrowTo: mib}, "", "cannot grow"},
		{"over the seed", gptDisk(image, 512, 128, root), Target{Grow: 1, GrowTo: 20 * mib}, "", "cannot grow"},

		{"MBR, the older way", mbrDisk(image, linux(2048, 20480)), Target{GrowLast: true}, "mbr 1:Linux:2048+32768 2:FAT:34816+8192", ""},
		{"MBR, grown as the plan says", mbrDisk(image, linux(8192, 2048), mbrEntry{kind: 7, first: 2048, count: 2048}), Target{Grow: 1, GrowTo: 13 * mib},
			"mbr 1:Linux:8192+26624 2:NTFS/exFAT:2048+2048 3:FAT:34816+8192", ""},
		{"MBR as it is", mbrDisk(image, linux(2048, 20480)), Target{}, "mbr 1:Linux:2048+20480 2:FAT:34816+8192", ""},
		{"MBR, Windows last", mbrDisk(image, linux(2048, 2048), mbrEntry{kind: 7, first: 4096, count: 2048}), Target{GrowLast: true},
			"mbr 1:Linux:2048+2048 2:NTFS/exFAT:4096+2048 3:FAT:34816+8192", ""},
		{"MBR, four primaries", mbrDisk(image, linux(2048, 8), linux(4096, 8), linux(6144, 8), linux(8192, 8)), Target{}, "", "no free partition entry"},
		{"MBR, four primaries without the seed", mbrDisk(image, linux(2048, 8), linux(4096, 8), linux(6144, 8), linux(8192, 8)),
			Target{NoSeed: true, Grow: 4, GrowTo: 13 * mib}, "mbr 1:Linux:2048+8 2:Linux:4096+8 3:Linux:6144+8 4:Linux:8192+26624", ""},
		{"MBR without partitions", mbrDisk(image), Target{}, "", "no partitions"},
		{"MBR beyond the image", mbrDisk(image, linux(2048, image/512)), Target{}, "", "outside the image"},
		{"a CD", mbrDisk(image, mbrEntry{status: 0x80, kind: 0x17, first: 0, count: 2048}), Target{}, "", "an ISO or filesystem image"},
		{"an extended partition does not grow", mbrDisk(image, mbrEntry{kind: 5, first: 2048, count: 8}), Target{Grow: 1, GrowTo: mib}, "", "extended"},
		{"a GPT that is not there", mbrDisk(image, mbrEntry{kind: mbrProtective, first: 1, count: 1000}), Target{}, "", "no GPT header"},
		{"nothing", make([]byte, image), Target{}, "", "not a disk image"},
	} {
		_, disk, err := onDisk(t, c.image, size, c.target)
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: %v, want %q", c.name, err, c.err)
			}
			if full := strings.Contains(c.err, "no free partition entry"); full != errors.Is(err, ErrFull) {
				t.Errorf("%s: %v", c.name, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		tab := tableOf(t, disk, 512)
		if got := describe(tab); got != c.want {
			t.Errorf("%s:\n%s, want\n%s", c.name, got, c.want)
		}
		if tab.Kind != "gpt" {
			continue
		}
		name := file(t, size)
		write(t, name, 0, disk[:mib])
		write(t, name, size-mib, disk[size-mib:])
		// The smallest tables here are filled with overlapping partitions.
		if out := run(t, "sgdisk", "-v", name); !strings.Contains(out, "No problems found") && !strings.Contains(c.name, "four entries") {
			t.Errorf("%s: sgdisk -v:\n%s", c.name, out)
		}
	}
}

// Firmware entries name a partition by GUID, so two disks with the same image must not share one. The
// IDs that kernels use to find their root must stay.
func TestWhichGUIDsAreNew(t *testing.T) {
	t.Parallel()
	esp := gptEntry{kind: TypeESP, unique: GUID{9}, first: 2048, last: 4095}
	root := gptEntry{kind: linuxData, unique: GUID{8}, first: 4096, last: 8191}
	reserved := gptEntry{kind: typeReserved, unique: GUID{7}, first: 8192, last: 8199}
	flatcar := gptDisk(16*mib, 512, 128, esp, root)
	id := firstBootIDs[0]
	for _, at := range []int{512, 16*mib - 512} {
		copy(flatcar[at+gptDiskGUID:], id[:])
		renewChecksums(flatcar)
	}
	for _, c := range []struct {
		name  string
		image []byte
		disk  GUID
		esp   GUID
	}{
		{"Linux", gptDisk(16*mib, 512, 128, esp, root), GUID{1}, GUID{2}},
		{"Windows", gptDisk(16*mib, 512, 128, esp, reserved), GUID([]byte("the image's GUID")), GUID{9}},
		{"Windows without a reserved partition", gptDisk(16*mib, 512, 128, esp, gptEntry{kind: typeBasicData, unique: GUID{7}, first: 8192, last: 8199}), GUID([]byte("the image's GUID")), GUID{9}},
		{"Flatcar", flatcar, id, GUID{2}},
	} {
		f, disk, err := onDisk(t, c.image, 32*mib, Target{DiskID: GUID{1}, SeedID: GUID{3}})
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		was := tableOf(t, c.image, 512)
		if tab := tableOf(t, disk, 512); tab.Partitions[0].Unique != was.Partitions[0].Unique {
			t.Errorf("%s: the ESP has a new GUID though nobody asked for it", c.name)
		}
		f.RenewESP(GUID{2})
		copy(disk, f.Head)
		copy(disk[f.BackupOff:], f.Backup)
		tab := tableOf(t, disk, 512)
		if tab.ID != c.disk || tab.Partitions[0].Unique != c.esp || tab.Partitions[1].Unique != was.Partitions[1].Unique || tab.Partitions[2].Unique != (GUID{3}) {
			t.Errorf("%s: %+v", c.name, tab)
		}
		if want := (ESP{Number: 1, First: 2048, Count: 2048, Unique: c.esp, Format: 2}); f.ESP == nil || *f.ESP != want {
			t.Errorf("%s: %+v", c.name, f.ESP)
		}
	}
}

func TestAnESPOfAnMBR(t *testing.T) {
	t.Parallel()
	image := mbrDisk(16*mib, mbrEntry{kind: 0x83, first: 8192, count: 8}, mbrEntry{kind: mbrESP, first: 2048, count: 2048})
	copy(image[mbrDiskID:], "\x01\x02\x03\x04")
	f, _, err := onDisk(t, image, 32*mib, Target{DiskID: GUID{1}})
	if want := (ESP{Number: 2, First: 2048, Count: 2048, Unique: GUID{1, 2, 3, 4}, Format: 1}); err != nil || f.ESP == nil || *f.ESP != want {
		t.Errorf("%+v, %v", f, err)
	}
}

// A boot record addresses 2 TiB; the seed has to be within.
func TestMBROnALargeDisk(t *testing.T) {
	t.Parallel()
	image := mbrDisk(16*mib, mbrEntry{kind: 0x83, first: 2048, count: 20480})
	w := Target{Size: 4 << 40, Image: 16 * mib, Seed: 2<<40 - seedFromEnd, GrowLast: true}
	f, err := Fit(image[:mib], tableOf(t, image, 512), w)
	if err != nil {
		t.Fatal(err)
	}
	root, seed := mbrPartition(f.Head, 0), mbrPartition(f.Head, 1)
	if seed.end() > 1<<32 || int64(seed.first)*512 != w.Seed || root.end() != uint64(seed.first) {
		t.Errorf("root %+v, seed %+v", root, seed)
	}
	w.Image = 3 << 40
	if _, err := Fit(image[:mib], tableOf(t, image, 512), w); err == nil {
		t.Error("an image beyond what a boot record can address is taken")
	}
}

// pieces is a disk of zeros with some bytes on it, keyed by offset.
type pieces map[int64][]byte

func (d pieces) ReadAt(b []byte, off int64) (int, error) {
	clear(b)
	for at, data := range d {
		if at < off {
			data = data[min(off-at, int64(len(data))):]
			at = off
		}
		if at < off+int64(len(b)) {
			copy(b[at-off:], data)
		}
	}
	return len(b), nil
}

func FuzzFit(f *testing.F) {
	f.Add(gptDisk(mib, 512, 16, gptEntry{kind: TypeESP, first: 64, last: 65}, gptEntry{kind: linuxData, first: 66, last: 70})[:40*512], 2, uint32(55), false)
	f.Add(mbrDisk(1024, mbrEntry{kind: 0x83, first: 63, count: 64}), 0, uint32(0), true)
	f.Fuzz(func(t *testing.T, head []byte, grow int, to uint32, noSeed bool) {
		const size, image = 24 * mib, 16 * mib
		head = append(bytes.Clone(head[:min(len(head), 64<<10)]), make([]byte, 64<<10)...)
		renewChecksums(head)
		tab, err := ReadTable(pieces{0: head}, image, 0)
		if err != nil {
			return
		}
		w := Target{Size: size, Image: image, Seed: size - seedFromEnd, Grow: grow, GrowTo: int64(to) * 512, GrowLast: grow == 0, NoSeed: noSeed}
		fit, err := Fit(head, tab, w)
		if err != nil {
			return
		}
		fit.RenewESP(GUID{1})
		if fit.Backup != nil && (fit.BackupOff+int64(len(fit.Backup)) != size || fit.BackupOff < size-mib) {
			t.Errorf("the backup table lies at %d", fit.BackupOff)
		}
		disk := pieces{0: fit.Head}
		if fit.Backup != nil {
			disk[fit.BackupOff] = fit.Backup
		}
		after, err := ReadTable(disk, size, tab.Sector)
		if err != nil || after.Kind != tab.Kind || after.Primary != nil {
			t.Fatalf("the disk has %+v, %v; the image %s", after, err, describe(tab))
		}
	})
}
