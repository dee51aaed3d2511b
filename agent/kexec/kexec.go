// Package kexec starts the kernel of a system that was just written, without a restart through the firmware.
//
// It uses kexec_file_load(2), where the running kernel parses the new one. That is the only way that
// Secure Boot leaves open, and there the kernel checks the signature.
package kexec

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"unsafe"

	"github.com/lpmos/lpmos/agent/wire"
)

// noInitramfs is KEXEC_FILE_NO_INITRAMFS of linux/kexec.h.
const noInitramfs = 4

// Load reads the entry's files from a disk that holds the image, and hands them to the running kernel.
// Nothing happens until Start. The error is a clause for people.
func Load(disk io.ReaderAt, entry wire.BootEntry) error {
	err := checkLimits(entry)
	if err != nil {
		return err
	}
	kernel, err := stage(disk, entry.Kernel)
	if err != nil {
		return err
	}
	defer func() { _ = kernel.Close() }()
	initrd, err := stage(disk, entry.Initrds...)
	if err != nil {
		return err
	}
	defer func() { _ = initrd.Close() }()

	flags := uintptr(0)
	if len(entry.Initrds) == 0 {
		flags = noInitramfs
	}
	return explain(load(kernel, initrd, entry.Args, flags), entry.Kernel.Path)
}

// LoadFiles is Load for files that nobody has open for writing. The error is the kernel's own.
func LoadFiles(kernel, initrd *os.File, args string) error {
	errno := load(kernel, initrd, args, 0)
	if errno != 0 {
		return errno
	}
	return nil
}

func load(kernel, initrd *os.File, args string, flags uintptr) syscall.Errno {
	line := []byte(args + "\x00") // the length counts the NUL
	_, _, errno := syscall.Syscall6(sysKexecFileLoad, kernel.Fd(), initrd.Fd(), uintptr(len(line)), uintptr(unsafe.Pointer(&line[0])), flags, 0)
	return errno
}

// Unload drops the loaded kernel, so that the next restart is an ordinary one.
func Unload() {
	const unload = 1                                                    // KEXEC_FILE_UNLOAD
	_, _, _ = syscall.Syscall6(sysKexecFileLoad, 0, 0, 0, 0, unload, 0) // whoever could load it can do this
}

// Start leaves this kernel for the loaded one. It returns only if the kernel refuses.
func Start() error {
	syscall.Sync()
	return syscall.Reboot(syscall.LINUX_REBOOT_CMD_KEXEC)
}

// stage copies files into one temporary file without a name, which is in memory on a netbooted machine.
// It is open only for reading, because the kernel refuses a file that anybody could still write.
func stage(disk io.ReaderAt, files ...wire.ImageFile) (*os.File, error) {
	out, err := os.CreateTemp("", "kexec")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(out.Name()) }()
	err = errors.Join(join(out, disk, files), out.Close())
	if errors.Is(err, syscall.ENOSPC) {
		return nil, errMemory
	}
	if err != nil {
		return nil, err
	}
	return os.Open(out.Name())
}

var errMemory = errors.New("not enough memory to load the new kernel and initramfs")

// explain words the answer of kexec_file_load (kernel/kexec_file.c).
func explain(errno syscall.Errno, path string) error {
	switch errno {
	case 0:
		return nil
	case syscall.EPERM, syscall.EKEYREJECTED, syscall.ENOKEY, syscall.ENODATA, syscall.EBADMSG:
		return fmt.Errorf("the signature of %s is not trusted under Secure Boot (%w)", path, errno)
	case syscall.ENOEXEC:
		return fmt.Errorf("kexec does not support the format of %s", path)
	case syscall.ENOMEM, syscall.EADDRNOTAVAIL:
		return errMemory
	case syscall.ENOSYS:
		return errors.New("the agent's kernel was built without kexec")
	}
	return fmt.Errorf("kexec failed to load %s: %w", path, errno)
}
