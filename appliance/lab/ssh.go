//go:build linux

package lab

import (
	"errors"
	"os/exec"
	"strings"
)

// SSHCommand returns the path of the user's ssh and the options with which it goes through a proxy. That
// is a line for the shell, which gets the address and the port appended.
func SSHCommand(proxy string) ([]string, error) {
	ssh, err := exec.LookPath("ssh")
	if err != nil {
		return nil, errors.New(`ssh not found; install it with "apt-get install openssh-client"`)
	}
	return []string{ssh,
		"-o", "ProxyCommand=" + strings.ReplaceAll(proxy, "%", "%%") + " '%h' %p",
		"-o", "ControlPath=none", // a shared connection could be one to a real host of the same address
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR",
	}, nil
}
