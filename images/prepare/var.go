package prepare

import (
	"errors"
	"io/fs"
)

// splitVar moves /var to its new partition, and leaves that mounted.
func splitVar(c *chroot, p *placed) error {
	// The image's own mkfs chooses features that its kernel knows.
	mkfs := []string{"mkfs." + p.FS.Kind, "-q", "-L", "var", "-U", p.FS.UUID, device(p)}
	if p.FS.Kind == "xfs" {
		mkfs = []string{"mkfs.xfs", "-q", "-L", "var", "-m", "uuid=" + p.FS.UUID, device(p)}
	}
	err := c.run(mkfs...)
	if err != nil {
		return err
	}
	// The mount ends with the command.
	err = c.run("sh", "-ec", `mkdir /run/var; mount -n -t "$1" "$2" /run/var; cp -a /var/. /run/var; umount -n /run/var`, "sh", p.FS.Kind, device(p))
	if err != nil {
		return err
	}
	old, err := fs.ReadDir(c.files.FS(), "var")
	for _, e := range old {
		err = errors.Join(err, c.files.RemoveAll("var/"+e.Name()))
	}
	if err != nil {
		return err
	}
	// Both cloud-init's growpart and growroot obey this file.
	err = c.write("etc/growroot-disabled", "The root partition keeps its size, because /var lies behind it.\n", 0o644)
	if err != nil {
		return err
	}
	return c.mountVolume(p, rootDir+"/var")
}
