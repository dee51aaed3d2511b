package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// throttledLoop puts a loop device on a file, for as long as the rack lasts. Processes that are given
// to adopt write it, and read it, at that many bytes a second.
func throttledLoop(r *rack, file string, speed int) (device string, adopt func(*process) error, err error) {
	out, err := exec.Command("losetup", "--find", "--show", "--direct-io=on", file).CombinedOutput()
	if err != nil {
		return "", nil, fmt.Errorf("losetup: %w: %s", err, out)
	}
	device = strings.TrimSpace(string(out))
	r.onClose(func() { _ = exec.Command("losetup", "--detach", device).Run() })
	var info unix.Stat_t
	if err := unix.Stat(device, &info); err != nil {
		return "", nil, err
	}

	root, limits := "/sys/fs/cgroup", map[string]string{"io.max": fmt.Sprintf("rbps=%d wbps=%d", speed, speed)}
	if _, err := os.Stat(root + "/blkio"); err == nil { // cgroup v1
		root += "/blkio"
		limits = map[string]string{"blkio.throttle.read_bps_device": strconv.Itoa(speed), "blkio.throttle.write_bps_device": strconv.Itoa(speed)}
	}
	group, err := os.MkdirTemp(root, "bench-rack")
	if err != nil {
		return "", nil, err
	}
	r.onClose(func() { os.Remove(group) })
	for name, limit := range limits {
		line := fmt.Appendf(nil, "%d:%d %s", unix.Major(info.Rdev), unix.Minor(info.Rdev), limit)
		if err := os.WriteFile(filepath.Join(group, name), line, 0); err != nil {
			return "", nil, fmt.Errorf("throttle %s: %w", device, err)
		}
	}
	return device, func(p *process) error {
		return os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(strconv.Itoa(p.cmd.Process.Pid)), 0)
	}, nil
}
