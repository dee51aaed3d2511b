package confine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// HandOver gives a directory and its contents to the user, and closes it to everyone else. It creates
// the directory if needed, with parents that the user can traverse.
//
// This runs as root, and the user may have been compromised. So it follows no link out of the
// directory, and refuses files with a second hard link, which could be anywhere.
func HandOver(dir string, u User) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("data directory: %w", err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	defer root.Close()
	err = fs.WalkDir(root.FS(), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !d.IsDir() && !d.Type().IsRegular() {
			return nil // a socket, which is recreated
		}
		return give(root, path, u)
	})
	if err != nil {
		return fmt.Errorf("cannot change the owner of data directory %s to %s: %w", dir, u, err)
	}
	return root.Chmod(".", 0o700)
}

// give gives one file or directory to the user, unless it is the user's already.
func give(root *os.Root, path string, u User) error {
	if info, err := root.Lstat(path); err != nil {
		return err
	} else if owner := info.Sys().(*syscall.Stat_t); owner.Uid == uint32(u.UID) && owner.Gid == uint32(u.GID) {
		return nil
	}
	// Use the open file from here on, so that it cannot be swapped after the check.
	f, err := root.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if is := info.Sys().(*syscall.Stat_t); !info.IsDir() && (!info.Mode().IsRegular() || is.Nlink > 1) {
		return fmt.Errorf("%s is owned by another user and has multiple hard links; remove it, or replace it with a copy", path)
	}
	return f.Chown(u.UID, u.GID)
}

// Passable checks that this process can use a directory. The error names the first inaccessible
// directory on the path.
func Passable(dir string, u User) error {
	whole, err := filepath.Abs(dir)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	for i := 1; i < len(whole); i++ {
		if whole[i] != filepath.Separator {
			continue
		}
		above := whole[:i]
		if err := unix.Faccessat(unix.AT_FDCWD, above, unix.X_OK, unix.AT_EACCESS); errors.Is(err, unix.EACCES) {
			return fmt.Errorf("data directory %s: %s cannot traverse %s; run chmod o+x %s, or choose another data_dir, such as /var/lib/lpmos", dir, u, above, above)
		}
	}
	if err := unix.Faccessat(unix.AT_FDCWD, whole, unix.R_OK|unix.W_OK|unix.X_OK, unix.AT_EACCESS); errors.Is(err, unix.EACCES) {
		return fmt.Errorf("data directory %s is not accessible to %s; change its owner (chown -R), or start the node as root to fix ownership automatically", dir, u)
	}
	return nil
}
