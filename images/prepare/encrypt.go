package prepare

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/images/examine"
)

// The image stays plain, and the agent encrypts it while it writes. So preparing only makes the OS ready to find
// LUKS2 volumes under its filesystems, and to unlock them with the distribution's cryptsetup and clevis.

// These are mapper names. Other volumes are named after their mount points.
const (
	rootName = "lpmos-root"
	seedName = "lpmos-seed" // the first-boot data; lpmos-disks knows this name too
)

// encryptedVolume is a line of crypttab.
type encryptedVolume struct {
	name string
	uuid disk.GUID
}

// encryptedVolumes lists the volumes in the order in which they are unlocked, from the root to the first-boot data.
func (l *layout) encryptedVolumes() []encryptedVolume {
	encrypted := slices.DeleteFunc(slices.Clone(l.parts), func(p *placed) bool { return p.header == nil })
	volumes := []encryptedVolume{{rootName, l.root.header.Unique}}
	for _, p := range encrypted {
		name := "lpmos" + strings.ReplaceAll(p.Mount, "/", "-")
		if name == rootName || name == seedName {
			name += "_directory"
		}
		if p != l.root {
			volumes = append(volumes, encryptedVolume{name, p.header.Unique})
		}
	}
	return append(volumes, encryptedVolume{seedName, disk.SeedVolumeUUID(encrypted[0].header.Unique)})
}

// encryptionPackages returns the packages for unlocking that the OS lacks.
func encryptionPackages(sys *examine.System) (packages []string) {
	files := sys.Root.Files
	need := func(present bool, name string) {
		if !present {
			packages = append(packages, name)
		}
	}
	need(sys.Has("cryptsetup"), "cryptsetup")
	need(sys.Has("tpm2_dictionarylockout"), "tpm2-tools")
	if sys.Family == examine.Debian { // the Red Hat family has this pin in clevis itself
		need(sys.Has("clevis-decrypt-tpm2"), "clevis-tpm2")
	}
	if !usesDracut(sys) {
		need(examine.HasFile(files, "usr/share/initramfs-tools/hooks/cryptroot"), "cryptsetup-initramfs")
		need(examine.HasFile(files, "usr/share/initramfs-tools/hooks/clevis"), "clevis-initramfs")
		return packages
	}
	isClevis := func(module string) bool { return strings.HasSuffix(module, "clevis") }
	need(slices.ContainsFunc(examine.Names(files, "usr/lib/dracut/modules.d"), isClevis), "clevis-dracut")
	if sys.Family == examine.Debian { // a separate package since Debian 13
		need(examine.HasFile(files, "lib/systemd/systemd-cryptsetup"), "systemd-cryptsetup")
	}
	return packages
}

var ownCrypttabLine = regexp.MustCompile(`(?m)^lpmos-.*\n?`)

// rewriteCrypttab replaces the lines of an earlier run. Every volume is unlocked in the initramfs, because cloud-init
// looks for the first-boot data before systemd starts any unit. With tries=0, a mistyped recovery key is asked for
// again. Discards pass through, as cloud images expect.
func rewriteCrypttab(crypttab string, volumes []encryptedVolume) string {
	crypttab = ownCrypttabLine.ReplaceAllString(crypttab, "")
	if crypttab != "" && !strings.HasSuffix(crypttab, "\n") {
		crypttab += "\n"
	}
	for _, v := range volumes {
		crypttab += fmt.Sprintf("%s UUID=%s none luks,discard,tries=0,initramfs\n", v.name, v.uuid)
	}
	return crypttab
}

// setUpUnlocking writes the settings from which this and every later initramfs and GRUB menu are built.
func setUpUnlocking(c *chroot, sys *examine.System, lay *layout) error {
	const tools = "etc/initramfs-tools/"
	err := errors.Join(
		c.extend("etc/crypttab", "", ""),
		c.edit("etc/crypttab", func(old string) string { return rewriteCrypttab(old, lay.encryptedVolumes()) }),
		c.add("encrypt-tpm.rules", "etc/lpmos/tpm.rules", 0o644),
		// Also without dracut, since an upgrade may change over to it.
		c.add("encrypt-dracut.conf", "etc/dracut.conf.d/zz-lpmos-encrypt.conf", 0o644),
		c.add("encrypt-dracut-module.sh", "usr/lib/dracut/modules.d/95lpmos-encrypt/module-setup.sh", 0o755))
	if sys.Family == examine.Debian {
		err = errors.Join(err, c.add("encrypt-grub.cfg", "etc/default/grub.d/zz-lpmos-encrypt.cfg", 0o644))
	}
	if !usesDracut(sys) {
		err = errors.Join(err,
			c.add("initramfs.conf", tools+"conf.d/zz-lpmos-encrypt", 0o644),
			c.add("encrypt-initramfs-hook.sh", tools+"hooks/lpmos-encrypt", 0o755),
			c.add("encrypt-initramfs-wait.sh", tools+"scripts/local-top/lpmos-encrypt", 0o755))
	}
	return err
}

// finishEncryption follows the building of the initramfs and the menu.
func finishEncryption(c *chroot, sys *examine.System, lay *layout, o Options) error {
	o.Log("checking that the initramfs can unlock the disk")
	for _, release := range c.kernels() {
		err := checkInitramfsUnlocks(c, sys, lay, release)
		if err != nil {
			return err
		}
	}
	return fixMenusForEncryption(c, sys, lay, o)
}
