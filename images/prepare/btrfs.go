package prepare

import (
	"fmt"
	"path"

	"golang.org/x/sys/unix"
)

// mountSubvolumes mounts those that the system has beside its root, such as Fedora's /var and /boot.
func (c *chroot) mountSubvolumes(root *placed) error {
	for _, m := range root.Subvolumes {
		for dir := m.Path; dir != "/"; dir = path.Dir(dir) { // the kernel would follow a link out of the image
			info, err := c.files.Lstat(dir[1:])
			if err != nil || !info.IsDir() {
				return fmt.Errorf("its %q is not a directory", dir)
			}
		}
		err := c.mount(device(root), rootDir+m.Path, "btrfs", unix.MS_NOATIME, "subvol="+m.Subvolume())
		if err != nil {
			return fmt.Errorf("its subvolume %q: %w", m.Subvolume(), err)
		}
	}
	return nil
}
