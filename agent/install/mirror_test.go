package install

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// superblockOf is where the metadata of version 1.0 lies for a partition of whole MiB.
func superblockOf(p disk.Partition) int64 { return p.End() - 8192 }

// checkMirror makes sure that both disks hold the image, and are equal wherever their superblocks say so.
func checkMirror(t *testing.T, s *server, image []byte, task string) {
	t.Helper()
	a, b := s.disks[0], s.disks[1]
	for _, d := range s.disks[:2] {
		for _, part := range []span{{0, 440}, {mib, espAt + espBytes - 2*mib}, {rootAt, rootBytes}} {
			if !bytes.Equal(d.bytes(part.off, part.n), image[part.off:][:part.n]) {
				t.Fatalf("%s differs from the image in %v", d.Name, part)
			}
		}
		if marker := d.found().Contents.Marker; !d.boots() || marker == nil || marker.TaskID != task {
			t.Fatalf("%s does not boot, or its marker is %v", d.Name, marker)
		}
	}
	for _, number := range []int{2, 3} {
		p := a.partition(number)
		sb, le := a.bytes(superblockOf(p), 256), binary.LittleEndian
		inSync := int64(min(le.Uint64(sb[80:]), le.Uint64(sb[208:]))) * 512
		if inSync == 0 || !bytes.Equal(a.bytes(p.Start, inSync), b.bytes(p.Start, inSync)) {
			t.Fatalf("the halves of partition %d differ in their first %d bytes", number, inSync)
		}
	}
	pair := []wire.Disk{a.found(), b.found()}
	if len(pair[0].Arrays) != 2 || !pair[0].ArraysWithin("md", pair, nil) || pair[0].ArraysWithin("md", pair[:1], pair[1:]) {
		t.Fatalf("the inventory finds the arrays %v and %v", pair[0].Arrays, pair[1].Arrays)
	}
	root, twin := pair[0].UUIDs[2], pair[1].UUIDs[2]
	if root.UUID == "" || root.UUID != twin.UUID || root.PartUUID == twin.PartUUID {
		t.Fatalf("the inventory finds the UUIDs %v and %v", pair[0].UUIDs, pair[1].UUIDs)
	}
}

// asDevice copies a part of a disk to a block device, since tools take a file's sectors for 512 bytes and
// mdadm -X takes a file for the bitmap itself.
func asDevice(t *testing.T, d *cachedDisk, off, n int64) string {
	t.Helper()
	dev, _ := loop(t, n, fmt.Sprint(d.Sector()))
	f, err := os.OpenFile(dev, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.Write(d.bytes(off, n))
	must(t, errors.Join(err, f.Sync(), f.Close()))
	return dev
}

// says checks a tool's output, whose runs of spaces count as one.
func says(t *testing.T, out string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), w) {
			t.Errorf("%q is not in:\n%s", w, out)
		}
	}
}

