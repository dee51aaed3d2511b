package installcmd

import (
	"cmp"
	"context"
	"io"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/plain/userssh"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// showLogins ends the command with how to log in to each machine that is being replaced or has been. It writes to
// standard error, because scripts read the result.
func (t *takeover) showLogins() {
	ctx := t.cmd.Context()
	if t.batch == "" || ctx.Err() != nil {
		return
	}
	b, err := t.client.Batch(ctx, t.batch)
	if err != nil {
		return // the command has reported its result already
	}
	for _, item := range itemsIn(b, "running", "written", "up") {
		h := t.hosts[item.MachineID]
		if h == nil || h.err != nil {
			continue
		}
		var login *types.Login
		if m, err := t.client.Machine(ctx, item.MachineID); err == nil && item.State != "running" {
			login = m.Login
		}
		_ = cli.Table(t.cmd.ErrOrStderr(), func(w io.Writer) {
			cli.Row(w)
			h.showLogin(ctx, w, cmp.Or(item.Hostname, item.Name), login)
		})
	}
}

// showLogin takes a nil login for a machine that is not installed yet.
func (h *sshHost) showLogin(ctx context.Context, w io.Writer, name string, login *types.Login) {
	if h.link != nil {
		h.showRelayedLogin(ctx, w, name, cmp.Or(login, &types.Login{}))
		return
	}
	later := "run lpmos machine show " + name + " after the new OS boots"
	to := h.destination
	line := later
	var fingerprints []string
	if login != nil {
		line = login.Text
		fingerprints = login.Fingerprints
	}
	if login != nil && login.User != "" && login.Address != "" {
		to = h.destinationFor(login)
		line = to.command()
	}

	cli.Row(w, "log in to "+name, line)
	for _, fingerprint := range fingerprints {
		cli.Row(w, "new host key", fingerprint)
	}
	if len(fingerprints) == 0 {
		cli.Row(w, "new host key", later)
	}
	cli.Row(w, "remove the old key", removeKeyCommand(to, sshConfig(ctx, to)))
}

// showRelayedLogin shows what this command has seen on the SSH port.
func (h *sshHost) showRelayedLogin(ctx context.Context, w io.Writer, name string, login *types.Login) {
	if h.newHostKey == nil {
		cli.Row(w, "log in to "+name, login.Text)
		return
	}
	to := h.destination
	if h.moved {
		to = h.destinationFor(&types.Login{Address: cmp.Or(h.newAddress, login.Address), Port: login.Port})
	}
	to.user = cmp.Or(login.User, "USER")
	line := to.command()
	if jump := h.path.option("proxyjump"); jump != "" && to.host != h.destination.host {
		line += " -J " + cli.ShellQuoted(jump)
	}
	cli.Row(w, "log in to "+name, line)
	cli.Row(w, "new host key", h.newHostKey.Type()+" "+ssh.FingerprintSHA256(h.newHostKey))
	cli.Row(w, " ", h.hostKeyTrust())
	cli.Row(w, "remove the old key", removeKeyCommand(to, sshConfig(ctx, to)))
}

// destinationFor keeps the host that the user gave, which may be an alias with a jump host or a forwarded port,
// if the new OS listens where that session arrived.
func (h *sshHost) destinationFor(login *types.Login) destination {
	port := cmp.Or(login.Port, wire.DefaultSSHPort)
	if network := h.inventory.HostNetwork(); network != nil && network.Session != nil {
		if network.Session.Address == login.Address && network.Session.Port == port {
			return destination{user: login.User, host: h.destination.host, port: h.destination.port}
		}
	}
	direct := destination{user: login.User, host: login.Address}
	if login.Port != 0 {
		direct.port = strconv.Itoa(login.Port)
	}
	return direct
}

// command is the line that opens a shell there.
func (d destination) command() string {
	if d.port == "" {
		return "ssh " + cli.ShellQuoted(d.login())
	}
	return "ssh -p " + d.port + " " + cli.ShellQuoted(d.login())
}

// sshConfig returns the options that ssh would use for a destination, or none if it cannot tell.
func sshConfig(ctx context.Context, to destination) map[string]string {
	out, _ := userssh.Command(ctx, append([]string{"-G"}, to.sshArgs()...)...).Output()
	options := map[string]string{}
	for line := range strings.Lines(string(out)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		options[key] = value
	}
	return options
}

// removeKeyCommand names the host as ssh does in known_hosts: by its HostKeyAlias, or else by its HostName, which is
// written [HOST]:PORT unless the port is 22.
func removeKeyCommand(to destination, options map[string]string) string {
	name := cmp.Or(options["hostname"], to.host)
	if port := cmp.Or(to.port, options["port"], "22"); port != "22" {
		name = "[" + name + "]:" + port
	}
	command := "ssh-keygen -R " + cli.ShellQuoted(cmp.Or(options["hostkeyalias"], name))

	file, _, _ := strings.Cut(options["userknownhostsfile"], " ")
	isOwnFile := strings.HasPrefix(file, "/") && file != "/dev/null" && !strings.HasSuffix(file, "/.ssh/known_hosts")
	if isOwnFile {
		command += " -f " + cli.ShellQuoted(file)
	}
	return command
}
