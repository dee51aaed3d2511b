// Package mount writes files into a file system on a disk, with the kernel's drivers.
//
// It uses a loop device, so the disk does not need a partition table yet. The mount is not attached to a directory and
// disappears when the process exits. The kernel is never told about other disks with the same UUID.
package mount

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"syscall"
	"unsafe"
)

// Volume is a file system on a part of a disk.
type Volume struct {
	Disk        string // the path of a block device or a file
	Start, Size int64  // bytes
	Kind        string // "ext4", "btrfs" or "xfs"
}

// File is a file that only root may read. Its path has no leading slash.
type File struct {
	Path string
	Data []byte
}

// ErrDiffers says that a file does not hold what was written.
var ErrDiffers = errors.New("read-back verification failed")

// Edit mounts the volume for writing. When it returns, the volume is unmounted and the disk has been
// handed all changes. No link in the volume leads out of root.
func (v Volume) Edit(edit func(root *os.Root) error) error { return v.with(true, edit) }

// Verify mounts the volume without changing it, and compares the files.
func (v Volume) Verify(files []File) error {
	return v.with(false, func(root *os.Root) error {
		for _, f := range files {
			found, err := root.ReadFile(f.Path)
			if err != nil {
				return err
			}
			if !bytes.Equal(found, f.Data) {
				return fmt.Errorf("%s: %w", f.Path, ErrDiffers)
			}
		}
		return nil
	})
}

// Write replaces the files in a mounted volume.
func Write(root *os.Root, files []File) error {
	for _, f := range files {
		if err := root.MkdirAll(path.Dir(f.Path), 0o700); err != nil {
			return err
		}
		if err := root.Remove(f.Path); err != nil && !errors.Is(err, fs.ErrNotExist) { // with its mode
			return err
		}
		out, err := root.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = out.Write(f.Data)
		if err := errors.Join(err, out.Sync(), out.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (v Volume) with(writable bool, use func(root *os.Root) error) (err error) {
	// Simulated machines share a kernel, which mounts only one btrfs of each UUID at a time.
	turn, err := os.Open(loopControl)
	if err != nil {
		return err
	}
	defer func() { _ = turn.Close() }()
	if err := syscall.Flock(int(turn.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	device, err := attach(v, writable)
	if err != nil {
		return fmt.Errorf("set up a loop device: %w", err)
	}
	defer func() { err = errors.Join(err, device.release()) }()
	mounted, err := mountDetached(v.Kind, device.Name(), writable)
	if err != nil {
		return fmt.Errorf("mount %s: %w", v.Kind, err)
	}
	defer func() { err = errors.Join(err, syscall.Close(mounted)) }()
	root, err := os.OpenRoot("/proc/self/fd/" + strconv.Itoa(mounted))
	if err != nil {
		return err
	}
	return errors.Join(use(root), root.Close())
}

// System calls and flags of linux/mount.h; the numbers are the same on every architecture.
const (
	sysFsopen   = 430
	sysFsconfig = 431
	sysFsmount  = 432

	closeOnExec = 1
	setFlag     = 0
	setString   = 1
	create      = 6
	harmless    = 0x02 | 0x04 | 0x08 | 0x10 // nosuid, nodev, noexec, noatime
)

// Check reports whether this process can mount a file system of that kind.
func Check(kind string) error {
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	context, err := fsopen(kind)
	if err != nil {
		return errors.Join(fmt.Errorf("mount %s: %w", kind, err), control.Close())
	}
	return errors.Join(syscall.Close(context), control.Close())
}

// mountDetached returns a descriptor whose closing unmounts.
func mountDetached(kind, device string, writable bool) (int, error) {
	context, err := fsopen(kind)
	if err != nil {
		return 0, err
	}
	defer func() { _ = syscall.Close(context) }()
	if err := fsconfig(context, setString, cString("source"), cString(device)); err != nil {
		return 0, err
	}
	if !writable {
		if err := fsconfig(context, setFlag, cString("ro"), nil); err != nil {
			return 0, err
		}
	}
	if err := fsconfig(context, create, nil, nil); err != nil {
		return 0, err
	}
	return result(syscall.Syscall(sysFsmount, uintptr(context), closeOnExec, harmless))
}

func fsopen(kind string) (int, error) {
	return result(syscall.Syscall(sysFsopen, uintptr(unsafe.Pointer(cString(kind))), closeOnExec, 0))
}

func fsconfig(context, command int, key, value *byte) error {
	_, err := result(syscall.Syscall6(sysFsconfig, uintptr(context), uintptr(command), uintptr(unsafe.Pointer(key)), uintptr(unsafe.Pointer(value)), 0, 0))
	return err
}

func cString(s string) *byte { return &[]byte(s + "\x00")[0] }

func result(value, _ uintptr, errno syscall.Errno) (int, error) {
	if errno != 0 {
		return 0, errno
	}
	return int(value), nil
}
