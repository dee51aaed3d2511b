package prepare

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const loopControl = "/dev/loop-control"

// Attach is attach for a caller that can still see the host's /dev.
func Attach(file *os.File, node string, start, size int64, sector int) (*os.File, error) {
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = control.Close() }() // nothing was written
	return attach(control, file, node, start, size, sector)
}

// attach makes a part of a file the block device node. The kernel detaches it once the returned file is
// closed and nothing has it mounted, even if this process is killed.
func attach(control, file *os.File, node string, start, size int64, sector int) (*os.File, error) {
	config := unix.LoopConfig{Fd: uint32(file.Fd()), Size: uint32(sector),
		Info: unix.LoopInfo64{Offset: uint64(start), Sizelimit: uint64(size), Flags: unix.LO_FLAGS_AUTOCLEAR}}
	for range 100 {
		loop, err := openFreeLoop(control, node)
		if err != nil {
			return nil, fmt.Errorf("cannot open a loop device: %w", err)
		}
		err = unix.IoctlLoopConfigure(int(loop.Fd()), &config)
		if err == nil {
			return loop, nil
		}
		_ = loop.Close()
		_ = os.Remove(node)
		if !errors.Is(err, unix.EBUSY) { // busy means that another program was quicker
			return nil, fmt.Errorf("cannot attach a loop device (requires Linux 5.8 or newer): %w", err)
		}
	}
	return nil, errors.New("the available loop devices were claimed by other processes; try again")
}

func openFreeLoop(control *os.File, node string) (*os.File, error) {
	n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, err
	}
	numbers, err := os.ReadFile(fmt.Sprintf("/sys/block/loop%d/dev", n))
	if err != nil {
		return nil, err
	}
	var major, minor uint32
	_, err = fmt.Sscanf(strings.TrimSpace(string(numbers)), "%d:%d", &major, &minor)
	if err != nil {
		return nil, err
	}
	err = unix.Mknod(node, unix.S_IFBLK|0o600, int(unix.Mkdev(major, minor)))
	if err != nil {
		return nil, err
	}
	return os.OpenFile(node, os.O_RDWR, 0)
}