func TestToolsAcceptAMirror(t *testing.T) {
	t.Parallel()
	for _, sector := range []int{512, 4096} {
		t.Run(fmt.Sprint(sector), func(t *testing.T) {
			t.Parallel()
			mdadm, blkid, sgdisk := tool(t, "mdadm"), tool(t, "blkid"), tool(t, "sgdisk")
			image := readyImage(t, "One", sector, wire.MirrorRoom)
			src, s := newSource(t, image, sector), newServer(t, sector, 33*mib+8192, 28*mib)
			s.disks[0].soil(0xaa)
			s.disks[1].soil(0xbb)
			must(t, Run(t.Context(), s.direct(s.mirror(src), src)))
			checkMirror(t, s, image, "task-1")
			for i := range src.members {
				if src.fetches[i] != 1 {
					t.Errorf("chunk %d was fetched %d times", i, src.fetches[i])
				}
			}

			ids := map[disk.GUID]bool{}
			for half, d := range s.disks {
				says(t, sh(t, sgdisk, "-vp", asDevice(t, d, 0, d.Size())), "No problems found", "EF02", "4.0 MiB EF00", "13.0 MiB FD00", "LPMOS-SEED")
				ids[d.table().ID] = true
				for _, p := range d.table().Partitions {
					ids[p.Unique] = true
				}
				for _, a := range []struct {
					name         string
					number       int
					size         string
					state, dirty string
				}{{"esp", 2, "3072", "clean", "0 dirty"}, {"root", 3, "12288", "active", "1 dirty"}} {
					p := d.partition(a.number)
					dev := asDevice(t, d, p.Start, p.Size)
					says(t, sh(t, mdadm, "-E", dev), "Version : 1.0", "Name : any:"+a.name, "Raid Level : raid1", "Raid Devices : 2", "Array Size : "+a.size+" ",
						"State : "+a.state, "Internal Bitmap : -256 sectors", "- correct", fmt.Sprint("Active device ", half), "Array State : AA ")
					says(t, sh(t, mdadm, "-X", dev), "Version : 4", "Events : 1", "State : OK", "Chunksize : 64 MB", "Sync Size : "+a.size+" ", a.dirty)
					says(t, sh(t, blkid, "-p", dev), `TYPE="linux_raid_member"`, `VERSION="1.0"`, `LABEL="any:`+a.name+`"`)
				}
				seed := d.partition(4)
				says(t, sh(t, blkid, "-p", fmt.Sprint("-O", seed.Start), fmt.Sprint("-S", seed.Size), d.file.Name()), `LABEL="cidata"`)
			}
			if len(ids) != 10 {
				t.Errorf("two disks with four partitions each have %d different GUIDs", len(ids))
			}
		})
	}
}

func TestReinstallingAMirror(t *testing.T) {
	t.Parallel()
	image := readyImage(t, "One", 512, wire.MirrorRoom)
	src, s := newSource(t, image, 512), newServer(t, 512, 28*mib, 30*mib)
	first := s.mirror(src)
	must(t, s.install(first, src))
	before := s.disks[1].found()
	if c := before.Contents; c.OS != "One" || c.Partitions[1].Filesystem != "md" || c.Partitions[2].Type != "Linux RAID" || len(c.Local) > 0 {
		t.Errorf("the inventory finds %+v", c)
	}
	writes := s.writes
	if err := s.install(first, src); !errors.Is(err, ErrInstalled) || s.writes != writes {
		t.Errorf("the same grant again: %v, after %d writes", err, s.writes-writes)
	}

	// A chunk counts as there only if both disks have it.
	s.disks[1].plant(rootAt+3*mib, []byte("written to one half"))
	must(t, s.install(s.mirror(src), src))
	checkMirror(t, s, image, "task-2")
	if now := s.disks[1].found(); now.Arrays[0].Array == before.Arrays[0].Array || now.Arrays[1].Array == before.Arrays[1].Array {
		t.Errorf("the arrays %v have become %v", before.Arrays, now.Arrays)
	}
	clear(src.fetches)
	must(t, s.install(s.mirror(src), src))
	checkMirror(t, s, image, "task-3")
	if src.fetches[rootAt/chunkBytes] != 0 {
		t.Error("a chunk that both disks had was fetched")
	}
}

// The disk is the larger of its pair, so the old superblock is not at the disk's end.
func TestAPlainInstallLeavesNoOldSuperblock(t *testing.T) {
	t.Parallel()
	src := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512)
	for _, tableIsGone := range []bool{false, true} {
		s := newServer(t, 512, 36*mib, 28*mib)
		old, d := s.mirror(src), s.disks[0]
		must(t, s.install(old, src))
		if tableIsGone {
			d.plant(0, make([]byte, mib))
			d.plant(d.Size()-mib, make([]byte, mib))
		}
		g := s.plain(src)
		g.Plan.Layout = old.Plan.Layout
		must(t, s.install(g, src))
		if found := d.found(); len(found.Arrays) > 0 || found.Contents.Partitions[2].Filesystem != "ext4" {
			t.Errorf("table gone: %v; the inventory finds %+v", tableIsGone, found)
		}
	}
}

