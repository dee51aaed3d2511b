package powercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/peoplecmd"
	"github.com/lpmos/lpmos/ui/api/types"
)

// namesHost reports whether text is the host's address, with or without its protocol and port.
func namesHost(text string, h types.DiscoveredHost) bool {
	_, withPort, _ := strings.Cut(h.Address, "://")
	ip := strings.Trim(withPort, "[]")
	if at, err := netip.ParseAddrPort(withPort); err == nil {
		ip = at.Addr().String()
	}
	return text == h.Address || text == withPort || text == ip
}

// checkExceptions keeps a typing mistake from sending the password to a host that was meant to be spared.
func (f *discoverFlags) checkExceptions(hosts []types.DiscoveredHost) error {
	for _, text := range f.except {
		if !slices.ContainsFunc(hosts, func(h types.DiscoveredHost) bool { return namesHost(text, h) }) {
			return &cli.UsageError{Err: fmt.Errorf("--except %s: host not found in the scan results; no password was sent", text)}
		}
	}
	return nil
}

// whyNot returns the reason not to log in at a host, if there is one.
func (f *discoverFlags) whyNot(h types.DiscoveredHost) string {
	switch {
	case h.Problem != "":
		return h.Problem
	case slices.ContainsFunc(f.except, func(text string) bool { return namesHost(text, h) }):
		return "excluded by --except"
	case h.Machine != "" && !f.all:
		return "already assigned to " + h.Machine
	}
	return ""
}

func (f *discoverFlags) showHosts(w io.Writer, hosts []types.DiscoveredHost) {
	cli.Header(w, "HOST", "IDENTITY", "CERTIFICATE", "LOG IN")
	for _, h := range hosts {
		logIn := "yes"
		if why := f.whyNot(h); why != "" {
			logIn = "no: " + why
		} else if h.Line > 0 {
			logIn = fmt.Sprintf("yes: line %d, by %s", h.Line, h.MatchedBy)
		}
		cli.Row(w, h.Address, h.Says, h.Pin[:min(len(h.Pin), 16)], logIn)
	}
}

// agree has the admin agree to the hosts: by typing the password for them, or else their number.
func (f *discoverFlags) agree(cmd *cobra.Command, d types.BMCDiscovery, login *types.BMCLogin) error {
	n, given := len(login.Hosts), cmd.Flag("confirm-hosts")
	want, action := strconv.Itoa(n), f.loginAction("the password", n)
	if given.Changed && given.Value.String() != want {
		return &cli.ConflictError{Err: fmt.Errorf("this would %s, but --confirm-hosts is %s; no password was sent", action, given.Value)}
	}
	f.announceChanges(cmd.ErrOrStderr())
	isStored := d.User != "" && cmp.Or(f.user, d.User) == d.User
	if f.file == "" && f.list == nil && (f.ask || !isStored) {
		return askAccount(cmd, cmp.Or(f.user, d.User), login)
	}
	if given.Changed {
		return nil
	}
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; no password was sent")}, Hint: "use --confirm-hosts " + want + " to " + action}
	}
	if f.file == "" {
		action = f.loginAction("the stored password for "+strings.Map(cli.Harmless, d.User), n)
	}
	answer, err := cli.PromptLine(cmd, "\nType "+want+" to "+action+": ")
	if err == nil && answer != want {
		err = fmt.Errorf("confirmation did not match %d; no password was sent", n)
	}
	return err
}

// askAccount asks for the password only once: the BMCs check it before it is stored.
func askAccount(cmd *cobra.Command, user string, login *types.BMCLogin) (err error) {
	if user == "" && cli.IsTerminal(cmd.InOrStdin()) {
		if user, err = cli.PromptLine(cmd, "\nBMC username: "); err != nil {
			return err
		}
		if user == "" {
			return errors.New("no username was specified; no password was sent")
		}
	}
	login.User = user
	prompt := fmt.Sprintf("\nThe password will be sent once per host to the %s marked yes. Leave it empty to cancel.\nPassword for %s: ", plain.Count(len(login.Hosts), "host"), strings.Map(cli.Harmless, user))
	if login.Password, err = peoplecmd.Password(cmd, "", prompt); err != nil {
		return err
	}
	if login.Password == "" {
		return errors.New("no password was entered; nothing was changed")
	}
	return nil
}
