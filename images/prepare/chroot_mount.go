package prepare

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Isolated runs f on a thread that has its own mounts, working directory and umask, as have the programs
// that f starts. The thread is not used again.
func Isolated(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		err := unix.Unshare(unix.CLONE_NEWNS | unix.CLONE_FS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
		}
		if err != nil {
			done <- fmt.Errorf("mounting is not permitted on this host (%w); run the command as root outside a container, or in a privileged container", err)
			return
		}
		done <- f()
	}()
	return <-done
}

// inChroot mounts the image, calls f, and releases everything.
func inChroot(ctx context.Context, work string, image *os.File, lay *layout, f func(*chroot) error) error {
	return Isolated(func() error {
		c := &chroot{ctx: ctx, image: image, sector: lay.table.Sector}
		err := c.open(work, lay)
		if err == nil {
			err = f(c)
		}
		if err == nil {
			err = c.trim()
		}
		return errors.Join(err, c.close())
	})
}

func (c *chroot) open(work string, lay *layout) (err error) {
	unix.Umask(0o022)
	// Package scripts load modules and probe hardware, which here would be the host's.
	for _, capability := range []uintptr{unix.CAP_SYS_MODULE, unix.CAP_SYS_RAWIO, unix.CAP_SYS_BOOT, unix.CAP_SYS_TIME, unix.CAP_NET_ADMIN} {
		err = errors.Join(err, unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0))
	}
	err = errors.Join(err, unix.Chdir(work))
	if err != nil {
		return err
	}
	c.loopControl, err = os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = errors.Join(os.Mkdir(rootDir, 0o755), os.Mkdir(scratchDir, 0o755), os.Chmod(scratchDir, os.ModeSticky|0o777))
	if err != nil {
		return err
	}
	err = c.makeDev()
	if err != nil {
		return err
	}
	err = c.addDevice(lay.root)
	if err != nil {
		return err
	}
	err = c.mountVolume(lay.root, rootDir)
	if err != nil {
		return err
	}
	c.files, err = os.OpenRoot(rootDir)
	if err != nil {
		return err
	}
	// The kernel would follow a link out of the image.
	for _, dir := range []string{"boot", "dev", "proc", "run", "tmp", "var"} {
		info, err := c.files.Lstat(dir)
		if err != nil || !info.IsDir() {
			return fmt.Errorf("/%s in the image is not a directory", dir)
		}
	}
	err = c.mountExisting(lay)
	if err != nil {
		return err
	}
	return errors.Join(
		c.mount("/dev", rootDir+"/dev", "", unix.MS_BIND, ""),
		c.mount("run", rootDir+"/run", "tmpfs", 0, "mode=755"),
		c.mount(scratchDir, rootDir+"/tmp", "", unix.MS_BIND, ""),
		unix.Mount("", rootDir+"/tmp", "", unix.MS_BIND|unix.MS_REMOUNT, ""), // drops a noexec of the host
		c.files.Mkdir("run/lock", 0o755))
}

// makeDev covers /dev with one that has no disks. This thread uses it too, so that the image's programs
// find its partitions under the names by which they were mounted.
func (c *chroot) makeDev() error {
	err := unix.Mount("dev", "/dev", "tmpfs", unix.MS_NOSUID, "mode=755") // it ends with the thread
	if err != nil {
		return fmt.Errorf("mount /dev: %w", err)
	}
	for name, minor := range map[string]uint32{"null": 3, "zero": 5, "full": 7, "random": 8, "urandom": 9} {
		err = errors.Join(err, unix.Mknod("/dev/"+name, unix.S_IFCHR, int(unix.Mkdev(1, minor))), os.Chmod("/dev/"+name, 0o666))
	}
	for name, target := range map[string]string{"fd": "", "stdin": "/0", "stdout": "/1", "stderr": "/2"} {
		err = errors.Join(err, os.Symlink("/proc/self/fd"+target, "/dev/"+name))
	}
	return errors.Join(err, os.Mkdir("/dev/shm", 0o755), os.MkdirAll("/dev/disk/by-uuid", 0o755), os.WriteFile("/dev/.empty", nil, 0o444))
}

