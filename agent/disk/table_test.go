package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

const mib = 1 << 20

// run runs a system tool, or skips the test where it is missing.
func run(t testing.TB, name string, args ...string) string {
	t.Helper()
	testkit.Need(t, name)
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// file makes a sparse file of size bytes.
func file(t testing.TB, size int64) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(name, size); err != nil {
		t.Fatal(err)
	}
	return name
}

func read(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func write(t testing.TB, name string, off int64, b []byte) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(b, off)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

func tableOf(t testing.TB, disk []byte, sector int) *Table {
	t.Helper()
	tab, err := ReadTable(bytes.NewReader(disk), int64(len(disk)), sector)
	if err != nil {
		t.Fatal(err)
	}
	return tab
}

// mbrDisk makes a disk with a boot record.
func mbrDisk(size int, entries ...mbrEntry) []byte {
	disk := make([]byte, size)
	copy(disk, "boot code")
	disk[510], disk[511] = 0x55, 0xaa
	for i, e := range entries {
		setMBRPartition(disk, i, e)
	}
	return disk
}

// gptDisk makes a disk with a GPT of N entries, some of them used.
func gptDisk(size, sector, entries int, used ...gptEntry) []byte {
	sectors := uint64(size / sector)
	disk := mbrDisk(size, mbrEntry{kind: mbrProtective, first: 1, count: uint32(sectors - 1)})
	g := &gpt{sector: sector, header: make([]byte, sector), entries: make([]byte, entries*128), size: 128}
	copy(g.header, gptMagic+"\x00\x00\x01\x00\x5c\x00\x00\x00")
	le := binary.LittleEndian
	le.PutUint64(g.header[gptMyLBA:], 1)
	le.PutUint64(g.header[gptEntryLBA:], 2)
	le.PutUint64(g.header[gptFirstUsable:], 2+g.entrySectors())
	le.PutUint32(g.header[gptEntryCount:], uint32(entries))
	le.PutUint32(g.header[gptEntrySize:], 128)
	copy(g.header[gptDiskGUID:], "the image's GUID")
	for i, e := range used {
		g.setEntry(i, e)
	}
	g.fit(sectors)
	copy(disk[sector:], g.header)
	copy(disk[2*sector:], g.entries)
	off, b := g.backup(sectors)
	copy(disk[off:], b)
	return disk
}

var linuxData = linuxTypes[0]

func describe(t *Table) string {
	s := t.Kind
	for _, p := range t.Partitions {
		s += fmt.Sprintf(" %d:%s:%d+%d", p.Number, p.Type, p.Start/int64(t.Sector), p.Size/int64(t.Sector))
	}
	return s
}

func TestWhichTableCounts(t *testing.T) {
	t.Parallel()
	const size = 4 * mib
	root := gptEntry{kind: linuxData, unique: GUID{1}, first: 2048, last: 4095, name: "root"}
	whole := gptDisk(size, 512, 128, root)
	living := mbrEntry{status: 0x80, kind: 0x83, first: 2048, count: 1000}
	change := func(disk []byte, f func(b []byte)) []byte {
		disk = bytes.Clone(disk)
		f(disk)
		return disk
	}
	entries := func(list ...mbrEntry) func([]byte) {
		return func(b []byte) {
			clear(b[mbrTable:mbrMagic])
			for i, e := range list {
				setMBRPartition(b, i, e)
			}
		}
	}
	for _, c := range []struct {
		name   string
		disk   []byte
		want   string
		err    string // a part of it
		noHead bool
		backup bool
	}{
		{name: "nothing", disk: make([]byte, size)},
		{name: "a GPT", disk: whole, want: "gpt 1:Linux:2048+2048"},
		{name: "an MBR over a GPT", disk: change(whole, entries(living)), want: "mbr 1:Linux:2048+1000"},
		{name: "an MBR over a GPT of which the backup is left", disk: change(whole, func(b []byte) {
			clear(b[512 : 34*512])
			entries(living)(b)
		}), want: "mbr 1:Linux:2048+1000"},
		{name: "no boot record, but boot code", disk: change(whole, func(b []byte) { b[510] = 0 })},
		{name: "no first sector", disk: change(whole, func(b []byte) { clear(b[:512]) }), want: "gpt 1:Linux:2048+2048", noHead: true},
		{name: "a wrong header checksum", disk: change(whole, func(b []byte) { b[512+56]++ }), want: "gpt 1:Linux:2048+2048", backup: true},
		{name: "wrong entries", disk: change(whole, func(b []byte) { b[1024+40]++ }), want: "gpt 1:Linux:2048+2048", backup: true},
		{name: "both copies damaged", disk: change(whole, func(b []byte) { b[512+56]++; b[size-512+56]++ }),
			want: "mbr 1:GPT protective:1+8191", err: "GPT header checksum mismatch in sector 1"},
		{name: "a protective record alone", disk: change(whole, func(b []byte) { clear(b[512:]) }),
			want: "mbr 1:GPT protective:1+8191", err: "no GPT header"},
		{name: "a hybrid record", disk: change(whole, entries(mbrEntry{kind: 0x0c, first: 2048, count: 8}, mbrEntry{kind: mbrProtective, first: 1, count: 2047})),
			want: "gpt 1:Linux:2048+2048"},
		{name: "a FAT boot sector", disk: change(make([]byte, size), func(b []byte) {
			copy(b, "\xeb\x3c\x90mkfs.fat")
			copy(b[446:], "This is not a bootable disk")
			b[510], b[511] = 0x55, 0xaa
		})},
		{name: "a hybrid ISO", disk: mbrDisk(size, mbrEntry{status: 0x80, count: 8192}, mbrEntry{kind: mbrESP, first: 1024, count: 100}),
			want: "mbr 1:0x00:0+8192 2:EFI system:1024+100"},
		{name: "sectors of 4096 bytes", disk: gptDisk(size, 4096, 128, gptEntry{kind: TypeESP, first: 256, last: 511}), want: "gpt 1:EFI system:256+256"},
		{name: "four entries", disk: gptDisk(size, 512, 4, root, root, root, root), want: "gpt" + strings.Repeat(" %d:Linux:2048+2048", 4)},
	} {
		if strings.Contains(c.want, "%d") {
			c.want = fmt.Sprintf(c.want, 1, 2, 3, 4)
		}
		tab, err := ReadTable(bytes.NewReader(c.disk), int64(len(c.disk)), 0)
		if got := describe(tab); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if (c.err == "") != (err == nil) || err != nil && (!errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), c.err)) {
			t.Errorf("%s: error %v, want %q", c.name, err, c.err)
		}
		if (tab.NoHead && tab.Kind != "") != c.noHead || (tab.Primary != nil && tab.Kind != "") != c.backup {
			t.Errorf("%s: %+v", c.name, tab)
		}
	}
}

