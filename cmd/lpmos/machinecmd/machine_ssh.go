package machinecmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func machineSSH(node *cli.Node) *cobra.Command {
	var flags sshFlags
	cmd := &cobra.Command{Use: "ssh [USER@]MACHINE [COMMAND…]", Short: "Log in to a machine, or run a command on it",
		Long: "Runs your ssh with the machine's address, user and port. It trusts only the host keys that the installed OS reported, " +
			"or those of the rescue system while that runs. Your ssh configuration applies, but cannot turn off this check.\n\n" +
			"Flags go before the machine, because everything after it is the remote command. " +
			"The exit code is that of ssh: the remote command's, or 255 if the login fails.",
		Example: `  lpmos machine ssh web-01
  lpmos machine ssh -t ops@web-01 sudo journalctl -f
  # Copy files
  rsync -a -e 'lpmos machine ssh' site/ web-01:site/`,
		Annotations: map[string]string{cli.RunsSSH: "true"},
		Args: func(cmd *cobra.Command, args []string) error {
			return cli.Exactly(1, "a machine ID, name, MAC address or serial number")(cmd, args[:min(len(args), 1)])
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			user, name, err := splitDestination(args[0], flags.user)
			if err != nil {
				return err
			}
			command := args[1:]
			if len(command) > 0 && command[0] == "--" { // ssh allows it there too
				command = command[1:]
			}
			var m types.Machine
			find := node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) (err error) {
				m, err = c.Machine(cmd.Context(), id)
				return err
			})
			if err := find(cmd, []string{name}); err != nil {
				return err
			}
			flags.user = user
			return logIn(cmd, m, flags, command)
		}}
	f := cmd.Flags()
	f.SetInterspersed(false)
	f.StringVarP(&flags.user, "user", "l", "", "log in as this `user` (default: the user of the install)")
	f.Uint16VarP(&flags.port, "port", "p", 0, "SSH `port` (default: the port of the install)")
	f.StringArrayVarP(&flags.identities, "identity", "i", nil, "private key `FILE`; can be repeated")
	f.StringArrayVarP(&flags.options, "option", "o", nil, "ssh `option`, such as ProxyJump=bastion; can be repeated")
	f.BoolVarP(&flags.tty, "tty", "t", false, "allocate a terminal for the command")
	return cmd
}

// splitDestination splits at the last @, as ssh does, because a user may be ada@example.org.
func splitDestination(destination, userFlag string) (user, name string, err error) {
	user, name = userFlag, destination
	if at := strings.LastIndex(destination, "@"); at >= 0 {
		user, name = destination[:at], destination[at+1:]
	}
	switch {
	case name == "", user == "" && name != destination:
		err = fmt.Errorf("invalid destination %.80q; use MACHINE or USER@MACHINE", destination)
	case userFlag != "" && userFlag != user:
		err = errors.New("specify the user either with -l or as USER@MACHINE, not both")
	case strings.HasPrefix(user, "-"):
		err = fmt.Errorf("invalid user %.80q: it cannot start with a dash", user)
	default:
		return user, name, nil
	}
	return "", "", &cli.UsageError{Err: err}
}

func logIn(cmd *cobra.Command, m types.Machine, flags sshFlags, command []string) error {
	ssh, err := newSSHClient(m.ID, flags)
	if err != nil {
		return err
	}
	defer ssh.close()
	login, problem := m.Login, checkLogin(m, m.Login)
	if m.Rescue != nil {
		// The node does not see a reboot from the rescue system straight to the disk.
		hasLeftRescue := problem == nil && ssh.answers(cmd.Context(), login)
		if !hasLeftRescue {
			login, problem = m.Rescue, checkLogin(m, m.Rescue)
		}
	}
	if problem != nil {
		return problem
	}
	user := cmp.Or(flags.user, login.User)
	if user == "" {
		return fmt.Errorf("the user of machine %s is not known; specify it as USER@%[1]s", m.Name)
	}
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	code, err := ssh.run(cmd, login, user, command)
	if err != nil || code == cli.ExitOK {
		return err
	}
	if code == cli.ExitSSH {
		cli.OptionalRows(cmd.ErrOrStderr(), "hint:", whyNoAnswer(m))
	}
	return &cli.ExitStatus{Code: code}
}

// checkLogin says why a login cannot be used. It may be nil.
func checkLogin(m types.Machine, login *types.Login) error {
	state := fmt.Sprintf("its state is %s (%s)", cli.StateWord(m), cli.MachineDetail(m, time.Now()))
	name := cli.ShellQuoted(m.Name)
	if login == nil {
		return &cli.Hinted{Err: fmt.Errorf("machine %s has no OS that LPMOS installed, and no rescue system has reported; %s", m.Name, state),
			Hint: "follow an install or boot with lpmos watch " + name + ", or start the rescue system with lpmos machine boot " + name + " rescue"}
	}
	_, notAnAddress := netip.ParseAddr(login.Address)
	switch {
	case login.NoSSH:
		return fmt.Errorf("machine %s has no SSH login: %s", m.Name, login.Text)
	case notAnAddress != nil:
		return &cli.Hinted{Err: fmt.Errorf("the IP address of machine %s is not known; %s", m.Name, state),
			Hint: "look it up on the console: lpmos machine console " + name}
	case len(login.HostKeys) == 0 && m.Booted && m.Rescue == nil:
		return &cli.Hinted{Err: fmt.Errorf("machine %s has booted without reporting an SSH host key", m.Name),
			Hint: "check the key yourself: " + login.Text}
	case len(login.HostKeys) == 0:
		return &cli.Hinted{Err: fmt.Errorf("machine %s has not reported an SSH host key; %s", m.Name, state),
			Hint: "wait for its first boot with lpmos watch " + name + ", or check the key yourself: " + login.Text}
	case login.KeysUnverified:
		return &cli.Hinted{Err: fmt.Errorf("the host key of machine %s was read from its SSH port, and is not verified", m.Name),
			Hint: "check the key yourself: " + login.Text}
	}
	return nil
}

// whyNoAnswer is "" if the node knows of no reason. Its knowledge may be out of date, so ssh is tried anyway.
func whyNoAnswer(m types.Machine) string {
	bootedAgent := m.Rescue == nil && m.Installed != nil && m.ReportedAt.After(m.Installed.At)
	switch {
	case m.Power.State == "off":
		return "machine " + m.Name + " is powered off; run lpmos machine power " + cli.ShellQuoted(m.Name) + " on"
	case bootedAgent && time.Since(m.ContactAt) < 2*time.Minute:
		return "machine " + m.Name + " is running the agent, which has no SSH server; see lpmos machine show " + cli.ShellQuoted(m.Name)
	}
	return ""
}
