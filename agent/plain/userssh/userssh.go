// Package userssh starts the OpenSSH client for the person who typed the command. Under sudo, that is not root: their
// keys, host aliases and known hosts are in their own home directory.
package userssh

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// User is the account that ssh runs as. The zero value is the account of this process.
type User struct {
	uid, gid   uint32
	groups     []uint32
	name, home string
}

// Command returns the command that runs ssh with args as the Caller.
func Command(ctx context.Context, args ...string) *exec.Cmd {
	return Caller(args...).Command(ctx, "ssh", args...)
}

// Caller returns the user who ran this program with sudo. It returns the zero User without sudo, and if sshArgs name
// a key file that only root can read.
func Caller(sshArgs ...string) User {
	if os.Geteuid() != 0 {
		return User{}
	}
	u := sudoUser(os.Getenv, os.Args[0])
	if u.IsOther() && slices.ContainsFunc(keyFiles(sshArgs), u.isDenied) {
		return User{}
	}
	return u
}

func sudoUser(getenv func(string) string, program string) User {
	uid, uidErr := strconv.ParseUint(getenv("SUDO_UID"), 10, 32)
	gid, gidErr := strconv.ParseUint(getenv("SUDO_GID"), 10, 32)
	if uidErr != nil || gidErr != nil || uid == 0 {
		return User{}
	}
	// A root shell from sudo -i passes these variables on too, but whoever works in it expects root's keys.
	command := strings.Fields(getenv("SUDO_COMMAND"))
	isProgram := func(word string) bool { return filepath.Base(word) == filepath.Base(program) }
	if len(command) > 0 && !slices.ContainsFunc(command, isProgram) {
		return User{}
	}
	u := User{uid: uint32(uid), gid: uint32(gid), name: getenv("SUDO_USER"), home: getenv("SUDO_HOME")}
	account, err := user.LookupId(strconv.FormatUint(uid, 10))
	if err != nil {
		return u // a static program cannot see LDAP users, but ssh looks up the home directory itself
	}
	u.home = cmp.Or(u.home, account.HomeDir)
	groups, _ := account.GroupIds() // ssh rarely needs more than the primary group
	for _, group := range groups {
		if id, err := strconv.ParseUint(group, 10, 32); err == nil {
			u.groups = append(u.groups, uint32(id))
		}
	}
	return u
}

// IsOther reports whether u is another account than that of this process.
func (u User) IsOther() bool { return u.uid != 0 }

// Command returns a command that runs as u: ssh, or a proxy command from ssh's configuration.
func (u User) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	if !u.IsOther() {
		return cmd
	}
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "HOME=") })
	cmd.Env = append(cmd.Env, "USER="+u.name, "LOGNAME="+u.name)
	if u.home != "" {
		cmd.Env = append(cmd.Env, "HOME="+u.home)
	}
	u.setCredential(cmd)
	return cmd
}

// TempDir is a directory for temporary files that u can reach. Root's TMPDIR may be private.
func (u User) TempDir() string {
	if u.IsOther() {
		return "/tmp"
	}
	return os.TempDir()
}

// Give makes u the owner of a file that this process has created for ssh.
func (u User) Give(path string) error {
	if !u.IsOther() {
		return nil
	}
	return os.Lchown(path, int(u.uid), int(u.gid))
}

// isDenied reports whether a file exists that u cannot read. Only a process of that user can tell, because of ACLs
// and the directories above the file.
func (u User) isDenied(path string) bool {
	if _, err := os.Stat(path); err != nil {
		return false
	}
	return u.Command(context.Background(), "test", "-r", path).Run() != nil
}
