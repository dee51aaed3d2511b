package boot

import (
	"os"
	"strings"
	"syscall"
	"unsafe"
)

// compressedFile is the flag of finit_module(2) that has the kernel unpack the module.
const compressedFile = 4

// finitModule gives a module file to the kernel.
func finitModule(path, parameters string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	var flags uintptr
	if strings.HasSuffix(path, ".xz") {
		flags = compressedFile
	}
	params := append([]byte(parameters), 0)
	if _, _, errno := syscall.Syscall(sysFinitModule, f.Fd(), uintptr(unsafe.Pointer(&params[0])), flags); errno != 0 {
		return errno
	}
	return nil
}
