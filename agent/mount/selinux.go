package mount

import (
	"errors"
	"os"
	"path"
	"strconv"
	"syscall"
)

// InheritLabel gives a file the SELinux label of its folder, if that has one. The agent's kernel has no policy, so it
// creates files without a label, which the installed OS may refuse to read.
func InheritLabel(root *os.Root, name string) error {
	const attribute = "security.selinux"
	folder, err := root.Open(path.Dir(name))
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	label := make([]byte, 4096)
	n, err := syscall.Getxattr(openPath(folder), attribute, label)
	if errors.Is(err, syscall.ENODATA) || errors.Is(err, syscall.ENOTSUP) {
		return nil
	}
	if err != nil {
		return err
	}
	file, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(syscall.Setxattr(openPath(file), attribute, label[:n], 0), file.Close())
}

func openPath(f *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(f.Fd())) }
