package images

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// cloudSystem is a system with cloud-init and a kernel for virtual machines, with changes. An empty
// text removes a file.
func cloudSystem(changes map[string]string) map[string]string {
	tree := map[string]string{
		"etc/os-release":                    `PRETTY_NAME="Example 1"`,
		"usr/bin/cloud-init":                "#!/usr/bin/python3",
		"usr/bin/sh":                        "sh",
		"etc/cloud/cloud.cfg":               "users: [default]\nsystem_info:\n  default_user:\n    name: example # comment\n",
		"lib/modules/6.1.0/modules.dep":     "kernel/drivers/net/virtio_net.ko:\n",
		"lib/modules/6.1.0/modules.builtin": "\n",
		"lib/modules/6.2.0/left-over":       "\n",
	}
	maps.Copy(tree, changes)
	maps.DeleteFunc(tree, func(_, text string) bool { return text == "" })
	return tree
}

func ext4(t *testing.T, tree map[string]string) []byte {
	return filesystem(t, 2, tree, "mkfs.ext4", "-q", "-F", "-d", "TREE")
}

// espWith is an EFI system partition with files below \EFI.
func espWith(t *testing.T, tree map[string]string) part {
	t.Helper()
	dir := t.TempDir()
	for name, text := range tree {
		path := filepath.Join(dir, "EFI", name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, []byte(text), 0o644))
	}
	testkit.Need(t, "mkfs.vfat", "mcopy")
	script := exec.Command("sh", "-ec", "mkfs.vfat -C esp 2048; [ ! -d EFI ] || mcopy -s -i esp EFI ::")
	script.Dir = dir
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b, err := os.ReadFile(filepath.Join(dir, "esp"))
	check(t, err)
	return part{kind: typeESP, data: b}
}

// physicalVolume is a volume of LVM whose one logical volume holds data.
func physicalVolume(data []byte) []byte {
	const id = "0123456789abcdef0123456789abcdef"
	text := fmt.Sprintf(`vg { extent_size = 2048 physical_volumes { pv0 { id = %q pe_start = 2048 } } logical_volumes { root {
segment1 { start_extent = 0 extent_count = %d type = "striped" stripe_count = 1 stripes = ["pv0", 0] } } } }`, id, len(data)>>20)
	le := binary.LittleEndian
	sum := func(b []byte) uint32 { return ^crc32.Update(^uint32(0xf597a6cf), crc32.IEEETable, b) }
	b := make([]byte, 1<<20)
	copy(b[512:], "LABELONE\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00LVM2 001"+id)
	copy(b[4096+4:], " LVM2 x[5A%r0N*>")
	copy(b[4096+512:], text)
	for at, v := range map[int]int{512 + 72: 1 << 20, 512 + 104: 4096, 512 + 112: 8192, 4096 + 32: 8192, 4096 + 40: 512, 4096 + 48: len(text)} {
		le.PutUint64(b[at:], uint64(v))
	}
	le.PutUint32(b[4096+56:], sum([]byte(text)))
	le.PutUint32(b[4096:], sum(b[4096+4:4096+512]))
	return append(b, data...)
}

// factsOfDisk imports a disk that has these partitions one behind the other, and this code in its first sector.
func factsOfDisk(t *testing.T, code string, parts ...part) (wire.ImageFacts, string) {
	t.Helper()
	const mib = 2048
	next := uint64(mib)
	for i := range parts {
		parts[i].first = next
		next += max(uint64(len(parts[i].data))/512, mib)
		parts[i].last = next - 1
	}
	raw := partitioned(int(next+mib)*512, 512, 128, next+mib-1, parts...)
	copy(raw, code)
	s := openStore(t, t.TempDir())
	_, digest := mustImport(t, s, raw)
	facts, arch, err := s.Facts(digest)
	check(t, err)
	return facts, arch
}

