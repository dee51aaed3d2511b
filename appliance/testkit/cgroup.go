package testkit

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// OwnCgroup makes a command start in a new cgroup. Use it for systemd-nspawn --keep-unit, which otherwise puts the
// containers of all tests in one cgroup, where they delete each other's services.
func OwnCgroup(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	path, err := os.MkdirTemp(currentCgroup(t), "lpmos-test-")
	if err != nil {
		t.Fatalf("cannot create a cgroup: %v", err)
	}
	t.Cleanup(func() {
		removeCgroup(path)
		// On a host with both cgroup versions, systemd mirrors its tree in version 1.
		removeCgroup(strings.Replace(path, "/unified/", "/systemd/", 1))
	})
	dir, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.UseCgroupFD = true
	cmd.SysProcAttr.CgroupFD = int(dir.Fd())
}

// currentCgroup returns the directory of this process's version 2 cgroup.
func currentCgroup(t testing.TB) string {
	t.Helper()
	list, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	_, own, _ := strings.Cut("\n"+string(list), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		var stat unix.Statfs_t
		if unix.Statfs(mount, &stat) == nil && stat.Type == unix.CGROUP2_SUPER_MAGIC {
			return filepath.Join(mount, own)
		}
	}
	t.Skip("this test needs cgroup version 2")
	return ""
}

// removeCgroup removes children first. The files in a cgroup cannot be deleted, and go with their directory.
func removeCgroup(path string) {
	var dirs []string
	_ = filepath.WalkDir(path, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			dirs = append(dirs, name)
		}
		return nil
	})
	for _, dir := range slices.Backward(dirs) {
		_ = os.Remove(dir)
	}
}
