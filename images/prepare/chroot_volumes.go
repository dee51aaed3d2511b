package prepare

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images/examine"
)

// mountExisting mounts the image's further partitions and btrfs subvolumes, parents first. A new partition only gets
// its device.
func (c *chroot) mountExisting(lay *layout) error {
	mounts := map[string]func() error{}
	for _, p := range lay.belowRoot() {
		err := c.addDevice(p)
		if err != nil {
			return err
		}
		if !p.isNew() {
			mounts[p.Mount] = func() error { return c.mountBelowRoot(p) }
		}
	}
	for _, m := range lay.root.Subvolumes {
		mounts[m.Path] = func() error { return c.mountSubvolume(lay.root, m) }
	}
	for _, dir := range slices.Sorted(maps.Keys(mounts)) {
		err := mounts[dir]()
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *chroot) mountBelowRoot(p *placed) error {
	err := c.makeMountPoint(p.Mount)
	if err != nil {
		return err
	}
	return c.mountVolume(p, rootDir+p.Mount)
}

func (c *chroot) mountSubvolume(root *placed, m examine.Mount) error {
	err := c.makeMountPoint(m.Path)
	if err != nil {
		return err
	}
	err = c.mount(device(root), rootDir+m.Path, "btrfs", unix.MS_NOATIME, "subvol="+m.Subvolume())
	if err != nil {
		return fmt.Errorf("subvolume %q: %w", m.Subvolume(), err)
	}
	return nil
}

// makeMountPoint creates a directory if it is missing. No part of its path may be a link, which the kernel would
// follow out of the image.
func (c *chroot) makeMountPoint(mount string) error {
	dir := "."
	for name := range strings.SplitSeq(mount[1:], "/") {
		dir = path.Join(dir, name)
		info, err := c.files.Lstat(dir)
		if errors.Is(err, fs.ErrNotExist) {
			return c.files.MkdirAll(mount[1:], 0o755)
		}
		if err != nil {
			return err
		}
		if !info.IsDir() {
			return fmt.Errorf("%q in the image is a link or a file, not a directory, so %q cannot be mounted", "/"+dir, mount)
		}
	}
	return nil
}

func (c *chroot) unmount(at string) error {
	err := unix.Unmount(at, 0)
	if err != nil {
		return fmt.Errorf("unmount %s: %w", at, err)
	}
	same := func(other string) bool { return other == at }
	c.mounts = slices.DeleteFunc(c.mounts, same)
	c.volumes = slices.DeleteFunc(c.volumes, same)
	return nil
}
