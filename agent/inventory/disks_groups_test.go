package inventory

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// physicalVolume returns the start of an LVM physical volume whose group has this text.
func physicalVolume(text string) []byte {
	le := binary.LittleEndian
	sum := func(b []byte) uint32 { return ^crc32.Update(^uint32(0xf597a6cf), crc32.IEEETable, b) }
	b := make([]byte, 4608+len(text))
	label, area := b[512:1024], b[4096:4608]
	copy(label, "LABELONE")
	le.PutUint32(label[20:], 32)
	copy(label[24:], "LVM2 001"+strings.Repeat("1", 32))
	le.PutUint64(label[88:], 4096) // the list of data areas before it is empty
	le.PutUint64(label[96:], 1<<19)
	copy(area[4:], " LVM2 x[5A%r0N*>")
	le.PutUint64(area[32:], 1<<19)
	le.PutUint64(area[40:], 512)
	le.PutUint64(area[48:], uint64(len(text)))
	le.PutUint32(area[56:], sum([]byte(text)))
	le.PutUint32(area, sum(area[4:]))
	copy(b[4608:], text)
	return b
}

// inMirror returns the start of a member of a Linux RAID with these contents, and a superblock of version 1.2.
func inMirror(contents []byte) []byte {
	const dataStart = 1 << 20
	le := binary.LittleEndian
	b := make([]byte, dataStart)
	sb := b[4096:]
	le.PutUint64(sb, 1<<32|0xa92b4efc)
	sb[16] = 7
	le.PutUint32(sb[92:], 2)
	le.PutUint64(sb[128:], dataStart/512)
	le.PutUint64(sb[144:], 8)
	le.PutUint32(sb[220:], 2)
	return append(b, contents...)
}

// inPartition returns the start of a device whose MBR has one partition with these contents.
func inPartition(contents []byte) []byte {
	b := make([]byte, 1<<20)
	b[446+4] = 0x8e
	binary.LittleEndian.PutUint32(b[446+8:], 2048)
	binary.LittleEndian.PutUint32(b[446+12:], 8192)
	copy(b[510:], "\x55\xaa")
	return append(b, contents...)
}

func groupText(name, extra string) string {
	const volumes = `physical_volumes { pv0 { id = "1" } pv1 { id = "2" } }`
	return fmt.Sprintf("%s {\nid = \"Ab-Cd\"\n%s\nlogical_volumes { root { id = \"3\" %s } }\n}\n", name, volumes, extra)
}

func groupsOfDisk(start []byte) []wire.Group {
	const size = 16 << 20
	sectors := make([]byte, size)
	copy(sectors, start)
	r := bytes.NewReader(sectors)
	return Groups(r, wire.Disk{SizeBytes: size, Contents: Contents(r, size, 512)})
}

func TestTheAgentReportsEachDisksVolumeGroups(t *testing.T) {
	t.Parallel()
	pve := physicalVolume(groupText("pve", ""))
	damaged := slices.Clone(pve)
	damaged[len(damaged)-2]++
	direct := wire.Group{Kind: "lvm2", ID: "AbCd", Name: "pve", Volumes: 2}
	mirrored := direct
	mirrored.Array = "07" + strings.Repeat("0", 30)
	for name, c := range map[string]struct {
		start []byte
		want  []wire.Group
	}{
		"the whole disk":          {pve, []wire.Group{direct}},
		"a partition":             {inPartition(pve), []wire.Group{direct}},
		"a mirror":                {inPartition(inMirror(pve)), []wire.Group{mirrored}},
		"a partition of a mirror": {inMirror(inPartition(pve)), []wire.Group{mirrored}},
		"an array in a mirror":    {inMirror(inMirror(pve)), []wire.Group{{Kind: "lvm2", Array: mirrored.Array}}},
		"a mirror without LVM":    {inMirror(nil), nil},
		"damaged metadata":        {damaged, []wire.Group{{Kind: "lvm2"}}},
		"Ceph": {physicalVolume(groupText("ceph-1", `tags = ["ceph.osd_id=1"]`)),
			[]wire.Group{{Kind: "lvm2", ID: "AbCd", Name: "ceph-1", Volumes: 2}}},
	} {
		if got := groupsOfDisk(c.start); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func FuzzGroups(f *testing.F) {
	f.Add(groupText("pve", "# a comment"), []byte("\x8e"))
	f.Fuzz(func(t *testing.T, text string, entry []byte) {
		inner := inPartition(physicalVolume(text))
		copy(inner[446+4:510], entry)
		if got := groupsOfDisk(inMirror(inner)); len(got) > wire.MaxGroups {
			t.Errorf("got %d groups, want at most %d", len(got), wire.MaxGroups)
		}
	})
}
