//go:build unix

package userssh

import (
	"os/exec"
	"runtime"
	"syscall"
)

func (u User) setCredential(cmd *exec.Cmd) {
	groups := u.groups
	if runtime.GOOS == "darwin" {
		groups = groups[:min(len(groups), 16)] // setgroups fails with more
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: u.uid, Gid: u.gid, Groups: groups}}
}