func TestWhetherCloudInitWillReadTheSeed(t *testing.T) {
	t.Parallel()
	const d = "etc/cloud/cloud.cfg.d/"
	type tree = map[string]string
	for name, c := range map[string]struct {
		changes    tree
		config     wire.Configurer
		note, user string
	}{
		"as published":       {nil, wire.ConfigCloudInit, "", "example"},
		"removed":            {tree{"usr/bin/cloud-init": ""}, wire.ConfigNone, "cloud-init is not installed", ""},
		"disabled":           {tree{"etc/cloud/cloud-init.disabled": "x"}, wire.ConfigNone, "cloud-init.disabled", ""},
		"on the kernel line": {tree{"boot/grub/grub.cfg": "linux /vmlinuz cloud-init=disabled"}, wire.ConfigNone, "kernel command line", ""},
		"in a comment":       {tree{"boot/grub/grub.cfg": " # cloud-init=disabled"}, wire.ConfigCloudInit, "", "example"},
		"ds= for a cloud":    {tree{"boot/loader/entries/a.conf": "options ci.ds=Ec2"}, wire.ConfigNone, "uses only Ec2", ""},
		"ds-identify":        {tree{"etc/cloud/ds-identify.cfg": "datasource: Azure"}, wire.ConfigNone, "uses only Azure", ""},
		"for other clouds":   {tree{d + "90.cfg": "datasource_list:\n - Ec2\n - None\n"}, wire.ConfigNone, "Ec2, None, not NoCloud (datasource_list in /" + d + "90.cfg)", ""},
		"the last list wins": {tree{d + "10.cfg": "datasource_list: [Ec2]", d + "20.cfg": "datasource_list: ['NoCloud']", d + "30.off": "datasource_list: [GCE]"}, wire.ConfigCloudInit, "", "example"},
		"another label":      {tree{d + "90.cfg": "datasource: {NoCloud: {fs_label: system-boot}}"}, wire.ConfigNone, "fs_label", ""},
		"no network":         {tree{d + "90.cfg": "network: {config: disabled}"}, wire.ConfigCloudInit, "ignores the network", "example"},
		"its own host name":  {tree{d + "90.cfg": "preserve_hostname: true"}, wire.ConfigCloudInit, "ignores the hostname", "example"},
		"a renamed user":     {tree{d + "90.cfg": "system_info:\n  default_user:\n    name: rocky"}, wire.ConfigCloudInit, "", "rocky"},
		"a command as user":  {tree{d + "90.cfg": "system_info:\n  default_user:\n    name: a;reboot"}, wire.ConfigCloudInit, "", ""},
		"nested without end": {tree{d + "90.cfg": strings.Repeat("- ", 16_000)}, "", "90.cfg is not plain YAML", ""},
		"broken YAML":        {tree{d + "90.cfg": "a: [b"}, "", "90.cfg is not plain YAML", ""},
	} {
		f, _ := factsOfDisk(t, "", part{kind: typeData, data: ext4(t, cloudSystem(c.changes))})
		if f.Config != c.config || f.User != c.user || !strings.Contains(f.ConfigNote, c.note) || (c.note == "") != (f.ConfigNote == "") {
			t.Errorf("%s: %q (%s), user %q; want %q (%s), user %q", name, f.Config, f.ConfigNote, f.User, c.config, c.note, c.user)
		}
	}
}

func TestSystemsAreKnownByTheirLayouts(t *testing.T) {
	t.Parallel()
	named := func(label string, data []byte) part { return part{kind: typeData, label: label, data: data} }
	uki := func(platform string) part {
		return espWith(t, map[string]string{"Linux/Talos-v1.13.0.efi": "MZ\x00talos.platform=" + platform + " pti=on"})
	}
	meta := named("META", nil)
	grub := ext4(t, map[string]string{"grub/grub.cfg": "linux /A/vmlinuz talos.platform=nocloud"})
	stamp := ext4(t, map[string]string{"ignition.firstboot": ""})
	for name, c := range map[string]struct {
		parts      []part
		config     wire.Configurer
		note, user string
	}{
		"Fedora CoreOS":       {[]part{named("boot", stamp), named("root", nil)}, wire.ConfigCoreOS, "", "core"},
		"Flatcar":             {[]part{named("USR-A", nil), named("OEM", nil), named("ROOT", nil)}, wire.ConfigFlatcar, "", "core"},
		"Talos for nocloud":   {[]part{uki("nocloud"), meta}, wire.ConfigTalos, "", ""},
		"Talos with GRUB":     {[]part{named("BOOT", grub), meta}, wire.ConfigTalos, "", ""},
		"Talos for metal":     {[]part{uki("metal"), meta}, wire.ConfigTalosMetal, "", ""},
		"Talos for a cloud":   {[]part{uki("aws"), meta}, wire.ConfigNone, "aws platform", ""},
		"Talos for who knows": {[]part{espWith(t, nil), meta}, wire.ConfigTalos, "could not be detected", ""},
	} {
		f, _ := factsOfDisk(t, "", c.parts...)
		if f.Config != c.config || f.User != c.user || !strings.Contains(f.ConfigNote, c.note) || (c.note == "") != (f.ConfigNote == "") || f.Root != 0 {
			t.Errorf("%s: %q (%s), user %q, partition %d grows", name, f.Config, f.ConfigNote, f.User, f.Root)
		}
	}
	if f, _ := factsOfDisk(t, "", espWith(t, map[string]string{"Microsoft/Boot/bootmgfw.efi": "MZ"})); f.Config != wire.ConfigWindows || !f.UEFI {
		t.Errorf("Windows: %+v", f)
	}
}

