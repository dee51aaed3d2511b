//go:build system

package journey

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/images/initramfs"
)

// debiansIgnition is where the package ignition has the program for an initramfs.
const debiansIgnition = "/usr/lib/dracut/modules.d/30ignition/ignition"

func mustRun(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func mustRead(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// folderOf returns a new folder with these files in it.
func folderOf(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), fs.ModePerm); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// withTinyLoaders starts a disk with the first 16 MiB of the tiny image, where GRUB lies in partitions 1
// and 2 and looks for its configuration in partition 3.
func withTinyLoaders(t *testing.T, size string, sgdisk ...string) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "disk.raw")
	mustRun(t, "dd", "if="+tinyImage(t), "of="+image, "bs=1M", "count=16")
	mustRun(t, "dd", "if=/dev/zero", "of="+image, "bs=1", "seek=446", "count=17000", "conv=notrunc")
	mustRun(t, "truncate", "-s", size, image)
	loaders := []string{"-n1:4M:+4M", "-t1:ef02", "-c1:BIOS-BOOT", "-n2:8M:+8M", "-t2:ef00", "-c2:EFI-SYSTEM"}
	mustRun(t, "sgdisk", append(append(loaders, sgdisk...), image)...)
	return image
}

func makeExt4(t *testing.T, image, label string, atMiB, sizeMiB int, files map[string]string) {
	t.Helper()
	mustRun(t, "mke2fs", "-qF", "-t", "ext4", "-b", "4096", "-L", label, "-E", fmt.Sprint("nodiscard,offset=", atMiB<<20), "-d", folderOf(t, files), image, fmt.Sprint(sizeMiB, "M"))
}

// bootFiles are the tiny image's kernel and initramfs, with more files laid over that.
func bootFiles(t *testing.T, overlay *initramfs.Archive) map[string]string {
	t.Helper()
	var cpio bytes.Buffer
	if _, err := overlay.WriteTo(&cpio); err != nil {
		t.Fatal(err)
	}
	work := folderOf(t, map[string]string{"overlay": cpio.String()})
	mustRun(t, "zstd", "-q", work+"/overlay")
	for _, name := range []string{"vmlinuz", "initrd"} {
		mustRun(t, "debugfs", "-R", "dump /boot/"+name+" "+work+"/"+name, fmt.Sprint(tinyImage(t), "?offset=", 16<<20))
	}
	return map[string]string{
		"vmlinuz":            string(mustRead(t, work+"/vmlinuz")),
		"initrd":             string(mustRead(t, work+"/initrd")) + string(mustRead(t, work+"/overlay.zst")),
		"boot/grub/grub.cfg": "linux /vmlinuz console=ttyS0,115200 quiet\ninitrd /initrd\nboot\n",
	}
}

// talosImage has the partitions of Talos, and a script for a system.
func talosImage(t *testing.T) string {
	t.Helper()
	overlay := initramfs.New()
	overlay.File("init", 0o755, mustRead(t, "testdata/talos_init.sh"))
	image := withTinyLoaders(t, "48M", "-n3:16M:+28M", "-c3:BOOT", "-n4:44M:+1M", "-c4:META")
	makeExt4(t, image, "BOOT", 16, 28, bootFiles(t, overlay))
	return image
}

// coreOSImage has the partitions of Fedora CoreOS, and Debian's ignition, useradd and curl in its initramfs.
func coreOSImage(t *testing.T) string {
	t.Helper()
	overlay := initramfs.New()
	overlay.File("init", 0o755, mustRead(t, "testdata/ignition_init.sh"))
	for name, program := range map[string]string{"usr/bin/ignition": debiansIgnition, "usr/sbin/useradd": "/usr/sbin/useradd", "usr/bin/curl": "/usr/bin/curl"} {
		overlay.File(name, 0o755, mustRead(t, program))
		for _, library := range regexp.MustCompile(`/\S+`).FindAllString(mustRun(t, "ldd", program), -1) {
			overlay.File(strings.TrimPrefix(library, "/"), 0o755, mustRead(t, library))
		}
	}
	boot := bootFiles(t, overlay)
	boot["ignition.firstboot"] = ""
	image := withTinyLoaders(t, "72M", "-U", "00000000-0000-4000-a000-000000000001", "-n3:16M:+48M", "-c3:boot", "-n4:64M:+4M", "-c4:root")
	makeExt4(t, image, "boot", 16, 48, boot)
	makeExt4(t, image, "root", 64, 4, map[string]string{
		"etc/passwd": "root:x:0:0::/root:/bin/sh\n", "etc/group": "root:x:0:\n", "etc/shadow": "", "etc/gshadow": "", "etc/login.defs": "",
	})
	return image
}

// Where flatcarImage has the partition OEM, in MiB.
const oemAt, oemSize = 20, 128

// flatcarImage has the partitions of Flatcar, and no system.
func flatcarImage(t *testing.T) string {
	t.Helper()
	image := withTinyLoaders(t, "160M", "-U", "00000000-0000-0000-0000-000000000001", "-n3:16M:+2M", "-c3:USR-A", "-n4:18M:+2M", "-c4:USR-B",
		fmt.Sprintf("-n6:%dM:+%dM", oemAt, oemSize), "-c6:OEM", "-n7:148M:+2M", "-c7:OEM-CONFIG", "-n9:152M:+4M", "-c9:ROOT")
	oem := filepath.Join(t.TempDir(), "oem")
	mustRun(t, "truncate", "-s", fmt.Sprint(oemSize, "M"), oem)
	mustRun(t, "mkfs.btrfs", "-q", "--mixed", "-L", "OEM", "-r", folderOf(t, map[string]string{"grub.cfg": "# the image's own\n"}), oem)
	mustRun(t, "dd", "if="+oem, "of="+image, "bs=1M", fmt.Sprint("seek=", oemAt), "conv=notrunc,sparse")
	makeExt4(t, image, "ROOT", 152, 4, nil)
	return image
}
