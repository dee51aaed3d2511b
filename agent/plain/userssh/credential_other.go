//go:build !unix

package userssh

import "os/exec"

// setCredential is never reached, because there is no root here.
func (User) setCredential(*exec.Cmd) {}