func TestRootsAreReadOrSaidToBeUnchecked(t *testing.T) {
	t.Parallel()
	deployed := map[string]string{}
	for path, text := range cloudSystem(nil) {
		deployed["ostree/deploy/default/deploy/abc.0/"+path] = text
	}
	for name, data := range map[string][]byte{
		"btrfs":  filesystem(t, 16, cloudSystem(nil), "mkfs.btrfs", "-q", "--mixed", "-r", "TREE"),
		"LVM":    physicalVolume(ext4(t, cloudSystem(nil))),
		"OSTree": ext4(t, deployed),
	} {
		f, _ := factsOfDisk(t, "", part{kind: typeData, data: data})
		read := f.OS == "Example 1" && f.Kernel == "6.1.0" && f.User == "example" && slices.Contains(f.Lacks, "nvme")
		if !read || f.Unchecked != "" || f.Root != 1 || f.RootOnLVM != (name == "LVM") {
			t.Errorf("%s: %+v", name, f)
		}
	}
	boot := part{kind: typeData, data: ext4(t, map[string]string{"vmlinuz-6.12.0": ""})}
	for why, data := range map[string][]byte{
		"(xfs) could not be read: the filesystem is damaged":  []byte("XFSB"),
		"(lvm2) could not be read: the filesystem is damaged": bytes.Replace(physicalVolume(make([]byte, 1<<20)), []byte("vg {"), []byte("gv {"), 1),
		"the volume is encrypted":                             []byte("LUKS\xba\xbe"),
		"no Linux root filesystem":                            nil,
	} {
		f, _ := factsOfDisk(t, "", boot, part{kind: typeData, data: data})
		if f.Config != "" || !strings.Contains(f.ConfigNote, why) || !strings.Contains(f.Unchecked, why) || f.Kernel != "6.12.0" {
			t.Errorf("%s: %+v", why, f)
		}
	}
}

func TestArchitectureAndFirmwareFollowTheLoaders(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		code, loaders, arch string
		bios, uefi          bool
	}{
		"both kinds of firmware":    {"GRUB", "BOOT/BOOTX64.EFI", "amd64", true, true},
		"an empty BIOS partition":   {"", "BOOT/BOOTX64.EFI", "amd64", false, true},
		"an empty ESP":              {"GRUB", "", "amd64", true, false},
		"arm64 in the same layout":  {"code", "boot/bootaa64.efi", "arm64", false, true},
		"only the vendor's loader":  {"", "debian/shimaa64.efi", "arm64", false, true},
		"a tool for another":        {"", "BOOT/BOOTAA64.EFI tools/shellx64.efi", "arm64", false, true},
		"loaders for two, and code": {"GRUB", "BOOT/BOOTAA64.EFI BOOT/BOOTX64.EFI", "", true, true},
	} {
		tree := map[string]string{}
		for _, path := range strings.Fields(c.loaders) {
			tree[path] = "MZ"
		}
		f, arch := factsOfDisk(t, c.code, part{kind: typeBIOS}, espWith(t, tree), part{kind: typeData})
		if arch != c.arch || f.BIOS != c.bios || f.UEFI != c.uefi {
			t.Errorf("%s: %q, BIOS %v, UEFI %v", name, arch, f.BIOS, f.UEFI)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
