package confine

import (
	"errors"
	"os"
	"os/user"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// Groups returns the user's supplementary groups. systemd gives them to a service; Become does not.
func (u User) Groups() (ids []int) {
	names, _ := (&user.User{Username: u.Name, Gid: strconv.Itoa(u.GID)}).GroupIds() // a user without a name has none
	for _, name := range names {
		if id, err := strconv.Atoi(name); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// Denied reports whether the user, with these supplementary groups, is forbidden to read a file. It
// asks the kernel, so that ACLs, links and the directories above count. Only root can find out: for
// anybody else the answer is false.
func Denied(u User, groups []int, file string) bool {
	return onSpareThread(func() bool {
		if errors.Join(unix.Setgroups(groups), unix.Setfsgid(u.GID), unix.Setfsuid(u.UID)) != nil {
			return false
		}
		f, err := os.Open(file)
		if err == nil {
			_ = f.Close() // nothing was written
		}
		return errors.Is(err, os.ErrPermission)
	})
}

// onSpareThread runs f on a thread that ends with it, so that f may change the thread's ids.
func onSpareThread(f func() bool) bool {
	result := make(chan bool)
	go func() {
		runtime.LockOSThread() // never unlocked after f: the runtime throws the thread away
		if unix.Gettid() != unix.Getpid() {
			result <- f()
			return
		}
		// The main thread cannot end, and its ids are those that the process shows. While it is locked
		// here, f gets another.
		defer runtime.UnlockOSThread()
		result <- onSpareThread(f)
	}()
	return <-result
}