func TestAMirrorIsRefusedBeforeAnyWrite(t *testing.T) {
	t.Parallel()
	ready := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512)
	full := newSource(t, readyImage(t, "One", 512, 0), 512)
	s := newServer(t, 512, 28*mib, 30*mib)
	s.refuses(s.mirror(full), full, wire.CodeImageError, "image partition 2")

	for _, c := range []struct {
		change        func(p *wire.Plan)
		code, mention string
	}{
		{func(p *wire.Plan) { p.AlsoErase = nil }, wire.CodePlanMismatch, "SN1"},
		{func(p *wire.Plan) { p.Storage = nil }, wire.CodePlanMismatch, "SN1"},
		{func(p *wire.Plan) { p.Storage.Mirror.Second = p.Erase.DiskID }, wire.CodePlanMismatch, "SN0"},
		{func(p *wire.Plan) { p.AlsoErase[0].Contents.Table = "gpt" }, wire.CodePlanMismatch, "SN1"},
		{func(p *wire.Plan) { p.Layout.Grow = nil }, wire.CodePlanMismatch, "differ in size"},
		{func(p *wire.Plan) { p.Storage.Mirror.Arrays = nil }, wire.CodePlanMismatch, "mirror"},
		{func(p *wire.Plan) { p.Storage.Mirror.Arrays[0].Partition = 4 }, wire.CodeImageError, "no partition 4"},
		{func(p *wire.Plan) { p.Storage.Mirror.Arrays[0].Name = "root" }, wire.CodePlanMismatch, "twice"},
	} {
		g := s.mirror(ready)
		c.change(&g.Plan)
		s.refuses(g, ready, c.code, c.mention)
	}

	g := s.mirror(full)
	g.Plan.Layout, g.Plan.Storage.Mirror.Arrays = wire.Layout{}, g.Plan.Storage.Mirror.Arrays[1:]
	s.refuses(g, full, wire.CodeImageError, "lpmos image prepare test --mirror")

	lost := ready.again()
	lost.next = func(_ int, req wire.NextRequest) (wire.NextResponse, error) {
		if slices.Contains(req.Need, espAt/chunkBytes) {
			return wire.NextResponse{}, &wire.TaskError{Code: wire.CodeImageError, Message: "the image is gone"}
		}
		return wire.NextResponse{}, nil
	}
	s.refuses(s.mirror(lost), lost, wire.CodeImageError, "is gone")

	s.disks[1].LogicalSector = 4096
	s.refuses(s.mirror(ready), ready, wire.CodeImageError, "serial SN1")
}

func TestAFailingSecondDiskIsNamedAndNothingBoots(t *testing.T) {
	t.Parallel()
	src := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512)
	for what, bad := range map[string]int64{"a chunk": rootAt, "a zero chunk": 12 * mib, "a superblock": espAt + espBytes - 8192, "the first sector": 0} {
		s := newServer(t, 512, 28*mib, 28*mib)
		s.disks[1].spoil = func(off int64, p []byte) []byte {
			if off <= bad && bad < off+int64(len(p)) && (bad > 0 || hasMBR(p)) {
				p[bad-off]++
			}
			return p
		}
		err := s.install(s.mirror(src), src)
		if codeIn(err) != wire.CodeVerifyFailed || !strings.Contains(err.Error(), "serial SN1") || s.disks[0].boots() || s.disks[1].boots() {
			t.Errorf("%s is spoilt: %v; the disks boot: %v, %v", what, err, s.disks[0].boots(), s.disks[1].boots())
		}
	}
}

