package prepare

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/examine"
	imagefacts "github.com/lpmos/lpmos/images/internal/inspect"
)

// encryptionDrivers match lists of kernel modules.
var encryptionDrivers = []struct {
	name string
	path *regexp.Regexp
}{
	{"dm-crypt", regexp.MustCompile(`/dm-crypt\.ko`)},
	{"XTS", regexp.MustCompile(`/xts\.ko`)},
	{"AES", regexp.MustCompile(`/crypto/aes[\w-]*\.ko`)},
	{"TPM", regexp.MustCompile(`/tpm_(tis|crb)\.ko`)},
}

// missingDriver names a driver for encryption that is not among the modules, or returns "".
func missingDriver(modules string) string {
	for _, driver := range encryptionDrivers {
		if !driver.path.MatchString(modules) {
			return driver.name
		}
	}
	return ""
}

// checkEncryptable refuses an OS that would not boot from encrypted partitions, or would use a plain one.
func checkEncryptable(sys *examine.System, o Options) error {
	switch {
	case sys.Family == examine.SUSE:
		return fmt.Errorf("the OS is %s, and --encrypt requires a Debian- or Red Hat-based distribution", sys.Name)
	case !sys.HasGRUB():
		return errors.New("the bootloader is not GRUB, which --encrypt requires")
	case !sys.Has("cloud-init") && !slices.Contains(o.Packages, "cloud-init"):
		return errors.New("the image lacks cloud-init, which --encrypt requires to read the first-boot data; " +
			"add it with --package cloud-init")
	}
	for _, p := range sys.Parts {
		switch {
		case p.Mount != "" && p.FS.Kind == "btrfs":
			return fmt.Errorf("partition %d (%s) is btrfs, and --encrypt requires ext4 or xfs", p.Number, p.Mount)
		case p.Mount == "" && p.FS.Kind != "" && !p.ESP(): // systemd may mount it, or swap to it, because of its type
			return fmt.Errorf("partition %d (%s) is not in /etc/fstab and would stay unencrypted; "+
				"use an image without this partition", p.Number, p.FS.Kind)
		}
	}
	if o.ForMetal {
		return nil // it brings the full kernel, which checkInitramfsUnlocks sees
	}
	for _, release := range examine.Names(sys.Root.Files, "lib/modules") {
		dir := "lib/modules/" + release
		modules := examine.Text(sys.Root.Files, dir+"/modules.dep")
		missing := missingDriver(modules + examine.Text(sys.Root.Files, dir+"/modules.builtin"))
		if modules != "" && missing != "" {
			return fmt.Errorf("kernel %.80q has no %s driver, which --encrypt requires; add --for-metal", release, missing)
		}
	}
	return nil
}

// checkInitramfsUnlocks unpacks an initramfs, because the hooks that fill it only warn about what they leave out.
func checkInitramfsUnlocks(c *chroot, sys *examine.System, lay *layout, release string) error {
	file := initramfsFile(sys, release)
	unpack := `unmkinitramfs "$1" .`
	needed := []string{"bin/cryptsetup", "bin/clevis-decrypt-tpm2", "bin/tpm2_unseal", "bin/tpm2_dictionarylockout",
		"libtss2-tcti-device.so", "rules.d/70-lpmos-tpm.rules"}
	if usesDracut(sys) {
		unpack = `lsinitrd --unpack "$1"`
		needed = append(needed, "systemd-cryptsetup-generator", "system/clevis-luks-askpass.path",
			"cryptsetup.target.wants/clevis-luks-askpass.path")
	} else {
		needed = append(needed, "local-top/cryptroot", "local-top/clevis", "local-top/lpmos-encrypt")
	}
	for _, v := range lay.encryptedVolumes() {
		needed = append(needed, v.name+" ", v.uuid.String())
	}
	script := `mkdir /tmp/initramfs; cd /tmp/initramfs; ` + unpack +
		`; find . -print -type f -name crypttab -exec cat {} ';'; rm -r /tmp/initramfs`
	content, err := c.output(nil, "sh", "-ec", script, "sh", file)
	if err != nil {
		return fmt.Errorf("cannot unpack %s: %w", file, err)
	}
	for _, part := range needed {
		if !strings.Contains(content, part) {
			return fmt.Errorf("%s cannot unlock the disk, because it lacks %s; remove the setting in the image that excludes it",
				file, strings.TrimSpace(part))
		}
	}
	builtIn, _ := c.files.ReadFile("lib/modules/" + release + "/modules.builtin")
	missing := missingDriver(content + string(builtIn))
	if missing != "" {
		return fmt.Errorf("%s cannot unlock the disk, because it has no %s driver; add --for-metal", file, missing)
	}
	return nil
}

// checkBootsEncrypted follows the bootloader through the result, as an import does. The original decides only whether
// a bootloader that cannot be followed is the fault of this run.
func checkBootsEncrypted(result io.ReaderAt, src *Disk, lay *layout) error {
	facts, _, err := imagefacts.Facts(result, lay.size, lay.table.Sector)
	if err != nil {
		return err
	}
	if facts.Entry == nil {
		original, _, err := imagefacts.Facts(src, src.Size, lay.table.Sector)
		if err == nil && original.Entry != nil {
			return fmt.Errorf("the encrypted image would not boot: %s; use an image that has a separate /boot partition", facts.NoEntry)
		}
		return err
	}
	if len(facts.Entry.Initrds) == 0 {
		return errors.New("the image boots without an initramfs, which is required to unlock the disk; add it to the GRUB menu")
	}
	return checkRoot("the default boot entry", facts.Entry.Args)
}

// asksForEncryption reports whether an earlier run had --encrypt.
func asksForEncryption(sys *examine.System) bool {
	return slices.ContainsFunc(sys.Parts, func(p *examine.Volume) bool { return p.Label == wire.HeaderLabel })
}
