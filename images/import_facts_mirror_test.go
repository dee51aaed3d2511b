package images

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/imagetest"
)

func TestWhetherAnImageIsReadyForAMirror(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	type tree = map[string]string
	const root, esp = "LABEL=root / ext4 defaults\n", "LABEL=ESP /boot/efi vfat defaults\n"
	fstab := func(text string) tree { return tree{"/etc/fstab": text} }
	menu := func(text string) tree { return tree{"/boot/grub/grub.cfg": text} }
	const both = "[{2 /boot/efi} {3 /}]"
	s := openStore(t, t.TempDir())
	for name, c := range map[string]struct {
		changes     tree
		mounts, why string
	}{
		"prepared":            {nil, both, ""},
		"by label":            {fstab(root + esp), both, ""},
		"by udev's links":     {fstab(`/dev/disk/by-uuid/1A2B-3C4D /my\040esp/ vfat`), "[{2 /my esp} {3 /}]", ""},
		"what is no disk":     {fstab(esp + "#/dev/sda1 / ext4\n/dev/sr0 /media udf\n/swap none swap\ntmpfs /tmp tmpfs\nLABEL=other /srv xfs"), both, ""},
		"GRUB's own root":     {menu("set root='hd0,gpt3'\n# root=/dev/sda3\nlinux /vmlinuz root=LABEL=root"), both, ""},
		"no mark":             {tree{wire.MirrorMark: ""}, both, "not prepared for mirroring"},
		"no mdadm":            {tree{"/usr/sbin/mdadm": ""}, both, "mdadm is not installed"},
		"PARTUUID":            {fstab(root + "PARTUUID=" + strings.ToUpper(disk.MakeGUID("esp").String()) + " /boot/efi vfat"), both, "fstab refers to a partition on a single disk: PARTUUID="},
		"PARTLABEL":           {fstab(root + `PARTLABEL="esp" /boot/efi vfat`), both, "PARTLABEL=esp"},
		"a device":            {fstab(esp + "/dev/vda3 / ext4"), both, "/dev/vda3"},
		"an ESP left out":     {fstab(root), "[{3 /}]", "does not mount boot partition 2"},
		"no fstab":            {fstab(""), "[{3 /}]", "does not mount boot partition 2"},
		"swap":                {fstab(esp + "PARTLABEL=bios none swap sw"), both, "swap partition 1"},
		"empty names":         {fstab(esp + "LABEL= /srv ext4\nUUID= /opt ext4"), both, ""},
		"root=PARTUUID":       {menu("linux /vmlinuz root=PARTUUID=1234 ro"), both, "bootloader ties the root filesystem to a single disk: root=PARTUUID=1234"},
		"a device in BLS":     {tree{"/boot/loader/entries/a.conf": "options root=/dev/nvme0n1p3"}, both, "root=/dev/nvme0n1p3"},
		"a device in grubenv": {tree{"/boot/grub2/grubenv": "kernelopts=root=/dev/sda3 ro"}, both, "root=/dev/sda3"},
	} {
		testkit.Need(t, "mformat", "mcopy", "mke2fs")
		_, digest := mustImport(t, s, imagetest.Ready(t, c.changes))
		f, _, err := s.Facts(digest)
		check(t, err)
		if fmt.Sprint(f.Mounts) != c.mounts || f.MirrorReady != (c.why == "") || f.MirrorReady != (f.NoMirror == "") || !strings.Contains(f.NoMirror, c.why) {
			t.Errorf("%s: mounts %v, ready %v (%s); want %s (%s)", name, f.Mounts, f.MirrorReady, f.NoMirror, c.mounts, c.why)
		}
		if c.changes == nil && (len(f.Tools) != 4 || !slices.IsSorted(f.Tools) || !f.BIOS || !f.UEFI || f.Root != 3 || f.User != "example") {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

// preparedSystem has the mark, mdadm and this fstab.
func preparedSystem(fstab string) map[string]string {
	return cloudSystem(map[string]string{wire.MirrorMark: "\n", "sbin/mdadm": "x", "etc/fstab": fstab})
}

func withRoom(data []byte, room int) part {
	return part{kind: typeData, data: slices.Concat(data, make([]byte, room))}
}

func TestAMirrorNeedsRoomAndPlainPartitions(t *testing.T) {
	t.Parallel()
	system := ext4(t, preparedSystem("LABEL=var /var ext4"))
	varFS := filesystem(t, 2, nil, "mkfs.ext4", "-q", "-F", "-L", "var")
	roomy := withRoom(system, wire.MirrorRoom)
	const extendedBoot = "bc13c2ff-59e6-4262-a352-b275fd6f7172"
	for name, c := range map[string]struct {
		parts        []part
		root, varsAt int
		why          string
	}{
		"/var last":       {[]part{roomy, withRoom(varFS, wire.MirrorRoom)}, 0, 2, ""},
		"/var first":      {[]part{withRoom(varFS, wire.MirrorRoom), roomy}, 2, 0, ""},
		"a sector short":  {[]part{roomy, withRoom(varFS, wire.MirrorRoom-512)}, 0, 2, "partition 2 (/var) leaves no room"},
		"a /boot by type": {[]part{{kind: extendedBoot}, roomy}, 2, 0, "does not mount boot partition 1"},
		"LVM":             {[]part{withRoom(physicalVolume(system), wire.MirrorRoom)}, 1, 0, "on LVM"},
	} {
		f, _ := factsOfDisk(t, "", c.parts...)
		if f.Root != c.root || f.Var != c.varsAt || f.MirrorReady != (c.why == "") || !strings.Contains(f.NoMirror, c.why) {
			t.Errorf("%s: root %d, /var %d, ready %v (%s)", name, f.Root, f.Var, f.MirrorReady, f.NoMirror)
		}
		if !slices.Equal(f.Tools, []wire.Tool{wire.ToolMdadm}) {
			t.Errorf("%s: tools %v", name, f.Tools)
		}
	}
}

func TestAnMBRHasMountsButNoMirror(t *testing.T) {
	t.Parallel()
	raw := make([]byte, 8<<20)
	le := binary.LittleEndian
	le.PutUint32(raw[440:], 0x0a1b2c3d)
	raw[510], raw[511] = 0x55, 0xaa
	for i := range 2 {
		raw[450+16*i] = 0x83
		le.PutUint32(raw[454+16*i:], uint32(2048+4096*i))
		le.PutUint32(raw[458+16*i:], 4096)
	}
	copy(raw[1<<20:], ext4(t, preparedSystem("PARTUUID=0a1b2c3d-02 /home\x1b"+strings.Repeat("e", 500)+" ext4")))
	s := openStore(t, t.TempDir())
	_, digest := mustImport(t, s, raw)
	f, _, err := s.Facts(digest)
	check(t, err)
	if len(f.Mounts) != 2 || f.MirrorReady || !strings.Contains(f.NoMirror, "not GPT") {
		t.Fatalf("%+v", f)
	}
	if path := f.Mounts[1].Path; !strings.HasPrefix(path, "/home e") || len(path) > disk.MaxString {
		t.Errorf("the path is stored as %q", path)
	}
}