// An unreadable disk's table is unknown, not damaged.
func TestAFailingDiskIsNotADamagedTable(t *testing.T) {
	t.Parallel()
	disk := gptDisk(4*mib, 512, 128, gptEntry{kind: linuxData, first: 2048, last: 4095})
	ext := mbrDisk(4*mib, mbrEntry{kind: 5, first: 2048, count: 1000})
	for _, c := range []struct {
		disk  []byte
		bad   []int64 // sectors
		table string
	}{
		{disk, []int64{0}, ""},
		{disk, []int64{1}, "gpt"}, // by its backup
		{disk, []int64{1, 8191}, "mbr"},
		{disk, []int64{2, 8191}, "mbr"},
		{ext, []int64{2048}, "mbr"},
	} {
		tab, err := ReadTable(failing{bytes.NewReader(c.disk), c.bad}, 4*mib, 512)
		if tab.Kind != c.table || (c.table == "gpt") != (err == nil) || errors.Is(err, ErrDamaged) && !errors.Is(err, errMedium) {
			t.Errorf("%v: %+v, %v", c.bad, tab, err)
		}
	}
}

var errMedium = errors.New("medium error")

// failing has sectors that cannot be read.
type failing struct {
	r   *bytes.Reader
	bad []int64
}

func (f failing) ReadAt(b []byte, off int64) (int, error) {
	for _, s := range f.bad {
		if off < s*512+512 && off+int64(len(b)) > s*512 {
			return 0, errMedium
		}
	}
	return f.r.ReadAt(b, off)
}

func TestTablesMadeByOthers(t *testing.T) {
	t.Parallel()
	name := file(t, 64*mib)
	run(t, "sgdisk", "-o", "-n1:2048:+1M", "-t1:ef02", "-c1:grub", "-n2:0:+8M", "-t2:ef00", "-c2:Grüße", "-n5:0:+20M", "-t5:8300", name)
	tab := tableOf(t, read(t, name), 512)
	if got, want := describe(tab), "gpt 1:BIOS boot:2048+2048 2:EFI system:4096+16384 5:Linux:20480+40960"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if p := tab.Partitions[1]; p.Label != "Grüße" || !p.ESP() || tab.Free != 125 || tab.End != 64*mib {
		t.Errorf("%+v", tab)
	}
	if info := run(t, "sgdisk", "-i2", name); !strings.Contains(strings.ToLower(info), "unique guid: "+tab.Partitions[1].Unique.String()) {
		t.Errorf("sgdisk says\n%s\nwe %s", info, tab.Partitions[1].Unique)
	}
}

