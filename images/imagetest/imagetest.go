// Package imagetest makes small disk images for tests, without root and without a network. The import takes
// them for real systems, but they do not boot. It needs e2fsprogs and mtools.
package imagetest

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

const mib = 1 << 20

// RootUUID is that of the root file system.
const RootUUID = "3c1e7a52-90b4-4d6f-8a21-5f0e9d7c4b13"

// Ready returns a raw image of 16 MiB for BIOS and UEFI, with cloud-init and all tools for data disks, that is
// ready for a mirror. Its partitions are the BIOS boot partition, the ESP and the root. changes are files of the
// root, by their absolute paths, that are added or replaced; an empty text removes one.
func Ready(t testing.TB, changes map[string]string) []byte {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	files := map[string]string{
		"/etc/os-release":      "PRETTY_NAME=\"Example 1\"\n",
		"/etc/fstab":           "UUID=" + RootUUID + " / ext4 defaults 0 1\nUUID=1A2B-3C4D /boot/efi vfat defaults 0 2\n",
		"/etc/cloud/cloud.cfg": "users: [default]\nsystem_info: {default_user: {name: example}}\n",
		"/boot/grub/grub.cfg":  "linux /vmlinuz root=UUID=" + RootUUID + "\n",
		wire.MirrorMark:        "\n",
	}
	for _, program := range []string{"bin/cloud-init", "bin/sh", "sbin/lvm", "sbin/mdadm", "sbin/mkfs.ext4", "sbin/mkfs.xfs"} {
		files["/usr/"+program] = "#!/bin/sh\n"
	}
	maps.Copy(files, changes)
	maps.DeleteFunc(files, func(_, text string) bool { return text == "" })
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, "root", name)
		check(os.MkdirAll(filepath.Dir(path), 0o755))
		check(os.WriteFile(path, []byte(text), 0o644))
	}
	check(os.MkdirAll(filepath.Join(dir, "EFI/BOOT"), 0o755))
	check(os.WriteFile(filepath.Join(dir, "EFI/BOOT/BOOTX64.EFI"), []byte("MZ"), 0o644))

	const size = 16 * mib
	bios := disk.Partition{Kind: disk.TypeBIOSBoot, Unique: disk.MakeGUID("bios"), Label: "bios", Start: mib, Size: mib}
	esp := disk.Partition{Kind: disk.TypeESP, Unique: disk.MakeGUID("esp"), Label: "esp", Start: 4 * mib, Size: 4 * mib}
	root := disk.Partition{Kind: disk.TypeLinux, Unique: disk.MakeGUID("root"), Label: "root", Start: 8 * mib, Size: 7 * mib}
	f, err := os.Create(filepath.Join(dir, "disk"))
	check(err)
	check(f.Truncate(size))
	check(disk.WriteGPT(f, size, 512, disk.MakeGUID("disk"), []byte("GRUB"), []disk.Partition{bios, esp, root}))
	check(f.Close())
	volume := fmt.Sprintf("disk@@%d", esp.Start)
	for _, words := range [][]string{
		{"mformat", "-i", volume, "-T", fmt.Sprint((esp.Size - wire.MirrorRoom) / 512), "-h", "64", "-s", "32", "-N", "1a2b3c4d", "-v", "ESP", "::"},
		{"mcopy", "-s", "-i", volume, "EFI", "::"},
		{"mke2fs", "-q", "-F", "-t", "ext4", "-L", "root", "-U", RootUUID, "-E", fmt.Sprintf("offset=%d,nodiscard", root.Start),
			"-d", "root", "disk", fmt.Sprintf("%dk", (root.Size-wire.MirrorRoom)/1024)},
	} {
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", words[0], err, out)
		}
	}
	raw, err := os.ReadFile(f.Name())
	check(err)
	return raw
}
