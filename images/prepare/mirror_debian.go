package prepare

import (
	"errors"

	"github.com/lpmos/lpmos/images/examine"
)

func mirrorDebian(c *chroot, sys *examine.System, o Options) error {
	if c.exists("etc/initramfs-tools") {
		err := errors.Join(
			c.add("initramfs.conf", "etc/initramfs-tools/conf.d/zz-lpmos-mirror", 0o644),
			c.add("initramfs-hook.sh", "etc/initramfs-tools/hooks/lpmos-mirror", 0o755))
		if err != nil {
			return err
		}
	}
	if err := renewInitramfs(c, sys, o); err != nil {
		return err
	}
	// LPMOS's own debian-12 image has a fixed menu, and no package that would update the bootloader.
	if sys.Has("grub-mkconfig") {
		o.Log("setting up GRUB")
		err := setUpDebianGRUB(c)
		if err != nil {
			return err
		}
	}
	menu, err := c.files.ReadFile("boot/grub/grub.cfg")
	if err != nil {
		return err
	}
	return checkRoot("/boot/grub/grub.cfg", string(menu))
}

func setUpDebianGRUB(c *chroot) error {
	err := c.run("dpkg-divert", "--local", "--rename", "--divert", "/usr/sbin/grub-install.distrib", "--add", "/usr/sbin/grub-install")
	if err != nil {
		return err
	}
	err = errors.Join(
		c.add("grub-install.sh", "usr/sbin/grub-install", 0o755),
		c.add("grub-defaults.cfg", "etc/default/grub.d/zz-lpmos-mirror.cfg", 0o644),
		c.add("grub-menu.sh", "etc/grub.d/01_lpmos_mirror", 0o755))
	if err != nil {
		return err
	}
	return c.run("grub-mkconfig", "-o", "/boot/grub/grub.cfg")
}
