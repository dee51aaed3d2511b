//go:build system

package journey

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

//tier:no-qemu
func TestCaptureLeavesNothingBehindWhenInterrupted(t *testing.T) {
	t.Parallel()
	golden, tiny := goldenFiles(t), tinyImage(t)
	s := chrootSource(nodeOnly(t), golden)
	s.importImage("lab", tiny)
	older := s.digestOf("lab")
	s.do(syscall.Mount("work", s.work, "tmpfs", 0, "size=8g"))
	t.Cleanup(func() { s.do(syscall.Unmount(s.work, 0)) })
	resize := func(size string) { s.do(syscall.Mount("", s.work, "", syscall.MS_REMOUNT, "size="+size)) }
	ctrlC := func(cmd *exec.Cmd) { s.do(syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)) }

	// The kernel may name a file from the root of its filesystem.
	isOwn := func(file string) bool {
		return strings.HasPrefix(file, s.work) || strings.HasPrefix(file, "/lpmos-capture-")
	}

	const copying, preparing = "B of files", "installing cloud-init"
	for _, c := range []struct {
		name, when string
		act        func(*exec.Cmd)
		want       string
	}{
		{"a cut connection", copying, func(*exec.Cmd) { s.do(shell(`kill -9 "$(cat "$1"/ssh.pid)"`, s.home)) }, "the SSH connection was lost"},
		{"Ctrl-C during the copy", copying, ctrlC, ""},
		{"Ctrl-C during the preparation", preparing, ctrlC, ""},
		{"a killed command", copying, func(cmd *exec.Cmd) { s.do(cmd.Process.Kill()) }, ""},
		{"a full work directory", "copying the bootloader", func(*exec.Cmd) { resize("300m") }, "free space"},
	} {
		_, output, err := s.captureAndAct(c.when, c.act, "--as", "lab", "--replace")
		if err == nil || !strings.Contains(output, c.want) {
			t.Errorf("%s: the capture ended with %v, want a failure that says %q", c.name, err, c.want)
		}
		testkit.Until(t, "no loop device is left after "+c.name, func() bool { return !slices.ContainsFunc(loopFiles(), isOwn) })
		left, err := os.ReadDir(s.work)
		s.do(err)
		mounts, err := os.ReadFile("/proc/self/mountinfo")
		s.do(err)
		if len(left) > 0 || strings.Contains(string(mounts), s.work+"/") {
			t.Errorf("%s has left %v or a mount in the work directory", c.name, left)
		}
		if now := s.digestOf("lab"); now != older {
			t.Errorf("%s has changed image lab from %s to %s", c.name, older, now)
		}
	}

	// Too little space is known in advance.
	out, err := s.captureCommand("--as", "lab", "--replace", "--yes").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "is free") || strings.Contains(string(out), "copying") {
		t.Errorf("with too little space, the capture ended with %v:\n%s", err, out)
	}
	resize("8g")
	out, err = s.captureCommand("--as", "lab", "--replace").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "nothing was copied") {
		t.Errorf("without --yes or a terminal, the capture ended with %v:\n%s", err, out)
	}
}

// loopFiles names the files of all loop devices.
func loopFiles() (all []string) {
	names, _ := filepath.Glob("/sys/block/loop*/loop/backing_file") // the pattern is valid
	for _, name := range names {
		file, _ := os.ReadFile(name) // the device may be gone by now
		all = append(all, string(file))
	}
	return all
}