func TestLogicalPartitionsAsSfdiskSeesThem(t *testing.T) {
	t.Parallel()
	name := file(t, 64*mib)
	cmd := exec.Command("/usr/sbin/sfdisk", "-q", name)
	testkit.Need(t, cmd.Path)
	cmd.Stdin = strings.NewReader("label: dos\n1: start=2048, size=2048, type=83, bootable\n2: start=8192, size=65536, type=5\n3: start=90112, size=2048, type=82\n" +
		"5: start=10240, size=2048, type=83\n6: start=14336, size=4096, type=8e\n7: start=20480, size=4096, type=83\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	tab := tableOf(t, read(t, name), 512)
	want := "mbr 1:Linux:2048+2048 2:extended:8192+65536 5:Linux:10240+2048 6:Linux LVM:14336+4096 7:Linux:20480+4096 3:Linux swap:90112+2048"
	if got := describe(tab); got != want || tab.Free != 1 || !tab.Partitions[0].Active {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestALoopOfLogicalPartitionsEnds(t *testing.T) {
	t.Parallel()
	disk := mbrDisk(mib, mbrEntry{kind: 5, first: 8, count: 100})
	copy(disk[8*512:], mbrDisk(512, mbrEntry{kind: 0x83, first: 1, count: 1}, mbrEntry{kind: 5, first: 0, count: 1}))
	if tab := tableOf(t, disk, 512); len(tab.Partitions) != 2 {
		t.Fatal(describe(tab))
	}
}

// links is a disk of boot records that lead from sector to sector and have no partition.
type links struct{ reads int }

func (l *links) ReadAt(p []byte, off int64) (int, error) {
	l.reads++
	next := uint32(off / 512) // the links count from the extended partition, in sector 1
	return copy(p, mbrDisk(512, mbrEntry{kind: 5, first: max(next, 1), count: 1})), nil
}

func TestAChainOfLinksWithoutPartitionsEnds(t *testing.T) {
	t.Parallel()
	l := &links{}
	if _, err := ReadTable(l, 64*mib, 512); err != nil || l.reads > 1000 {
		t.Errorf("%d reads, %v", l.reads, err)
	}
}

func TestGUIDs(t *testing.T) {
	t.Parallel()
	const text = "c12a7328-f81f-11d2-ba4b-00a0c93ec93b"
	g, err := ParseGUID(strings.ToUpper(text))
	if err != nil || g != TypeESP || g.String() != text || g[0] != 0x28 {
		t.Errorf("%v, %v", g, err)
	}
	for _, bad := range []string{"", "c12a7328", strings.Replace(text, "c", "x", 1), strings.ReplaceAll(text, "-", "0"), "c12a732-8f81f-11d2-ba4b-00a0c93ec93b"} {
		if _, err := ParseGUID(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
	if a := MakeGUID("a"); a != MakeGUID("a") || a == MakeGUID("b") || a.String()[14] != '4' {
		t.Errorf("made %v", a)
	}
}

func FuzzReadTable(f *testing.F) {
	f.Add(gptDisk(64<<10, 512, 4, gptEntry{kind: linuxData, first: 8, last: 9})[:4096], uint32(64<<10), true)
	f.Add(mbrDisk(4096, mbrEntry{kind: 5, first: 1, count: 3}), uint32(1), false)
	f.Fuzz(func(t *testing.T, data []byte, extra uint32, sums bool) {
		disk := append(bytes.Clone(data), make([]byte, extra%(300<<10))...)
		if sums {
			renewChecksums(disk)
		}
		tab, err := ReadTable(bytes.NewReader(disk), int64(len(disk)), 0)
		if tab == nil || err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatalf("%v, %v", tab, err)
		}
		if len(tab.Partitions) > maxEntries/128 {
			t.Fatalf("%d partitions", len(tab.Partitions))
		}
		for _, p := range tab.Partitions {
			if p.Start < 0 || p.Size < 0 || p.End() < p.Start {
				t.Fatalf("%+v", p)
			}
		}
	})
}

// renewChecksums lets the fuzzer get past those of a GPT for sectors of 512 bytes.
func renewChecksums(disk []byte) {
	if len(disk) < 1024 {
		return
	}
	le, h := binary.LittleEndian, disk[512:1024]
	first, count, size := le.Uint64(h[gptEntryLBA:]), le.Uint32(h[gptEntryCount:]), le.Uint32(h[gptEntrySize:])
	n := le.Uint32(h[gptHeaderSize:])
	if n < gptMinHeader || n > 512 || first > uint64(len(disk)/512) || count > 1024 || size > 4096 || int(first)*512+int(count*size) > len(disk) {
		return
	}
	g := gpt{sector: 512, header: bytes.Clone(h), entries: disk[first*512:][:count*size], size: int(size)}
	alternate, last := le.Uint64(h[gptAlternate:]), le.Uint64(h[gptLastUsable:])
	g.fit(1 << 20)
	copy(h, g.header)
	le.PutUint64(h[gptAlternate:], alternate)
	le.PutUint64(h[gptLastUsable:], last)
	le.PutUint32(h[gptHeaderCRC:], headerCRC(h))
}
