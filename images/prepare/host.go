package prepare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images/examine"
)

// workBytes is about what package lists, packages and an unpacked initramfs take.
const workBytes = 2 * gib

// CheckRoot says why this process could not mount any image.
func CheckRoot() error {
	if os.Geteuid() != 0 {
		return errors.New("only root can mount the image and run programs in it; run the command with sudo")
	}
	err := Isolated(func() error { return nil })
	if err != nil {
		return err
	}
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("this host has no loop devices (%w); run modprobe loop, or run the command outside the container", err)
	}
	_ = control.Close() // nothing was written
	return nil
}

// CheckArch says why this host cannot run the programs of an image for that architecture.
func CheckArch(arch string) error {
	if arch != runtime.GOARCH && !emulates(arch) {
		return fmt.Errorf("the image is for %s; use a host with that architecture, or install qemu-user-static", arch)
	}
	return nil
}

// checkHost says what this host lacks to prepare the system.
func checkHost(sys *examine.System, lay *layout, o Options, work string) error {
	err := cmp.Or(CheckRoot(), CheckArch(sys.Arch))
	if err != nil {
		return err
	}
	editsWholeMenu := (o.Mirror || len(o.KernelArgs) > 0) && len(sys.MenusOnESP()) > 0
	if (editsWholeMenu || len(changedOnESP(sys, lay, o)) > 0) && !onHost("mcopy") {
		return errors.New("mcopy is required to edit the GRUB menu on the EFI system partition; install the mtools package")
	}
	need := int64(workBytes)
	if o.mayChangeKernel() {
		need += examine.KernelFree
	}
	for _, p := range lay.parts {
		need += p.FS.Bytes - p.FS.Free
		if p.grows() && p.FS.IsExt() && !onHost("resize2fs") {
			return fmt.Errorf("resize2fs is required to expand %s; install the e2fsprogs package", p.Mount)
		}
	}
	var st unix.Statfs_t
	err = unix.Statfs(work, &st)
	if err != nil {
		return fmt.Errorf("cannot check free space in %s: %w", work, err)
	}
	free := int64(st.Bavail) * int64(st.Bsize)
	if free < need {
		return fmt.Errorf("%s is required in %s, but only %s is free; free up space, or choose another location with --output or TMPDIR",
			size(need), filepath.Dir(work), size(free))
	}
	return nil
}

func onHost(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// runOnHost runs one of the host's programs.
func runOnHost(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "MTOOLS_SKIP_CHECK=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s failed: %w%s", args[0], err, lastLines(string(out)))
	}
	return nil
}

// emulates reports whether the kernel runs programs of another architecture inside a chroot, which takes
// the flag F of binfmt_misc.
func emulates(arch string) bool {
	name := map[string]string{"amd64": "qemu-x86_64", "arm64": "qemu-aarch64"}[arch]
	entry, _ := os.ReadFile("/proc/sys/fs/binfmt_misc/" + name)
	_, flags, _ := strings.Cut(string(entry), "flags:")
	flags, _, _ = strings.Cut(flags, "\n")
	return strings.HasPrefix(string(entry), "enabled") && strings.Contains(flags, "F")
}
