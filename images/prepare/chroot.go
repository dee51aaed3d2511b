package prepare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// chroot is the mounted copy of an image. It is valid only on the thread that inChroot made for it.
type chroot struct {
	ctx   context.Context
	files *os.Root // no link in the image leads out of it

	image, loopControl *os.File
	sector             int
	loops              []*os.File
	mounts             []string // in the order in which they were made
	volumes            []string // those of mounts that are the image's
}

// searchPath is the PATH of the image's programs.
const searchPath = "/usr/sbin:/usr/bin:/sbin:/bin"

// enter runs as process 1 of new namespaces, and hides the host's disks, arrays and kernel arguments.
// Nothing is mounted at /sys, so EFI variables are out of reach too. The last line keeps the shell as process 1,
// which reaps orphans and does not get signals as other processes do.
const enter = `mount -n -t proc -o ro,nosuid,nodev proc /proc || exit
for file in cmdline diskstats mdstat partitions swaps; do
	[ ! -e /proc/$file ] || mount -n --bind /dev/.empty /proc/$file || exit
done
"$@"
exit $?`

// run runs a program of the image. Whatever that starts ends with it.
func (c *chroot) run(args ...string) error {
	_, err := c.output(nil, args...)
	return err
}

// output is run with further environment variables. It returns what the program printed.
func (c *chroot) output(env []string, args ...string) (string, error) {
	out, err := c.command(env, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s failed in the image: %w%s", args[0], err, lastLines(string(out)))
	}
	return string(out), nil
}

func (c *chroot) command(env []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(c.ctx, "/bin/sh", append([]string{"-c", enter, "sh"}, args...)...)
	cmd.Dir = "/"
	cmd.Env = append([]string{"PATH=" + searchPath, "HOME=/tmp", "TMPDIR=/tmp", "LC_ALL=C", "SYSTEMD_OFFLINE=1"}, env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: rootDir, Setsid: true, Pdeathsig: syscall.SIGKILL,
		Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC}
	return cmd
}

// lastLines quotes the end of a program's output, without anything that a terminal would act on.
func lastLines(out string) (quoted string) {
	lines := strings.FieldsFunc(out, func(r rune) bool { return r == '\n' || r == '\r' })
	for _, line := range lines[max(len(lines)-12, 0):] {
		quoted += "\n  " + strings.Map(func(r rune) rune {
			if r < ' ' || r > '~' {
				return ' '
			}
			return r
		}, line)
	}
	return quoted
}

// write writes a file of the image. An existing one keeps its owner and label.
func (c *chroot) write(name, content string, mode fs.FileMode) error {
	err := c.files.MkdirAll(path.Dir(name), 0o755)
	if err != nil {
		return err
	}
	return c.files.WriteFile(name, []byte(content), mode)
}

// edit changes a file of the image, if it has that file.
func (c *chroot) edit(name string, change func(string) string) error {
	old, err := c.files.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return c.files.WriteFile(name, []byte(change(string(old))), 0o644)
}

// extend appends to a file of the image. A new file starts with header.
func (c *chroot) extend(name, header, more string) error {
	if !c.exists(name) {
		return c.write(name, header+more, 0o644)
	}
	return c.edit(name, func(old string) string { return old + more })
}

func (c *chroot) exists(name string) bool {
	_, err := c.files.Lstat(name)
	return err == nil
}

const lentDir = "run/lpmos/lent/"

// stillLent reports whether a file is as lending left it.
func (c *chroot) stillLent(name, content string) bool {
	target, _ := c.files.Readlink(name)
	now, _ := c.files.ReadFile(lentDir + name)
	return target == "/"+lentDir+name && string(now) == content
}

// isRelinked reports whether a program has replaced a lent file with a link of its own, as the packages that manage
// resolv.conf do. They do that only once, and have no effect without the link.
func (c *chroot) isRelinked(name string) bool {
	target, err := c.files.Readlink(name)
	return err == nil && target != "/"+lentDir+name
}

// lending replaces files of the image while f runs. The contents stay in /run, so they never reach the disk.
func (c *chroot) lending(files map[string]string, f func() error) error {
	const aside = ".lpmos-aside"
	var replaced []string
	for name, content := range files {
		if c.exists(name) {
			replaced = append(replaced, name)
			err := c.files.Rename(name, name+aside)
			if err != nil {
				return err
			}
		}
		lent := lentDir + name
		err := errors.Join(c.write(lent, content, 0o755), c.files.Symlink("/"+lent, name))
		if err != nil {
			return err
		}
	}
	err := f()
	for name := range files {
		switch {
		case c.isRelinked(name):
			err = errors.Join(err, c.files.RemoveAll(name+aside))
		case slices.Contains(replaced, name):
			err = errors.Join(err, c.files.Rename(name+aside, name))
		default:
			err = errors.Join(err, c.files.RemoveAll(name))
		}
	}
	return err
}
