package prepare

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// linkNewBoot keeps the paths valid by which GRUB found its files and the kernel on the root partition.
func linkNewBoot(c *chroot, sys *examine.System) error {
	var err error
	if !c.exists("boot/boot") {
		err = c.files.Symlink(".", "boot/boot")
	}
	generator, _ := menuGenerator(sys)
	if sys.Family != examine.Debian || generator != "" {
		return err
	}
	// A fixed menu boots these links, which each new kernel moves.
	for _, name := range []string{"vmlinuz", "initrd.img", "vmlinuz.old", "initrd.img.old"} {
		target, noLink := c.files.Readlink(name)
		if noLink == nil {
			err = errors.Join(err, c.files.Remove(name), c.files.RemoveAll("boot/"+name), c.files.Symlink(path.Base(target), "boot/"+name))
		}
	}
	return errors.Join(err, c.extend("etc/kernel-img.conf", "",
		"\n# From lpmos image prepare: GRUB cannot read links on the encrypted root.\nlink_in_boot = yes\n"))
}

var (
	searchCommand = regexp.MustCompile(`(?m)^[ \t]*search\b.*`)
	// noLUKS matches the arguments with which dracut unlocks nothing.
	noLUKS = regexp.MustCompile(`\b(rd\.luks=0|rd_NO_LUKS)\b`)
)

// fixEncryptedMenu changes a menu, a boot entry or a command line. The root is named by its filesystem, because its
// partition will hold LUKS, and GRUB searches for a new /boot instead of the root.
func fixEncryptedMenu(menu string, lay *layout) string {
	root := lay.root.FS.UUID
	menu = rootArgument.ReplaceAllString(menu, "${1}root=UUID="+root)
	menu = noLUKS.ReplaceAllString(menu, "rd.luks=1")
	if lay.newBoot == nil {
		return menu
	}
	return searchCommand.ReplaceAllStringFunc(menu, func(line string) string {
		return strings.ReplaceAll(line, root, lay.newBoot.FS.UUID)
	})
}

// fixMenusForEncryption edits the menus that no program generates. A generated one is only checked, because the next
// kernel would undo an edit.
func fixMenusForEncryption(c *chroot, sys *examine.System, lay *layout, o Options) error {
	_, generated := menuGenerator(sys)
	names, err := fs.Glob(c.files.FS(), "boot/loader/entries/*.conf")
	for _, name := range append(names, "boot/grub/grub.cfg", "boot/grub2/grub.cfg", "etc/kernel/cmdline", "etc/default/grub") {
		if name != generated {
			err = errors.Join(err, c.edit(name, func(menu string) string { return fixEncryptedMenu(menu, lay) }))
		}
	}
	for _, name := range []string{generated, "boot/grub2/grubenv"} {
		menu, _ := c.files.ReadFile(name) // it may be missing, or a link to the ESP
		err = errors.Join(err, checkRoot("/"+name, string(menu)))
	}
	for _, name := range changedOnESP(sys, lay, o) {
		err = errors.Join(err, writeToESP(c, lay, name, menuOnESP(sys, lay, o, name)))
	}
	return err
}

// changedOnESP returns the menus on the ESP that the options change, including the stubs that only lead to /boot.
func changedOnESP(sys *examine.System, lay *layout, o Options) (names []string) {
	if sys.ESP() == nil {
		return nil
	}
	for _, vendor := range examine.Names(sys.ESP().Files, "EFI") {
		name := "EFI/" + vendor + "/grub.cfg"
		if menuOnESP(sys, lay, o, name) != examine.Text(sys.ESP().Files, name) {
			names = append(names, name)
		}
	}
	return names
}

// menuOnESP returns a menu of the original image with all changes except the kernel arguments. The ESP is not mounted,
// so each step that writes the menu starts from here.
func menuOnESP(sys *examine.System, lay *layout, o Options, name string) string {
	menu := examine.Text(sys.ESP().Files, name)
	if o.Mirror && sys.Family == examine.RedHat {
		menu = fixRedHatMenu(menu, sys.Root.FS.UUID)
	}
	if o.Encrypt {
		menu = fixEncryptedMenu(menu, lay)
	}
	return menu
}