func TestAMirrorOfAnMBRImage(t *testing.T) {
	t.Parallel()
	src := newSource(t, mbrImage(17*mib, [2]uint32{2048, 4096}, [2]uint32{rootAt / 512, rootBytes / 512}), 512)
	s := newServer(t, 512, 28*mib, 30*mib)
	g := s.mirror(src)
	g.Plan.Layout.Grow.Partition = 2
	g.Plan.Storage.Mirror.Arrays = []wire.SystemArray{{Name: "boot", Partition: 1}, {Name: "root", Partition: 2}}
	must(t, s.install(g, src))
	for _, d := range s.disks {
		for _, p := range d.found().Contents.Partitions[:2] { // the first ends within the first chunk
			if p.Type != "Linux RAID" || p.Filesystem != "md" {
				t.Errorf("%s has %+v", d.Name, p)
			}
		}
	}
	if s.disks[0].table().Signature == s.disks[1].table().Signature {
		t.Error("both disks have the same signature")
	}
}

func TestASystemThatMirrorsItselfGetsABlankSecondDisk(t *testing.T) {
	t.Parallel()
	src, s := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512), newServer(t, 512, 28*mib, 36*mib)
	must(t, s.install(s.mirror(src), src))
	oldRoot := s.disks[1].partition(3)
	g := s.mirror(src)
	g.Plan.Storage.Mirror.BySystem = true
	must(t, s.install(g, src))
	if first := s.disks[0].found(); len(first.Arrays) > 0 || first.Contents.Partitions[2].Type != "Linux" {
		t.Errorf("the first disk is %+v", first)
	}
	if second := s.disks[1]; !second.found().Contents.Blank() || !allZero(second.bytes(superblockOf(oldRoot), 4096)) {
		t.Errorf("the second disk holds %+v, or its old superblock", second.found().Contents)
	}
	if err := s.install(g, src); !errors.Is(err, ErrInstalled) {
		t.Errorf("the same grant again: %v", err)
	}
}

func TestEachHalfHasABootEntryBehindTheNetwork(t *testing.T) {
	t.Parallel()
	src, s := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512), newServer(t, 512, 28*mib, 28*mib)
	s.efiVars = t.TempDir()
	for name, value := range map[string][]byte{
		"Boot0000": loadOption("UiApp", testESP, usualLoader()), "Boot0001": netOption(), "BootOrder": {0, 0, 1, 0}, "BootCurrent": {1, 0},
	} {
		must(t, writeVar(s.efiVars, name, value))
	}
	expect := func(order ...byte) {
		t.Helper()
		got, err := readVar(s.efiVars, "BootOrder")
		must(t, err)
		entries, err := filepath.Glob(filepath.Join(s.efiVars, "Boot0*"))
		must(t, err)
		if !slices.Equal(got, order) || len(entries) != len(order)/2 {
			t.Errorf("the order is %v of %v, want %v", got, entries, order)
		}
	}
	for range 2 {
		must(t, s.install(s.mirror(src), src))
		expect(1, 0, 2, 0, 3, 0, 0, 0)
		for i, d := range s.disks {
			entry, err := readVar(s.efiVars, entryVar(uint16(2+i)))
			if id := d.partition(2).Unique; err != nil || !bytes.Contains(entry, id[:]) {
				t.Errorf("the entry for %s does not name its ESP: %x, %v", d.Name, entry, err)
			}
		}
	}
	must(t, s.install(s.plain(src), src))
	expect(1, 0, 2, 0, 0, 0)

	g := s.mirror(src)
	g.Plan.Storage.Mirror.BySystem, g.Plan.FirstBoot.System = true, wire.ConfigCoreOS
	must(t, s.install(g, src))
	expect(1, 0, 2, 0, 3, 0, 0, 0)
	g = s.mirror(src)
	g.Plan.Storage.Mirror.BySystem, g.Plan.FirstBoot.System = true, wire.ConfigTalos
	must(t, s.install(g, src))
	expect(1, 0, 2, 0, 0, 0)
}
