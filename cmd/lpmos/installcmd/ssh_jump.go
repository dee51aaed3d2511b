package installcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain/userssh"
)

// jumpLoginPause follows a failed login. It is longer than sshd's penalty for one, so that those never add up.
const jumpLoginPause = 6 * time.Second

// jumpHost keeps one login to a jump host, as a ControlMaster, for all connections through it.
type jumpHost struct {
	args   []string // for ssh, with the host
	socket string   // empty where ssh cannot share a login, as on Windows

	mu       sync.Mutex
	failure  error // of the last login
	failedAt time.Time
}

// jumpHosts are those of one command.
type jumpHosts struct {
	mu    sync.Mutex
	hosts []*jumpHost
}

// jumpArgs returns the arguments with which ssh logs in to the last jump host, or nil if there is none.
func (p sshPath) jumpArgs() ([]string, error) {
	if p.option("proxyjump") == "" {
		command, err := p.expand(p.option("proxycommand"))
		return p.jumpArgsOfCommand(command), err
	}
	chain, err := p.expand(p.option("proxyjump"))
	if err != nil {
		return nil, err
	}
	comma := strings.LastIndexByte(chain, ',')
	last, err := parseDestination(chain[comma+1:])
	if err != nil {
		return nil, fmt.Errorf("invalid ProxyJump %q for %s", chain, p.alias)
	}
	if comma < 0 {
		return last.sshArgs(), nil
	}
	return append([]string{"-J", chain[:comma]}, last.sshArgs()...), nil
}

// jumpArgsOfCommand recognizes "ssh -W %h:%p HOST", the older way to write ProxyJump.
func (p sshPath) jumpArgsOfCommand(command string) []string {
	words := strings.Fields(command)
	at := slices.Index(words, "-W")
	if at < 1 || at == len(words)-1 || words[0] != "ssh" || strings.ContainsAny(command, shellSyntax) {
		return nil
	}
	isToHost := words[at+1] == p.address() || words[at+1] == "["+p.host+"]:"+p.port
	if !isToHost || slices.Contains(words, "-S") {
		return nil
	}
	return slices.Concat(words[1:at], words[at+2:])
}

func (all *jumpHosts) get(args []string) *jumpHost {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, j := range all.hosts {
		if slices.Equal(j.args, args) {
			return j
		}
	}
	j := &jumpHost{args: args}
	if runtime.GOOS != "windows" {
		// $TMPDIR may be too long for the name of a socket.
		if dir, err := os.MkdirTemp("/tmp", "lpmos-jump"); err == nil {
			j.socket = filepath.Join(dir, "control")
			_ = userssh.Caller(args...).Give(dir) // if this fails, ssh says that it cannot create the socket
		}
	}
	all.hosts = append(all.hosts, j)
	return j
}

func (all *jumpHosts) close() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, j := range all.hosts {
		if j.isShared() {
			_ = j.command(ctx, "-O", "exit").Run() // it also ends by itself when it is idle
			_ = os.RemoveAll(filepath.Dir(j.socket))
		}
	}
}

// isShared is false for nil.
func (j *jumpHost) isShared() bool { return j != nil && j.socket != "" }

func (j *jumpHost) command(ctx context.Context, options ...string) *exec.Cmd {
	common := []string{"-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=10", "-o", "ServerAliveCountMax=3",
		"-o", "RemoteCommand=none", "-o", "ClearAllForwardings=yes"}
	if j.isShared() {
		common = append(common, "-S", j.socket)
	}
	return userssh.Command(ctx, slices.Concat(options, common, j.args)...)
}

// logIn starts the shared connection unless it is running. ssh may ask at the terminal. It does nothing for nil.
func (j *jumpHost) logIn(ctx context.Context) error {
	if !j.isShared() {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if master, err := net.Dial("unix", j.socket); err == nil {
		return master.Close()
	}
	if time.Since(j.failedAt) < jumpLoginPause {
		return j.failure
	}
	_ = os.Remove(j.socket) // left by a master that was killed

	var stderr lastWords
	ssh := j.command(ctx, "-f", "-N", "-o", "ControlMaster=yes", "-o", "ControlPersist=300")
	ssh.Stderr = &stderr
	ssh.WaitDelay = 100 * time.Millisecond // the master may keep the pipe
	err := ssh.Run()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	j.failure = fmt.Errorf("cannot log in to the jump host: %w: %q", err, strings.TrimSpace(string(stderr)))
	j.failedAt = time.Now()
	return j.failure
}

func (j *jumpHost) dial(address string) (net.Conn, error) {
	options := []string{"-o", "ControlMaster=no", "-W", address}
	return startProxy(j.command(context.Background(), options...))
}
