package confine

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
	"kernel.org/pub/linux/libs/security/libcap/psx"
)

// Kept are the capabilities of a node that is not root: ports below 1024, and
// packets to machines that have no address yet.
var Kept = []int{unix.CAP_NET_BIND_SERVICE, unix.CAP_NET_RAW}

// keptSet is Kept as the kernel writes it; both are among the first 32.
func keptSet() (set uint32) {
	for _, c := range Kept {
		set |= 1 << c
	}
	return set
}

// Become switches every thread to the user. It retains only the capabilities in Kept, with no way to
// gain more. It requires root.
func Become(u User) error {
	if u.Root() {
		return errors.New("cannot drop privileges: the target user is root")
	}
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var have [2]unix.CapUserData
	if err := unix.Capget(&header, &have[0]); err != nil {
		return fmt.Errorf("cannot switch to %s: failed to read capabilities: %w", u, err)
	}
	// Otherwise changing the user drops all capabilities.
	if err := everyThread(unix.SYS_PRCTL, unix.PR_SET_KEEPCAPS, 1, 0); err != nil {
		return fmt.Errorf("cannot switch to %s: failed to retain capabilities: %w", u, err)
	}
	for c := 0; c <= unix.CAP_LAST_CAP; c++ {
		if keptSet()&(1<<c) != 0 && c < 32 {
			continue
		}
		err := everyThread(unix.SYS_PRCTL, unix.PR_CAPBSET_DROP, uintptr(c), 0)
		if err != nil && !errors.Is(err, unix.EINVAL) { // a kernel older than this list
			return fmt.Errorf("cannot switch to %s: failed to drop capability %d: %w", u, c, err)
		}
	}
	if err := syscall.Setgroups([]int{}); err != nil {
		return fmt.Errorf("cannot switch to %s: failed to drop supplementary groups: %w", u, err)
	}
	if err := syscall.Setresgid(u.GID, u.GID, u.GID); err != nil {
		return fmt.Errorf("cannot switch to %s: failed to set GID %d: %w", u, u.GID, err)
	}
	if err := syscall.Setresuid(u.UID, u.UID, u.UID); err != nil {
		return fmt.Errorf("cannot switch to %s: %w; if this UID is unavailable, choose another with --user", u, err)
	}
	kept := have[0].Permitted & keptSet()
	set := [2]unix.CapUserData{{Effective: kept, Permitted: kept}}
	if err := everyThread(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&set[0])), 0); err != nil {
		return fmt.Errorf("cannot switch to %s: failed to set the required capabilities: %w", u, err)
	}
	if err := everyThread(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0); err != nil {
		return fmt.Errorf("cannot switch to %s: failed to set no_new_privs: %w", u, err)
	}
	var left [2]unix.CapUserData
	if err := unix.Capget(&header, &left[0]); err != nil || left != set {
		return fmt.Errorf("cannot switch to %s: capabilities are %+v, expected %+v (%v)", u, left, set, err)
	}
	return CloseMemory()
}

// Held names those of Kept that this process has. A container may have been given fewer.
func Held() string {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var have [2]unix.CapUserData
	if err := unix.Capget(&header, &have[0]); err != nil {
		return "unknown"
	}
	names := map[int]string{unix.CAP_NET_BIND_SERVICE: "net_bind_service", unix.CAP_NET_RAW: "net_raw"}
	var held []string
	for _, c := range Kept {
		if have[0].Effective&(1<<c) != 0 {
			held = append(held, names[c])
		}
	}
	return cmp.Or(strings.Join(held, ","), "none")
}

// CloseMemory disables ptrace and core dumps, because this process holds keys.
func CloseMemory() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("cannot disable core dumps and ptrace: %w", err)
	}
	return nil
}

// everyThread makes a system call on all threads, because privileges are per thread. Go can do that
// only without cgo, which a plain go install turns on. psx does it for both, and ends the process if
// the threads' results differ.
//
//go:uintptrescapes
func everyThread(call, a, b, c uintptr) error {
	// With six arguments, because prctl checks that the unused ones are zero.
	if _, _, errno := psx.Syscall6(call, a, b, c, 0, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
