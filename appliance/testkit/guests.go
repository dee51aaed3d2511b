package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// Guests waits until the host has a core for each of n emulated machines, and keeps those cores until the
// test ends. All test processes of a user share them. A test with more guests than there are cores gets
// them all. A test calls it once, and its subtests then do not: they would wait for their own parent.
func Guests(t testing.TB, n int) {
	t.Helper()
	Slow(t)
	admit(t, filepath.Join(os.TempDir(), fmt.Sprint("lpmos-cores-", os.Getuid())), runtime.NumCPU(), n)
}

// admit takes cores as locks on files, which the kernel gives back however a test ends.
func admit(t testing.TB, dir string, cores, n int) {
	t.Helper()
	// One test gathers cores at a time, or two could each hold half of what they need.
	queue := lock(t, filepath.Join(dir, "queue"))
	defer func() { _ = queue.Close() }()
	wanted := min(n, cores)
	for core := 0; wanted > 0; core = (core + 1) % cores {
		f := openLock(t, filepath.Join(dir, fmt.Sprint(core)))
		if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
			_ = f.Close()
			time.Sleep(20 * time.Millisecond)
			continue
		}
		t.Cleanup(func() { _ = f.Close() })
		wanted--
	}
}

// lock waits for a file's lock, which lasts until the file is closed.
func lock(t testing.TB, path string) *os.File {
	t.Helper()
	f := openLock(t, path)
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatalf("lock %s: %v", path, err)
	}
	return f
}

func openLock(t testing.TB, path string) *os.File {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	return f
}
