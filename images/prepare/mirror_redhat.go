package prepare

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// mirrorRedHat edits the boot menus in place. grub2-mkconfig would choose between BIOS and UEFI by this
// host. The family's packages never run grub2-install, so that needs no wrapper.
func mirrorRedHat(c *chroot, sys *examine.System, lay *layout, o Options) error {
	if !c.exists("etc/mdadm.conf") {
		err := c.write("etc/mdadm.conf", "MAILADDR root\n", 0o644) // mdmonitor does not start without the file
		if err != nil {
			return err
		}
	}
	if err := renewInitramfs(c, sys, o); err != nil {
		return err
	}

	o.Log("setting up GRUB")
	fix := func(menu string) string { return fixRedHatMenu(menu, sys.Root.FS.UUID) }
	entries, err := fs.Glob(c.files.FS(), "boot/loader/entries/*.conf")
	for _, name := range append(entries, "boot/grub2/grub.cfg", "etc/kernel/cmdline", "etc/default/grub") {
		err = errors.Join(err, c.edit(name, fix))
	}
	// rpm keeps a changed script, but would restore a removed one or its mode.
	err = errors.Join(err, c.edit("etc/grub.d/10_reset_boot_success", func(string) string {
		return "#!/bin/sh\n# Emptied by lpmos image prepare: GRUB must not write to one disk of a mirror.\n"
	}))
	if err != nil {
		return err
	}
	// Release 8 keeps the kernel's arguments in grubenv, which may be a link to the ESP.
	env, _ := c.files.ReadFile("boot/grub2/grubenv")
	err = checkRoot("grubenv", string(env))
	for _, name := range sys.MenusOnESP() {
		files := sys.ESP().Files
		err = errors.Join(err,
			checkRoot("grubenv", examine.Text(files, strings.TrimSuffix(name, "grub.cfg")+"grubenv")),
			writeToESP(c, lay, name, fix(examine.Text(files, name))))
	}
	return err
}

var (
	bootSuccess = regexp.MustCompile(`(?s)(### BEGIN /etc/grub.d/10_reset_boot_success ###\n).*?(### END )`)
	// noArrays matches the arguments that would override dracut.conf.
	noArrays = regexp.MustCompile(`\b(rd\.md=0|rd\.auto=0|rd_NO_MD)\b`)
)

// fixRedHatMenu changes a menu, a boot entry or a command line. It names the root by UUID, lets dracut
// start arrays, and removes the part in which GRUB writes grubenv at every boot.
func fixRedHatMenu(menu, rootUUID string) string {
	menu = rootArgument.ReplaceAllString(menu, "${1}root=UUID="+rootUUID)
	menu = noArrays.ReplaceAllString(menu, "rd.auto=1")
	return bootSuccess.ReplaceAllString(menu, "$1$2")
}

// writeToESP uses the host's mtools, so that its kernel needs no FAT driver.
func writeToESP(c *chroot, lay *layout, name, content string) error {
	const temporary = "esp-file"
	err := os.WriteFile(temporary, []byte(content), 0o600)
	if err != nil {
		return err
	}
	for _, p := range lay.parts {
		if !p.ESP() || p.Mount == "" {
			continue
		}
		err = runOnHost(c.ctx, "mcopy", "-o", "-i", fmt.Sprintf("%s@@%d", imageFile, p.Start), temporary, "::/"+name)
		if err != nil {
			return fmt.Errorf("cannot write %q to the EFI system partition: %w", name, err)
		}
	}
	return nil
}
