package prepare

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// splitOff moves directories to their new partitions, and leaves every partition mounted.
func splitOff(c *chroot, lay *layout, o Options) error {
	if !slices.ContainsFunc(lay.parts, (*placed).isNew) {
		return nil
	}
	// Children go first, so that a parent takes along only their empty mount points.
	below := lay.belowRoot()
	for _, p := range slices.Backward(below) {
		var err error
		if p.isNew() {
			o.Log("moving %s to partition %d", p.Mount, p.Number)
			err = moveDirectory(c, p)
		} else {
			err = c.unmount(rootDir + p.Mount)
		}
		if err != nil {
			return err
		}
	}
	for _, p := range below {
		err := c.mountBelowRoot(p)
		if err != nil {
			return err
		}
	}
	if lay.last().Mount == "/var" {
		// Both cloud-init's growpart and growroot obey this file.
		err := c.write("etc/growroot-disabled", "The root partition keeps its size, because /var lies behind it.\n", 0o644)
		if err != nil {
			return err
		}
	}
	return delayCloudInit(c, below)
}

// moveDirectory formats a new partition and moves the contents of its mount point there.
func moveDirectory(c *chroot, p *placed) error {
	err := c.makeMountPoint(p.Mount)
	if err != nil {
		return err
	}
	// The image's own mkfs chooses features that its kernel knows.
	mkfs := []string{"mkfs." + p.FS.Kind, "-q", "-U", p.FS.UUID}
	if p.FS.Kind == "xfs" {
		mkfs = []string{"mkfs.xfs", "-q", "-m", "uuid=" + p.FS.UUID}
	}
	if p.Label != "" {
		mkfs = append(mkfs, "-L", p.Label)
	}
	err = c.run(append(mkfs, device(p))...)
	if err != nil {
		return err
	}
	// The mount ends with the command. cp also gives the new top directory the old one's owner and mode.
	const script = `mkdir -p /run/split; mount -n -t "$1" "$2" /run/split; cp -a "$3/." /run/split; umount -n /run/split`
	err = c.run("sh", "-ec", script, "sh", p.FS.Kind, device(p), p.Mount)
	if err != nil {
		return fmt.Errorf("failed to copy %s to its partition (%s): %w\nIf the data does not fit, specify a larger --split size",
			p.Mount, size(p.Size), err)
	}
	dir := p.Mount[1:]
	old, err := fs.ReadDir(c.files.FS(), dir)
	for _, e := range old {
		err = errors.Join(err, c.files.RemoveAll(dir+"/"+e.Name()))
	}
	return err
}

// delayCloudInit makes cloud-init wait for the new partitions. It starts before local-fs.target, so a late mount
// would hide the SSH keys that it has put in /home, or its log.
func delayCloudInit(c *chroot, parts []*placed) error {
	var paths []string
	for _, p := range parts {
		if p.isNew() {
			paths = append(paths, p.Mount)
		}
	}
	for _, unit := range []string{"cloud-init-local", "cloud-init-main"} {
		err := c.extend("etc/systemd/system/"+unit+".service.d/lpmos-partitions.conf",
			"# From lpmos image prepare: a late mount would hide what cloud-init writes.\n[Unit]\n",
			"RequiresMountsFor="+strings.Join(paths, " ")+"\n")
		if err != nil {
			return err
		}
	}
	return nil
}
