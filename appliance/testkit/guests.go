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
//
// Guests often wait for minutes, so a core that stays idle is given out a second time.
func Guests(t testing.TB, n int) {
	t.Helper()
	Slow(t)
	dir := filepath.Join(os.TempDir(), fmt.Sprint("lpmos-cores-", os.Getuid()))
	host{dir, runtime.NumCPU(), idleTime}.admit(t, n)
}

// GuestCPU is the x86-64 model that QEMU emulates fastest, without cmpxchg16b. In QEMU 7.2, that instruction can corrupt
// the flags, which makes a kernel panic once in a few hundred boots. Systems that need x86-64-v2 do not start on it.
const GuestCPU = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+rdrand,-svm,-cx16"

// host limits concurrent guests with two slots per core. The slots are file locks, so the kernel releases them no matter
// how a test exits.
type host struct {
	dir   string
	cores int
	idle  func() time.Duration // summed over the cores, since any fixed moment
}

// idleWindow is long enough for the test that was admitted last to start its guests.
const idleWindow = 5 * time.Second

func (h host) admit(t testing.TB, guests int) {
	t.Helper()
	// Only one test at a time waits for slots, so that small tests cannot starve a large test.
	queue := lock(t, filepath.Join(h.dir, "queue"))
	defer func() { _ = queue.Close() }()
	wanted := min(guests, h.cores)
	since, idleBefore := time.Now(), h.idle()
	for !h.take(t, wanted, h.cores) {
		time.Sleep(100 * time.Millisecond)
		if time.Since(since) < idleWindow {
			continue
		}
		halfACoreWasIdle := h.idle()-idleBefore > time.Since(since)/2
		if halfACoreWasIdle && h.take(t, wanted, 0) {
			return
		}
		since, idleBefore = time.Now(), h.idle()
	}
}

// take acquires the wanted number of slots if at least spare slots would remain free. Otherwise it acquires none.
func (h host) take(t testing.TB, wanted, spare int) bool {
	t.Helper()
	var free []*os.File
	for seat := range 2 * h.cores {
		f := openLock(t, filepath.Join(h.dir, fmt.Sprint(seat)))
		if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
			_ = f.Close()
			continue
		}
		free = append(free, f)
	}
	enough := len(free) >= wanted+spare
	for i, f := range free {
		if enough && i < wanted {
			t.Cleanup(func() { _ = f.Close() })
		} else {
			_ = f.Close()
		}
	}
	return enough
}

// idleTime is zero on a host that does not tell, which then counts as busy.
func idleTime() time.Duration {
	var up, idle float64
	text, _ := os.ReadFile("/proc/uptime")
	_, _ = fmt.Sscan(string(text), &up, &idle)
	return time.Duration(idle * float64(time.Second))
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
