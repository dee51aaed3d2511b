package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// loops attaches files as devices; the tools of LVM take nothing else.
func loops(t *testing.T, names ...string) (devices []string) {
	t.Helper()
	testkit.Need(t, "/dev/loop-control")
	testkit.NeedRoot(t)
	for _, name := range names {
		dev := strings.TrimSpace(run(t, "losetup", "-f", "--show", name))
		t.Cleanup(func() { run(t, "losetup", "-d", dev) })
		devices = append(devices, dev)
	}
	return devices
}

func volumeOf(t *testing.T, name string) *Volume {
	t.Helper()
	b := read(t, name)
	return Open(bytes.NewReader(b), 0, int64(len(b)))
}

func TestLVMThatEndsOnOneDisk(t *testing.T) {
	one, two, three, free := file(t, 16*mib), file(t, 16*mib), file(t, 16*mib), file(t, 16*mib)
	dev := loops(t, one, two, three, free)
	lvm := func(command string, args ...string) {
		t.Helper()
		only := `devices{filter=["a|^` + strings.Join(dev, `$|","a|^`) + `$|","r|.*|"] use_devicesfile=0} backup{backup=0 archive=0}`
		run(t, command, append([]string{"--config", only}, args...)...)
	}
	lvm("pvcreate", dev...)
	group := fmt.Sprintf("lpmostest%d", os.Getpid())
	lvm("vgcreate", group+"a", dev[0])
	lvm("vgcreate", group+"b", dev[1], dev[2])
	for range 12 { // a group's metadata advances with each change, and wraps around
		lvm("vgchange", "--addtag", strings.Repeat("x", 100), group+"b")
		lvm("vgchange", "--deltag", strings.Repeat("x", 100), group+"b")
	}
	a, b, c, d := volumeOf(t, one), volumeOf(t, two), volumeOf(t, three), volumeOf(t, free)
	for _, tc := range []struct {
		name    string
		volumes []*Volume
		want    bool
	}{
		{"one volume", []*Volume{a}, true},
		{"one of two", []*Volume{b}, false},
		{"both on this disk", []*Volume{b, c}, true},
		{"one group whole, the other not", []*Volume{a, c}, false},
		{"a volume in no group", []*Volume{d}, true},
		{"none", nil, false},
		{"not LVM", []*Volume{Open(sparse{}, 0, mib)}, false},
	} {
		if got := Alone("lvm2", tc.volumes); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
	}
	inA, inB, inC, inNone := a.lvmMembership(), b.lvmMembership(), c.lvmMembership(), d.lvmMembership()
	if inB.Array != inC.Array || inB.Member == inC.Member || inB.Members != 2 || inA.Array == inB.Array || inA.Members != 1 || inNone.Members != 1 {
		t.Errorf("memberships: %+v, %+v, %+v, %+v", inA, inB, inC, inNone)
	}
	ofA, ofB, ofC, ofNone := a.Group("lvm2"), b.Group("lvm2"), c.Group("lvm2"), d.Group("lvm2")
	if ofB != ofC || ofB != (Group{ofB.ID, group + "b", 2}) || ofA != (Group{ofA.ID, group + "a", 1}) {
		t.Errorf("got groups %+v, %+v and %+v, want one on the first volume and one on the others", ofA, ofB, ofC)
	}
	if ofA.ID == ofB.ID || ofNone != (Group{ID: inNone.Member, Volumes: 1}) {
		t.Errorf("got %+v and %+v, and %+v for a free volume; want three identities", ofA, ofB, ofNone)
	}
	damaged := read(t, one)
	damaged[bytes.Index(damaged, []byte("physical_volumes"))]++
	if Alone("lvm2", []*Volume{Open(bytes.NewReader(damaged), 0, 16*mib)}) {
		t.Error("a damaged description is believed")
	}
}

func TestPhysicalVolumesOfAGroup(t *testing.T) {
	t.Parallel()
	const text = `vg0 { # a comment {
id = "not-this"
status = ["RESIZEABLE", "READ"]
physical_volumes {
pv0 { id = "aa-bb" device = "/dev/sda}" }
pv1 { id = "cc-dd" }
}
logical_volumes { root { id = "nor-this" } }
}`
	if got := fmt.Sprint(physicalVolumes(text)); got != "[aabb ccdd]" {
		t.Error(got)
	}
	for _, shared := range []string{
		`lock_type = "sanlock"`, `status = ["RESIZEABLE", "CLUSTERED"]`, `system_id = "node-2"`, `tags = ["a", "RHAT_storage_domain"]`,
		`osd-block { tags = ["ceph.block_device=/dev/x", "ceph.osd_id=3"] }`,
	} {
		if got := physicalVolumes(strings.Replace(text, "status", shared+"\nstatus", 1)); !slices.Contains(got, "shared") {
			t.Errorf("a group with %s: %v", shared, got)
		}
	}
	if got := physicalVolumes(strings.Replace(text, "status", "lock_type = \"none\"\ntags = [\"web\"]\nstatus", 1)); len(got) != 2 {
		t.Errorf("a group of this machine alone: %v", got)
	}
}

