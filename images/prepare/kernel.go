package prepare

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// kernels are the releases that the system has now.
func (c *chroot) kernels() (releases []string) {
	folders, _ := fs.ReadDir(c.files.FS(), "lib/modules")
	for _, folder := range folders {
		if c.exists("boot/vmlinuz-"+folder.Name()) || c.exists("boot/Image-"+folder.Name()) {
			releases = append(releases, folder.Name())
		}
	}
	return releases
}

var digits = regexp.MustCompile(`\d+`)

// newestRelease returns the highest kernel release, which GRUB boots by default, or "".
func newestRelease(releases []string) (newest string) {
	padded := func(release string) string {
		return digits.ReplaceAllStringFunc(release, func(number string) string { return fmt.Sprintf("%020s", number) })
	}
	for _, release := range releases {
		// In 5.14.0-503.el9 and 5.14.0-503.14.1.el9, the further number is newer, as it is to rpm.
		if padded(strings.Replace(release, ".el", " ", 1)) > padded(strings.Replace(newest, ".el", " ", 1)) {
			newest = release
		}
	}
	return newest
}

// renewBoot makes the system start with the kernel, drivers and firmware that packages have brought.
func renewBoot(c *chroot, sys *examine.System, lay *layout, o Options) error {
	err := renewInitramfs(c, sys, o)
	if err != nil {
		return err
	}
	return renewMenu(c, sys, lay, o)
}

// menuGenerator returns the program that writes GRUB's menu, and that file. Both are empty for a fixed menu, and
// for the Red Hat family, whose kernels write their own entries.
func menuGenerator(sys *examine.System) (program, menu string) {
	switch {
	case sys.Family == examine.Debian && sys.Has("grub-mkconfig"):
		return "grub-mkconfig", "boot/grub/grub.cfg"
	case sys.Family == examine.SUSE && sys.Has("grub2-mkconfig"):
		return "grub2-mkconfig", "boot/grub2/grub.cfg"
	}
	return "", ""
}

func renewMenu(c *chroot, sys *examine.System, lay *layout, o Options) error {
	program, menu := menuGenerator(sys)
	if program == "" {
		return nil
	}
	o.Log("setting up GRUB")
	err := c.run(program, "-o", "/"+menu)
	if err != nil {
		return err
	}
	return c.edit(menu, func(text string) string { return withRootGUID(text, lay.root.Unique.String()) })
}

// unknownRoot is what GRUB's 10_linux writes where the settings ask for the GUID of the root's partition, as those
// of Debian's cloud images do. In the chroot the root is no partition, so it names an empty GUID or the device.
var unknownRoot = regexp.MustCompile(`(\sroot=)(?:PARTUUID=|/dev/image-\d+)(\s|$)`)

func withRootGUID(menu, guid string) string {
	return unknownRoot.ReplaceAllString(menu, "${1}PARTUUID="+guid+"${2}")
}

func renewInitramfs(c *chroot, sys *examine.System, o Options) error {
	if len(c.kernels()) == 0 {
		return errors.New("the image has no kernel in /boot")
	}
	for _, release := range c.kernels() {
		err := makeInitramfs(c, sys, o, release)
		if err != nil {
			return err
		}
	}
	return nil
}

func usesDracut(sys *examine.System) bool {
	return sys.Family != examine.Debian || (sys.Has("dracut") && !sys.Has("mkinitramfs"))
}

func initramfsFile(sys *examine.System, release string) string {
	return fmt.Sprintf(map[examine.Family]string{
		examine.Debian: "/boot/initrd.img-%s", examine.RedHat: "/boot/initramfs-%s.img", examine.SUSE: "/boot/initrd-%s",
	}[sys.Family], release)
}

// makeInitramfs makes the file for one kernel. For a mirror, it checks that this can start an array.
func makeInitramfs(c *chroot, sys *examine.System, o Options, release string) error {
	o.Log("building the initramfs for %s", release)
	file := initramfsFile(sys, release)
	build, list := []string{"update-initramfs", "-c", "-k", release}, "lsinitramfs"
	if usesDracut(sys) {
		build, list = []string{"dracut", "--force", "--no-hostonly", file, release}, "lsinitrd"
	}
	err := c.run(build...)
	if err != nil || !o.Mirror {
		return err
	}
	content, err := c.output(nil, list, file)
	if err != nil {
		return err
	}
	builtIn, _ := c.files.ReadFile("lib/modules/" + release + "/modules.builtin")
	if !strings.Contains(content, "bin/mdadm") || !strings.Contains(content+string(builtIn), "/raid1.ko") {
		return fmt.Errorf("%s did not include mdadm or the raid1 driver in %s; remove the setting in the image that excludes them", build[0], file)
	}
	return nil
}

// entryArguments returns the kernel arguments of the first bootloader entry, or "".
func (c *chroot) entryArguments() string {
	entries, _ := fs.Glob(c.files.FS(), "boot/loader/entries/*.conf")
	for _, name := range entries {
		entry, _ := c.files.ReadFile(name)
		for line := range strings.Lines(string(entry)) {
			arguments, found := strings.CutPrefix(line, "options ")
			if found {
				return arguments
			}
		}
	}
	return ""
}
