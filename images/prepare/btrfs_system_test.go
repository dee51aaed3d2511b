//go:build system

package prepare

import (
	"testing"

	"github.com/lpmos/lpmos/images/examine"
)

// Fedora's cloud image has its root, /boot and /var as subvolumes. The host's kernel needs btrfs.
//
//tier:no-qemu
func TestPackagesReachTheSubvolumesOfBtrfs(t *testing.T) {
	dir := runnable(t, smallDebian.with(contents{
		"etc/os-release": "ID=fedora\n", "boot/loader/entries/a.conf": "options root=LABEL=f rootflags=subvol=root\n",
		"etc/fstab":   "LABEL=f / btrfs compress=zstd:1,subvol=root\nLABEL=f /var btrfs subvol=var\nLABEL=f /boot btrfs subvol=boot\n",
		"usr/bin/dnf": fake("cat /etc/kernel/cmdline >/var/installed"), "usr/bin/dracut": fake("echo new >$3"),
	}), "/usr/bin/btrfs")
	image := makeImage(t, part{number: 1, mib: 200, code: "8300", head: "-"})
	tool(t, "unshare", "--mount", "sh", "-ec", `cd "$2"; truncate -s 200M volume; mkfs.btrfs -q -L f volume; mkdir top; mount -o loop,compress=zstd volume top
for name in boot root var; do btrfs subvolume create top/$name; done
cp -a "$1/." top/root; mv top/root/boot/* top/boot; umount top
dd if=volume of="$0" bs=1M seek=1 conv=notrunc`, image, dir, t.TempDir())
	wantOnlyNoMirror(t, image, "the root filesystem is btrfs")
	root := preparedSystem(t, image, Options{ForMetal: true}).Root
	wantIn(t, root.Files, "calls", "install kernel kernel-modules")
	wantExactly(t, root.Top, contents{"var/installed": "root=LABEL=f rootflags=subvol=root\n", "boot/initramfs-6.1.img": "new\n"})
	if root.FS.Bytes < examine.KernelFree {
		t.Errorf("it has grown to only %d bytes", root.FS.Bytes)
	}
}
