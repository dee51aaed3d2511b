package prepare

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images/rootfs"
)

// openBtrfs returns the subvolume that holds a system, or else the default one, and the top of all.
func openBtrfs(r io.ReaderAt) (files, top tree, err error) {
	all, err := rootfs.Btrfs(r)
	if err != nil {
		return nil, nil, err
	}
	at := slices.IndexFunc(all, func(subvolume *rootfs.FS) bool { return osRelease(subvolume) != "" })
	return all[max(at, 0)], all[len(all)-1], nil
}

// subvolume is the path of the one that the line mounts, or "" for the default one.
func (m mount) subvolume() string {
	for _, option := range m.options {
		name, found := strings.CutPrefix(option, "subvol=")
		if found {
			return name
		}
	}
	return ""
}

// mountSubvolumes mounts those that the system has beside its root, such as Fedora's /var and /boot.
func (c *chroot) mountSubvolumes(root *placed) error {
	for _, m := range root.subvolumes {
		for dir := m.path; dir != "/"; dir = path.Dir(dir) { // the kernel would follow a link out of the image
			info, err := c.files.Lstat(dir[1:])
			if err != nil || !info.IsDir() {
				return fmt.Errorf("its %q is not a directory", dir)
			}
		}
		err := c.mount(device(root), rootDir+m.path, "btrfs", unix.MS_NOATIME, "subvol="+m.subvolume())
		if err != nil {
			return fmt.Errorf("its subvolume %q: %w", m.subvolume(), err)
		}
	}
	return nil
}
