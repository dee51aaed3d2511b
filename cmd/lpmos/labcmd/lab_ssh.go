//go:build linux

package labcmd

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/userssh"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func labSSH(dir *string) *cobra.Command {
	cmd := &cobra.Command{Use: "ssh USER@ADDRESS [ARGUMENT…]", Short: "Log in to an installed machine in the rack over SSH",
		Long: "Runs ssh with your keys, tunneled into the rack's private network. Arguments after the address are\n" +
			"passed to ssh. Host keys are not checked or saved, because they change with every install.",
		Example: "  lpmos lab ssh debian@10.77.0.100\n" +
			"  # Run a command, using a different key\n" +
			"  lpmos lab ssh debian@10.77.0.100 -i key hostname",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return &cli.UsageError{Err: errors.New("specify USER@ADDRESS, as shown by lpmos machine show")}
			}
			if _, err := lab.NewClient(*dir).State(cmd.Context()); err != nil {
				return err
			}
			if user := userssh.Caller(args...); user.IsOther() {
				return labSSHAs(cmd, user, *dir, args)
			}
			ssh, err := sshIntoRack(*dir)
			if err != nil {
				return err
			}
			return syscall.Exec(ssh[0], append(ssh, args...), os.Environ())
		}}
	cmd.Flags().SetInterspersed(false)
	return cmd
}

func sshIntoRack(dir string) ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return lab.SSHCommand(cli.SingleQuoted(self) + " lab connect --dir " + cli.SingleQuoted(dir))
}

// labSSHAs stays while ssh runs, because the user's proxy command cannot reach a rack that belongs to root.
func labSSHAs(cmd *cobra.Command, user userssh.User, dir string, args []string) error {
	shared, stop, err := lab.Share(dir, user)
	if err != nil {
		return err
	}
	defer stop()
	words, err := sshIntoRack(shared)
	if err != nil {
		return err
	}
	ssh := user.Command(cmd.Context(), words[0], append(words[1:], args...)...)
	ssh.Stdin, ssh.Stdout, ssh.Stderr = os.Stdin, os.Stdout, os.Stderr
	ssh.Cancel = func() error { return ssh.Process.Signal(syscall.SIGTERM) } // so that it restores the terminal
	err = ssh.Run()
	if exit, hasRun := errors.AsType[*exec.ExitError](err); hasRun && exit.Exited() {
		return &cli.ExitStatus{Code: exit.ExitCode()}
	}
	return err
}

// labConnect is the ProxyCommand of lab ssh.
func labConnect(dir *string) *cobra.Command {
	return &cobra.Command{Use: "connect ADDRESS PORT", Hidden: true, Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			to, err := netip.ParseAddrPort(net.JoinHostPort(args[0], args[1]))
			if err != nil {
				return &cli.Hinted{Err: fmt.Errorf("invalid IP address %q", args[0]), Hint: "lpmos machine list shows the address of each machine"}
			}
			return lab.NewClient(*dir).Connect(cmd.Context(), to, cmd.InOrStdin(), cmd.OutOrStdout())
		}}
}
