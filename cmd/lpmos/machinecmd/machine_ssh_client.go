package machinecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/userssh"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

type sshFlags struct {
	user                string
	port                uint16
	identities, options []string
	tty                 bool
}

// sshClient runs the user's ssh with a known_hosts file of its own.
type sshClient struct {
	flags      sshFlags
	runsAs     userssh.User
	alias      string // the only host in the file
	knownHosts string
	signals    chan os.Signal
}

// noOtherTrust closes every other way in which ssh accepts a host, or skips its check.
var noOtherTrust = []string{
	"IgnoreUnknown=*", // not every ssh has all of these. It replaces the user's own list, so it has to cover that
	"KnownHostsCommand=none", "VerifyHostKeyDNS=no", "NoHostAuthenticationForLocalhost=no", "GSSAPIKeyExchange=no",
	"UpdateHostKeys=no", "CheckHostIP=no", "CanonicalizeHostname=no", "ControlMaster=no", "ControlPath=none",
}

func newSSHClient(machineID string, flags sshFlags) (*sshClient, error) {
	if _, err := exec.LookPath("ssh"); err != nil {
		return nil, &cli.Hinted{Err: fmt.Errorf("cannot run ssh: %w", err), Hint: "install the OpenSSH client"}
	}
	s := &sshClient{flags: flags, alias: "lpmos-" + machineID, signals: make(chan os.Signal, 1)}
	// No signal may end this process before it has removed the file.
	for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM} {
		if !signal.Ignored(sig) { // as under nohup
			signal.Notify(s.signals, sig)
		}
	}
	s.runsAs = userssh.Caller(s.args(&types.Login{})...)
	if err := s.trust(nil); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// trust replaces the known_hosts file by one with these keys. It is a new file, because root should not write to one
// that it has given to another user.
func (s *sshClient) trust(hostKeys []string) error {
	file, err := os.CreateTemp(s.runsAs.TempDir(), "lpmos-known-hosts-")
	if err != nil {
		return &cli.Hinted{Err: fmt.Errorf("cannot create a known_hosts file: %w", err), Hint: "set TMPDIR to a writable directory"}
	}
	_ = os.Remove(s.knownHosts) // there is none at first
	s.knownHosts = file.Name()
	var lines strings.Builder
	for _, key := range hostKeys {
		lines.WriteString(s.alias + " " + key + "\n")
	}
	_, err = file.WriteString(lines.String())
	if err := errors.Join(err, file.Close(), s.runsAs.Give(s.knownHosts)); err != nil {
		return fmt.Errorf("cannot write the host keys: %w", err)
	}
	return nil
}

func (s *sshClient) close() {
	_ = os.Remove(s.knownHosts) // it has only public keys
	signal.Stop(s.signals)
}

// args are the options up to the destination. For each option, ssh takes the first value, and reads its files last.
func (s *sshClient) args(login *types.Login, first ...string) (args []string) {
	// ssh splits these values at spaces, and expands % in the user's file.
	file := `"` + strings.ReplaceAll(filepath.ToSlash(s.knownHosts), `"`, `\"`) + `"`
	trust := []string{"HostKeyAlias=" + s.alias, "UserKnownHostsFile=" + strings.ReplaceAll(file, "%", "%%"), "GlobalKnownHostsFile=" + file}
	place := []string{"HostName=" + strings.ReplaceAll(login.Address, "%", "%%"), "Port=" + strconv.Itoa(cmp.Or(login.Port, 22))}
	if s.flags.port != 0 {
		args = append(args, "-p", strconv.Itoa(int(s.flags.port)))
	}
	for _, option := range slices.Concat(first, noOtherTrust, trust, s.flags.options, place) {
		args = append(args, "-o", option)
	}
	for _, identity := range s.flags.identities {
		args = append(args, "-i", identity)
	}
	return args
}

// answers reports whether the host at the login's address has one of its keys. It asks ssh, because only that knows
// the user's jump hosts. ssh records the key in the empty file, and gets no credentials to offer.
func (s *sshClient) answers(ctx context.Context, login *types.Login) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	args := s.args(login, "StrictHostKeyChecking=accept-new", "PreferredAuthentications=none", "BatchMode=yes", "ConnectTimeout=5",
		"ClearAllForwardings=yes", "ForwardAgent=no", "ForwardX11=no", "PermitLocalCommand=no", "RemoteCommand=none")
	_ = s.runsAs.Command(ctx, "ssh", append(args, "--", login.Address, "exit")...).Run() // the login is meant to fail
	seen, _ := os.ReadFile(s.knownHosts)                                                 // without it, nothing has answered
	return slices.ContainsFunc(login.HostKeys, func(key string) bool { return strings.Contains(string(seen), key) })
}

// run returns the exit code of ssh.
func (s *sshClient) run(cmd *cobra.Command, login *types.Login, user string, command []string) (int, error) {
	if err := s.trust(login.HostKeys); err != nil {
		return 0, err
	}
	args := s.args(login, "StrictHostKeyChecking=yes")
	if s.flags.tty {
		args = append(args, "-t")
	}
	// A cancelled context would kill ssh before it has restored the terminal, so it gets the signals instead.
	ssh := s.runsAs.Command(context.WithoutCancel(cmd.Context()), "ssh", slices.Concat(args, []string{"-l", user, "--", login.Address}, command)...)
	ssh.Stdin, ssh.Stdout, ssh.Stderr = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	if err := ssh.Start(); err != nil {
		return 0, fmt.Errorf("cannot run ssh: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- ssh.Wait() }()
	for {
		select {
		case sig := <-s.signals:
			_ = ssh.Process.Signal(sig) // Windows cannot, but its console has told ssh already
		case err := <-ended:
			return exitCode(err)
		}
	}
}

// exitCode is what a shell would report.
func exitCode(err error) (int, error) {
	exit, hasRun := errors.AsType[*exec.ExitError](err)
	if !hasRun {
		return 0, err
	}
	if status, known := exit.Sys().(syscall.WaitStatus); known && status.Signaled() {
		return 128 + int(status.Signal()), nil
	}
	return exit.ExitCode(), nil
}
