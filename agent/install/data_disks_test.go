package install

import (
	"bytes"
	"errors"
	"os/exec"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// checkBlankData makes sure that the inventory finds one empty partition on the disk, and no install.
func checkBlankData(t *testing.T, d *cachedDisk, label, kind string) {
	t.Helper()
	want := wire.Contents{Table: "gpt", Partitions: []wire.Partition{
		{Number: 1, StartBytes: wire.DataStart, SizeBytes: wire.DataRoom(d.SizeBytes), Type: kind, Label: label},
	}}
	if got := d.found().Contents; !sameContents(got, want) {
		t.Fatalf("%s holds %+v, want %+v", d.Name, got, want)
	}
}

// partitionsInSeed runs the install, and returns the GUIDs of the grant from which the seed is made.
func (s *server) partitionsInSeed(g wire.Grant, src Source) (ids []string) {
	s.t.Helper()
	in := newInstaller(s.options(g, src))
	err := in.run(s.t.Context())
	if in.fetch != nil {
		in.fetch.stop()
	}
	must(s.t, err)
	for i, set := range in.Grant.Plan.Storage.Data {
		for j, part := range set.Parts {
			ids = append(ids, part.GUID)
			if g.Plan.Storage.Data[i].Parts[j].GUID != "" {
				s.t.Error("the caller's grant was changed")
			}
		}
	}
	return ids
}

func TestNewDataDisksGetOneBlankPartition(t *testing.T) {
	t.Parallel()
	blkid, sgdisk := tool(t, "blkid"), tool(t, "sgdisk")
	src := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512)
	s := newServer(t, 512, 26*mib, 12*mib, 13*mib+512, 12*mib, 12*mib)
	data := s.disks[1:]
	data[3].LogicalSector = 4096
	for _, d := range data {
		d.soil(0xda)
	}
	g := withData(s.plain(src), wire.DataSet{Name: "srv", RAID: wire.RAID1, Volumes: []wire.DataVolume{{Name: "a"}}}, data[:2]...)
	g = withData(g, wire.DataSet{Name: "vg", Volumes: []wire.DataVolume{{Name: "a"}}}, data[2])
	g = withData(g, wire.DataSet{Name: "one", Volumes: []wire.DataVolume{{}}}, data[3])
	ids := s.partitionsInSeed(g, src)

	for i, want := range [][2]string{{"lpmos-srv", "Linux RAID"}, {"lpmos-srv", "Linux RAID"}, {"lpmos-vg", "Linux LVM"}, {"lpmos-one", "Linux"}} {
		d := data[i]
		checkBlankData(t, d, want[0], want[1])
		p := d.partition(1)
		if p.Unique.String() != ids[i] || slices.Index(ids, ids[i]) != i {
			t.Errorf("%s has the partition %s, and the seed is made with %v", d.Name, p.Unique, ids)
		}
		if !allZero(d.bytes(p.Start, mib)) || !allZero(d.bytes(p.End()-mib, mib)) {
			t.Errorf("%s has old data at an end of its partition", d.Name)
		}
		says(t, sh(t, sgdisk, "-v", asDevice(t, d, 0, d.Size())), "No problems found")
		const nothingFound = 2
		out, err := exec.Command(blkid, "-p", asDevice(t, d, p.Start, p.Size)).Output()
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != nothingFound {
			t.Errorf("blkid says of %s: %s, %v", d.Name, out, err)
		}
	}
}

func TestKeptDataDisksAreOnlyRead(t *testing.T) {
	t.Parallel()
	src := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512)
	s := newServer(t, 512, 26*mib, 26*mib, 12*mib, 12*mib)
	data, set := s.disks[2:], wire.DataSet{Name: "srv", RAID: wire.RAID1}
	made := s.partitionsInSeed(withData(s.mirror(src), set, data...), src)

	set.Kept = true
	data[0].plant(wire.DataStart, []byte("precious"))
	for _, d := range data {
		d.spoil = func(off int64, p []byte) []byte {
			t.Errorf("%s is written at %d", d.Name, off)
			return p
		}
	}
	if kept := s.partitionsInSeed(withData(s.mirror(src), set, data...), src); !slices.Equal(kept, made) {
		t.Errorf("the partitions %v are found as %v", made, kept)
	}

	g := withData(s.mirror(src), set, data...)
	s.refuses(withData(g, wire.DataSet{Name: "new"}, data[1]), src, wire.CodePlanMismatch, "both keeps and erases disk SN3")
	s.refuses(withData(s.mirror(src), wire.DataSet{Name: "other", Kept: true}, data[0]), src, wire.CodePlanMismatch, "lpmos-other no longer exists")
	g = withData(s.mirror(src), set, data...)
	data[1].plant(0, make([]byte, 512))
	s.refuses(g, src, wire.CodePlanMismatch, "serial SN3")
	s.disks = s.disks[:3]
	s.refuses(g, src, wire.CodePlanMismatch, `"SN3"`)
}

func TestADataPartitionMustFitItsDisk(t *testing.T) {
	t.Parallel()
	src, s := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512), newServer(t, 512, 26*mib, 12*mib)
	g := withData(s.plain(src), wire.DataSet{Name: "srv"}, s.disks[1])
	g.Plan.Storage.Data[0].Parts[0].SizeBytes += mib
	s.refuses(g, src, wire.CodeDiskTooSmall, "serial SN1")
}

func TestOtherDisksAreEmptiedBesideAMirrorWithData(t *testing.T) {
	t.Parallel()
	image := readyImage(t, "One", 512, wire.MirrorRoom)
	src, s := newSource(t, image, 512), newServer(t, 512, 26*mib, 26*mib, 12*mib, 9*mib)
	other := s.disks[3]
	other.soil(0xda)
	emptied := other.planned()
	emptied.Emptied, emptied.Command = true, wire.CommandOverwrite
	g := s.mirror(src)
	g.Plan.AlsoErase = append(g.Plan.AlsoErase, emptied)
	must(t, s.install(withData(g, wire.DataSet{Name: "srv"}, s.disks[2]), src))
	checkMirror(t, s, image, g.TaskID)
	checkBlankData(t, s.disks[2], "lpmos-srv", "Linux")
	if bytes.Contains(other.bytes(0, other.Size()), []byte{0xda}) {
		t.Error("the emptied disk has data left")
	}
}