// device is the partition's name in the chroot. GRUB's scripts write no menu for a root named /dev/loopN.
func device(p *placed) string { return fmt.Sprintf("/dev/image-%d", p.Number) }

func (c *chroot) addDevice(p *placed) error {
	loop, err := attach(c.loopControl, c.image, device(p), p.Start, p.fsBytes, c.sector)
	if err != nil {
		return err
	}
	c.loops = append(c.loops, loop)
	if p.grows() && p.FS.IsExt() {
		err = c.growExt(p)
		if err != nil {
			return fmt.Errorf("failed to resize %s (e2fsprogs on this host must be at least as new as in the image): %w", p.Mount, err)
		}
	}
	// GRUB names the root by UUID only if it finds this link.
	return os.Symlink(device(p), path.Join("/dev/disk/by-uuid", p.FS.UUID))
}

// growExt makes a file system fill its device before it is mounted. To grow a mounted one takes a
// capability that many containers lack.
func (c *chroot) growExt(p *placed) error {
	const repaired = 1
	var exit *exec.ExitError
	err := runOnHost(c.ctx, "e2fsck", "-f", "-p", device(p))
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != repaired) {
		return err
	}
	return runOnHost(c.ctx, "resize2fs", device(p))
}

func (c *chroot) mountVolume(p *placed, at string) error {
	kind, options := p.FS.Kind, ""
	switch {
	case p.FS.IsExt():
		// The machine initializes the inode tables, so the image stays sparse. Without barriers, dpkg's syncs do not
		// flush the host's disk. Run syncs the finished copy, and an unfinished one is never used.
		kind, options = "ext4", "noinit_itable,nobarrier"
	case kind == "xfs":
		options = "nouuid" // the host may run from the same image
	case p.Subvolume != "":
		options = "subvol=" + p.Subvolume
	}
	err := c.mount(device(p), at, kind, unix.MS_NOATIME, options)
	if err != nil {
		return fmt.Errorf("cannot mount partition %d (%s); check dmesg, as the image may require a newer host kernel: %w", p.Number, p.FS.Kind, err)
	}
	c.volumes = append(c.volumes, at)
	return nil
}

func (c *chroot) mount(source, at, kind string, flags uintptr, options string) error {
	err := unix.Mount(source, at, kind, flags, options)
	if err != nil {
		return fmt.Errorf("mount %s: %w", source, err)
	}
	c.mounts = append(c.mounts, at)
	return nil
}

// trim turns the blocks of deleted files into holes.
func (c *chroot) trim() error {
	const fitrim = 0xc0185879 // linux/fs.h
	for _, at := range c.volumes {
		dir, err := os.Open(at)
		if err != nil {
			return err
		}
		err = unix.Syncfs(int(dir.Fd()))
		whole := struct{ start, length, least uint64 }{length: math.MaxUint64}
		// A host that cannot punch holes only gets a larger file.
		_, _, _ = unix.Syscall(unix.SYS_IOCTL, dir.Fd(), fitrim, uintptr(unsafe.Pointer(&whole)))
		err = errors.Join(err, dir.Close())
		if err != nil {
			return fmt.Errorf("failed to write the image copy: %w", err)
		}
	}
	return nil
}

func (c *chroot) close() (err error) {
	if c.files != nil {
		err = c.files.Close()
	}
	for _, at := range slices.Backward(c.mounts) {
		err = errors.Join(err, unix.Unmount(at, 0))
	}
	for _, loop := range c.loops {
		err = errors.Join(err, loop.Close())
	}
	if c.loopControl != nil {
		err = errors.Join(err, c.loopControl.Close())
	}
	return err
}
