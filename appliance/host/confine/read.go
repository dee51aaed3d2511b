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
	denied := make(chan bool)
	go func() {
		runtime.LockOSThread() // never unlocked, so nothing else runs with the changed ids
		if errors.Join(unix.Setgroups(groups), unix.Setfsgid(u.GID), unix.Setfsuid(u.UID)) != nil {
			denied <- false
			return
		}
		f, err := os.Open(file)
		if err == nil {
			f.Close()
		}
		denied <- errors.Is(err, os.ErrPermission)
	}()
	return <-denied
}
