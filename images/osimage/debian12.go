package osimage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/debian"
)

// debianPackages are what the image holds besides Debian's essential set. The
// generic kernel is taken, since the cloud one lacks drivers for real machines.
var debianPackages = []string{
	"linux-image-amd64", "initramfs-tools", "zstd", "systemd-sysv", "dbus", "udev", "kmod", "e2fsprogs",
	"cloud-init", "netplan.io", "systemd-resolved", "iproute2", "iputils-ping", "openssh-server", "ca-certificates",
	"sudo", "procps", "less", "nano", "login",
	"mdadm", "fdisk", "efibootmgr", // for a mirror, and to replace one of its disks
}

// debianExclude are files a server does without, as dpkg's path-exclude. The
// rule stays in the image, so that a new kernel does not bring them back.
var debianExclude = []string{
	"/usr/share/doc/*", "/usr/share/man/*", "/usr/share/info/*", "/usr/share/locale/*",
	"/lib/modules/*/kernel/sound/*", "/lib/modules/*/kernel/drivers/media/*", "/lib/modules/*/kernel/drivers/net/wireless/*",
	"/lib/modules/*/kernel/drivers/gpu/drm/amd/*", "/lib/modules/*/kernel/drivers/gpu/drm/nouveau/*",
	"/lib/modules/*/kernel/drivers/gpu/drm/radeon/*", "/lib/modules/*/kernel/drivers/gpu/drm/i915/*",
	"/lib/modules/*/kernel/net/wireless/*", "/lib/modules/*/kernel/net/mac80211/*",
	"/lib/modules/*/kernel/drivers/staging/*", "/lib/modules/*/kernel/drivers/iio/*",
	"/lib/modules/*/kernel/drivers/bluetooth/*", "/lib/modules/*/kernel/net/bluetooth/*", "/lib/modules/*/kernel/drivers/isdn/*",
	"/usr/lib/binfmt.d/python3*", // to make byte code executable, every boot would set up binfmt_misc
}

// installedSources are where the installed system gets its packages.
const installedSources = `deb http://deb.debian.org/debian bookworm main
deb http://deb.debian.org/debian bookworm-updates main
deb http://deb.debian.org/debian-security bookworm-security main
`

// buildDebian makes Debian 12 with cloud-init. It has no password at all: logins come from the
// seed.
func buildDebian(ctx context.Context, b *builder) error {
	root := filepath.Join(b.work, "root")
	b.logf("installing Debian packages; this takes a minute or two")
	args := []string{"--variant=minbase", "--format=directory", "--include=" + strings.Join(debianPackages, ",")}
	for _, pattern := range debianExclude {
		args = append(args, "--dpkgopt=path-exclude="+pattern)
	}
	hooks, err := mirrorHooks(b.work)
	if err != nil {
		return err
	}
	args = append(args, hooks...)
	args = append(args, compilePython)
	install, err := debian.Bootstrap(ctx, b.work, debian.Release, root, args...)
	if err != nil {
		return err
	}
	if err := b.run("mmdebstrap", install); err != nil {
		return err
	}
	uuid := b.uuid("root file system")
	if err := finishDebian(root, uuid); err != nil {
		return err
	}
	return b.makeDisk(ctx, diskSpec{size: 1280 * mib, esp: 64 * mib, fat: 32, room: wire.MirrorRoom, root: root, rootUID: uuid, signed: true})
}

// finishDebian makes a fresh Debian tree bootable and removes what each machine
// must have of its own.
func finishDebian(root, uuid string) error {
	// A new kernel moves these links; the boot configuration stays as it is.
	for _, name := range []string{"vmlinuz", "initrd.img"} {
		if _, err := os.Lstat(filepath.Join(root, name)); err != nil {
			return fmt.Errorf("the kernel package did not create /%s: %w", name, err)
		}
	}
	for _, pattern := range []string{
		"etc/ssh/ssh_host_*", "etc/machine-id", "var/lib/dbus/machine-id", "etc/hostname", "var/lib/systemd/random-seed",
		// The build host's package sources and proxy stay out of the image.
		"etc/apt/sources.list", "etc/apt/sources.list.d/*", "etc/apt/apt.conf.d/99mmdebstrap", "var/lib/apt/lists/*",
		"etc/cloud/cloud.cfg.d/90_dpkg.cfg", "var/log/*.log", "var/log/apt/*", "var/cache/apt/*.bin", "vmlinuz.old", "initrd.img.old",
	} {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			return err
		}
		for _, path := range paths {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
	}
	err := writeFiles(root, map[string]string{
		// Empty, not absent: systemd then makes one on first boot.
		"etc/machine-id":       "",
		"etc/fstab":            "UUID=" + uuid + " / ext4 errors=remount-ro 0 1\nLABEL=ESP /boot/efi vfat umask=0077,nofail 0 2\n",
		"etc/apt/sources.list": installedSources,
		wire.MirrorMark:        "This system was built to start from a mirror.\n",
		"boot/grub/grub.cfg": "set timeout=1\n" +
			"menuentry Debian {\n" +
			"\tlinux /vmlinuz root=UUID=" + uuid + " " + kernelArguments + "\n" +
			"\tinitrd /initrd.img\n" +
			"}\n",
	})
	if err != nil {
		return err
	}
	if err := writeFiles(root, firstBootFiles); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(root, "boot/efi"), 0o755); err != nil {
		return err
	}
	// minbase brings no resolver file of systemd's when it is first unpacked in
	// a place that has one of its own.
	resolv := filepath.Join(root, "etc/resolv.conf")
	if err := os.Remove(resolv); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Symlink("../run/systemd/resolve/stub-resolv.conf", resolv)
}
