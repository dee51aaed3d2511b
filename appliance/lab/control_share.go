//go:build linux

package lab

import (
	"fmt"
	"io"
	"net"
	"os"

	"github.com/lpmos/lpmos/agent/plain/userssh"
)

// Share lets another user reach the rack in dir, whose control socket is private, until stop is called. It returns
// the directory that this user passes to NewClient.
func Share(dir string, user userssh.User) (shared string, stop func(), err error) {
	shared, err = os.MkdirTemp(user.TempDir(), "lpmos-rack-")
	if err != nil {
		return "", nil, fmt.Errorf("cannot share the rack's control socket: %w", err)
	}
	listener, err := listenSocket(socketPath(shared))
	if err != nil {
		_ = os.RemoveAll(shared)
		return "", nil, err
	}
	stop = func() {
		_ = listener.Close()
		_ = os.RemoveAll(shared)
	}
	for _, path := range []string{socketPath(shared), shared} {
		if err := user.Give(path); err != nil {
			stop()
			return "", nil, fmt.Errorf("cannot share the rack's control socket: %w", err)
		}
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client, socketPath(dir))
		}
	}()
	return shared, stop, nil
}

// forward reports no errors, because the client sees its connection end.
func forward(client net.Conn, socket string) {
	defer func() { _ = client.Close() }()
	rack, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(rack, client)
		_ = rack.Close()
	}()
	_, _ = io.Copy(client, rack)
}