// mdMember builds an array member following linux/raid/md_p.h, since this machine's kernel has no md.
func mdMember(set byte, disks uint32, number uint32, roles ...uint16) *Volume {
	le := binary.LittleEndian
	sb := make([]byte, 1024)
	copy(sb, mdMagic)
	le.PutUint32(sb[4:], 1)
	sb[16] = set
	le.PutUint32(sb[92:], disks)
	le.PutUint64(sb[144:], 8)
	le.PutUint32(sb[160:], number)
	le.PutUint32(sb[220:], uint32(len(roles)))
	for i, r := range roles {
		le.PutUint16(sb[256+2*i:], r)
	}
	return Open(sparse{4096: string(sb)}, 0, 64*mib)
}

func TestArraysThatEndOnOneDisk(t *testing.T) {
	t.Parallel()
	const spare = 0xffff
	for _, tc := range []struct {
		name    string
		volumes []*Volume
		want    bool
	}{
		{"half a mirror", []*Volume{mdMember(1, 2, 0, 0, 1)}, false},
		{"both halves", []*Volume{mdMember(1, 2, 0, 0, 1), mdMember(1, 2, 1, 0, 1)}, true},
		{"one half twice", []*Volume{mdMember(1, 2, 0, 0, 1), mdMember(1, 2, 0, 0, 1)}, false},
		{"halves of two", []*Volume{mdMember(1, 2, 0, 0, 1), mdMember(2, 2, 1, 0, 1)}, false},
		{"a degraded mirror", []*Volume{mdMember(1, 2, 0, 0, spare)}, false},
		{"an array of one", []*Volume{mdMember(1, 1, 0, 0)}, false},
		{"a spare", []*Volume{mdMember(1, 2, 2, 0, 1, spare)}, false},
		{"a number that is not there", []*Volume{mdMember(1, 2, 900, 0, 1)}, false},
		{"version 0.90", []*Volume{Open(sparse{64*mib - 64<<10: mdMagic}, 0, 64*mib)}, false},
	} {
		if got := Alone("md", tc.volumes); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
	}
}

// xdr encodes names with number, string or list values, as in ZFS labels.
func xdr(pairs ...any) string {
	word := func(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
	text := func(s string) string { return word(len(s)) + s + strings.Repeat("\x00", (4-len(s)%4)%4) }
	out := word(0) + word(1)
	for i := 0; i < len(pairs); i += 2 {
		pair := text(pairs[i].(string))
		switch v := pairs[i+1].(type) {
		case int:
			pair += word(8) + word(1) + word(0) + word(v)
		case string:
			pair += word(9) + word(1) + text(v)
		case []string: // a list that is encoded already
			pair += word(19) + word(1) + v[0]
		}
		out += word(len(pair)+8) + word(0) + pair
	}
	return out + word(0) + word(0)
}

// Per include/sys/nvpair.h and vdev_label.c of OpenZFS; there is no ZFS in this kernel.
func TestPoolsThatEndOnOneDisk(t *testing.T) {
	t.Parallel()
	pool := func(children int, kind string) *Volume {
		tree := xdr("type", kind, "id", 0, "path", "/dev/sda1")
		return Open(sparse{16 << 10: "\x01\x01\x00\x00" + xdr("version", 5000, "name", "tank", "vdev_children", children, "vdev_tree", []string{tree}, "state", 0)}, 0, 64*mib)
	}
	for _, tc := range []struct {
		name    string
		volumes []*Volume
		want    bool
	}{
		{"one disk", []*Volume{pool(1, "disk")}, true},
		{"a mirror", []*Volume{pool(1, "mirror")}, false},
		{"raidz", []*Volume{pool(1, "raidz")}, false},
		{"two disks", []*Volume{pool(2, "disk")}, false},
		{"one of them", []*Volume{pool(1, "disk"), pool(2, "disk")}, false},
		{"a list that lies behind its own end", []*Volume{Open(sparse{16 << 10: "\x01\x01\x00\x00" + strings.TrimSuffix(xdr("vdev_children", 1, "vdev_tree", []string{""}), "\x00\x00\x00\x00\x00\x00\x00\x00") +
			xdr("type", "disk")}, 0, 64*mib)}, false},
		{"a label that cannot be read", []*Volume{Open(sparse{16 << 10: "\x01\x01\x00\x00\x00\x00"}, 0, 64*mib)}, false},
	} {
		if got := Alone("zfs", tc.volumes); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
	}
}

func FuzzAlone(f *testing.F) {
	f.Add(16<<10, []byte("\x01\x01\x00\x00"+xdr("vdev_children", 1, "vdev_tree", []string{xdr("type", "disk")})))
	f.Add(512, []byte("LABELONE\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00LVM2 001"))
	f.Add(4096, []byte(mdMagic+"\x01\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, at int, data []byte) {
		physicalVolumes(string(data))
		if at < 0 || at > mib {
			return
		}
		disk := make([]byte, mib+at+len(data))
		copy(disk[at:], data)
		for _, kind := range []string{"lvm2", "md", "zfs"} {
			Alone(kind, []*Volume{Open(bytes.NewReader(disk), 0, int64(len(disk)))})
			Open(bytes.NewReader(disk), 0, int64(len(disk))).Memberships(kind)
		}
	})
}
