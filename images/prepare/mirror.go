package prepare

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/examine"
)

// files holds what is put into images.
//
//go:embed files
var files embed.FS

// add puts one of files into the image.
func (c *chroot) add(file, name string, mode fs.FileMode) error {
	content, err := files.ReadFile("files/" + file)
	if err != nil {
		return err
	}
	return c.write(name, string(content), mode)
}

// arrayLine matches an ARRAY line of mdadm.conf, and the indented lines that continue it.
var arrayLine = regexp.MustCompile(`(?m)^ARRAY.*\n?([ \t].*\n?)*`)

// makeMirrorReady makes the system start from whatever arrays it finds itself on, or from a plain disk.
func makeMirrorReady(c *chroot, sys *examine.System, lay *layout, o Options) error {
	const units, timer = "etc/systemd/system/", "lpmos-degraded-arrays.timer"
	withoutArrays := func(conf string) string { return arrayLine.ReplaceAllString(conf, "") }
	err := errors.Join(
		c.edit("etc/mdadm/mdadm.conf", withoutArrays),
		c.edit("etc/mdadm.conf", withoutArrays),
		// Also without dracut, since an upgrade may change over to it.
		c.add("dracut.conf", "etc/dracut.conf.d/zz-lpmos-mirror.conf", 0o644),
		c.add("degraded-arrays.service", units+"lpmos-degraded-arrays.service", 0o644),
		c.add("degraded-arrays.timer", units+timer, 0o644),
		c.files.MkdirAll(units+"sysinit.target.wants", 0o755),
		c.files.RemoveAll(units+"sysinit.target.wants/"+timer),
		c.files.Symlink("../"+timer, units+"sysinit.target.wants/"+timer))
	if err != nil {
		return err
	}
	if sys.Family == examine.Debian {
		err = mirrorDebian(c, sys, o)
	} else {
		err = mirrorRedHat(c, sys, lay, o)
	}
	if err != nil {
		return err
	}
	return c.write(strings.TrimPrefix(wire.MirrorMark, "/"), "lpmos image prepare made this system ready to start from a mirror.\n", 0o644)
}

// rootArgument matches the root in a kernel's command line.
var rootArgument = regexp.MustCompile(`([\s"'=]|^)root=((?:PARTUUID=|PARTLABEL=|/dev/)[^\s"']+)`)

// checkRoot refuses a boot menu that names the root by its partition, which is one half of a mirror, or holds LUKS.
func checkRoot(name, menu string) error {
	for line := range strings.Lines(menu) {
		match := rootArgument.FindStringSubmatch(line)
		if match != nil && !strings.HasPrefix(strings.TrimSpace(line), "#") {
			return fmt.Errorf("%s boots the kernel with %q, which would use only one disk of a mirror, and cannot mount an "+
				"encrypted root; remove that argument from the image's GRUB settings",
				name, "root="+match[2])
		}
	}
	return nil
}
