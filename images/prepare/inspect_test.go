package prepare

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/examine"
)

func TestWhatCannotBePreparedIsRefusedByName(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]contents{
		"the OS is Arch Linux, and only": {"etc/os-release": "PRETTY_NAME='Arch Linux'\nID=arch\n"},
		"OSTree":                         {"ostree/deploy/fedora-coreos/": "-"},
		"not an amd64 or arm64":          {"bin/sh": "#!/bin/busybox sh, and more"},
		"lacks setfiles":                 {examine.FileContexts("targeted"): "-", "etc/selinux/config": "SELINUX=enforcing\nSELINUXTYPE=targeted\n"},
		"bootloader is not GRUB":         {"boot/grub/grub.cfg": ""},
		"kernel 6.1 has no raid1 driver": {"lib/modules/6.1/modules.dep": "kernel/drivers/md/raid10.ko:\n"},
		"no kernel":                      {"boot/vmlinuz-6.1": ""},
		"not a partition in the image":   {"etc/fstab": "LABEL=data /srv ext4 defaults 0 2\n"},
		`(empty) as "swap"`:              {"etc/fstab": "/dev/vda2 none swap sw 0 0\n"},
		"no Linux installation":          {"etc/os-release": ""},
	} {
		image := makeImage(t, part{number: 2, mib: 1, code: "ef02"}, rootPart(t, 1, smallDebian.with(change)))
		_, err := inspect(openDisk(t, image), Options{Mirror: true})
		wantError(t, err, want)
	}
	for want, p := range map[string]part{
		"Windows":   {head: "\xeb\x52\x90NTFS    "},
		"encrypted": {head: "LUKS\xba\xbe"},
		"on LVM":    {head: strings.Repeat("\x00", 512) + "LABELONE" + strings.Repeat("\x00", 16) + "LVM2 001"},
		"Talos":     {head: "-", label: "META"},
	} {
		p.number, p.mib, p.code = 1, 1, "8300"
		_, err := inspect(openDisk(t, makeImage(t, p)), Options{Data: true})
		wantError(t, err, want)
	}

	name := filepath.Join(t.TempDir(), "disk")
	must(t, os.WriteFile(name, bytes.Repeat([]byte("packed"), mib), 0o644))
	_, err := inspect(openDisk(t, name), Options{})
	wantError(t, err, "extract it")
	testkit.Need(t, "sfdisk")
	tool(t, "sh", "-c", `echo , | sfdisk -q --no-tell-kernel --label dos "$0"`, name)
	_, err = inspect(openDisk(t, name), Options{})
	wantError(t, err, "table is MBR")
}

func TestOnlyMissingPackagesAreInstalled(t *testing.T) {
	t.Parallel()
	raw := makeImage(t, rootPart(t, 1, smallDebian.with(contents{"usr/sbin/mdadm": "-", "usr/bin/dracut": "-"})))
	tool(t, "qemu-img", "convert", "-O", "qcow2", raw, raw+".qcow2")
	sys, err := inspect(openDisk(t, raw+".qcow2"), Options{})
	must(t, err)
	got := missingPackages(sys, Options{Mirror: true, Data: true})
	if !slices.Equal(got, []string{"fdisk", "efibootmgr", "lvm2", "xfsprogs"}) || !lacksSources(sys) {
		t.Errorf("it would install %v, from %s", got, sourcesName(sys, Options{}))
	}
}

func TestSuperblocksAreReadAsBlkidReadsThem(t *testing.T) {
	t.Parallel()
	for _, mkfs := range [][]string{{"mkfs.ext4", "-q"}, {"mkfs.xfs", "-q"}, {"mkfs.vfat", "-F16"}, {"mkfs.vfat", "-F32"}} {
		name := filepath.Join(t.TempDir(), "volume")
		tool(t, "truncate", "-s", "315M", name)
		tool(t, append(mkfs, name)...)
		got, err := examine.ReadFilesystem(io.NewSectionReader(openDisk(t, name), 0, 315*mib))
		must(t, err)
		uuid := strings.TrimSpace(tool(t, "blkid", "-p", "-s", "UUID", "-o", "value", name))
		if got.UUID != uuid || got.Bytes != 315*mib || got.Mountable() && (got.Free < 200*mib || got.Free >= got.Bytes) {
			t.Errorf("%v: got %+v, want 315 MiB with the UUID %s", mkfs, got, uuid)
		}
	}
}

func FuzzReadFilesystem(f *testing.F) {
	f.Add([]byte("XFSB\x00\x00\x10\x00\x00\x00\x00\x00\x00\x00\x00\x01"))
	ext := make([]byte, 2048)
	ext[1024+4], ext[1024+0x38], ext[1024+0x39] = 4, 0x53, 0xef
	f.Add(ext)
	f.Fuzz(func(t *testing.T, head []byte) {
		volume := make([]byte, 8192)
		copy(volume, head)
		fs, err := examine.ReadFilesystem(io.NewSectionReader(bytes.NewReader(volume), 0, 8192))
		if err == nil && (fs.Bytes > 8192 || fs.Free < 0 || fs.Free > fs.Bytes) {
			t.Errorf("got %+v", fs)
		}
	})
}
