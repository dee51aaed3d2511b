//go:build linux

package labcmd

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"

	"github.com/spf13/cobra"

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
			self, err := os.Executable()
			if err != nil {
				return err
			}
			ssh, err := lab.SSHCommand(cli.SingleQuoted(self) + " lab connect --dir " + cli.SingleQuoted(*dir))
			if err != nil {
				return err
			}
			return syscall.Exec(ssh[0], append(ssh, args...), os.Environ())
		}}
	cmd.Flags().SetInterspersed(false)
	return cmd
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
