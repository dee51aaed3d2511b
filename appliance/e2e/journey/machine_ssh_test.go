//go:build system

package journey

import (
	"crypto/ed25519"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// machineSSH is lpmos machine ssh for a user whose configuration would accept any host, and never prompts.
func (r *rack) machineSSH(key sshKey, args ...string) *exec.Cmd {
	program, err := exec.LookPath("ssh")
	r.do(err)
	dir := r.t.TempDir()
	config := fmt.Sprintf("IdentityFile %s\nBatchMode yes\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n", key.file)
	r.do(os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600))
	script := fmt.Sprintf("#!/bin/sh\nexec nsenter -t %d -n %s -F %s/config \"$@\"\n", r.state().Nodes[0].PID, program, dir)
	r.do(os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o755))
	cmd := r.lpmos(append([]string{"machine", "ssh"}, args...)...)
	cmd.Env = append(cmd.Env, "PATH="+dir+":"+os.Getenv("PATH"))
	return cmd
}

// logInByName returns the machine's host key. ssh must print nothing else, such as a warning.
func (s *mirrored) logInByName() string {
	s.t.Helper()
	out := s.run(s.machineSSH(s.key, s.machineOf(s.mac).Name, "cat", "/etc/ssh/ssh_host_ed25519_key.pub"))
	if !strings.HasPrefix(out, "ssh-ed25519 ") || strings.Count(out, "\n") != 1 {
		s.t.Errorf("machine ssh prints %q", out)
	}
	return out
}

// refuseAnotherHost gives the address of the machine, which is off, to a host that would let anybody in.
func (s *mirrored) refuseAnotherHost() {
	s.t.Helper()
	_, private, err := ed25519.GenerateKey(nil)
	s.do(err)
	key, err := ssh.NewSignerFromKey(private)
	s.do(err)
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(key)

	address := s.machineOf(s.mac).Addresses[s.mac]
	s.run(s.besideNode("ip", "address", "add", address+"/32", "dev", "lo"))
	defer s.run(s.besideNode("ip", "address", "del", address+"/32", "dev", "lo"))
	var listener net.Listener
	s.do(netns.Do(open(s.t, fmt.Sprintf("/proc/%d/ns/net", s.state().Nodes[0].PID)), func() error {
		listener, err = new(net.ListenConfig).Listen(s.ctx, "tcp", address+":22")
		return err
	}))
	defer func() { _ = listener.Close() }()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_, _, _, _ = ssh.NewServerConn(conn, config) // ssh reports the result
			_ = conn.Close()
		}
	}()
	s.rack.expect(s.machineSSH(s.key, s.id, "true"), 255, ssh.FingerprintSHA256(key.PublicKey()), "Host key verification failed")
}
