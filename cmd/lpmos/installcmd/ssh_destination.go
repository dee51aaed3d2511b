package installcmd

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// destination is the value of --ssh. User and port are empty if ssh's configuration decides them.
type destination struct{ user, host, port string }

// parseDestination reads [USER@]HOST[:PORT], with or without ssh:// before it. An IPv6 address needs brackets only
// if a port follows.
func parseDestination(text string) (d destination, err error) {
	rest, isURL := strings.CutPrefix(text, "ssh://")
	if isURL {
		rest = strings.TrimSuffix(rest, "/")
	}
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		d.user = rest[:at]
		rest = rest[at+1:]
	}
	if isURL {
		d.user, err = url.PathUnescape(d.user)
		if err != nil {
			return d, fmt.Errorf("invalid username in --ssh: %w", err)
		}
	}

	hasPort := false
	switch {
	case strings.HasPrefix(rest, "[") && strings.HasSuffix(rest, "]"):
		d.host = rest[1 : len(rest)-1]
	case strings.HasPrefix(rest, "[") && strings.Contains(rest, "]:"):
		d.host, d.port, hasPort = strings.Cut(rest[1:], "]:")
	case strings.Count(rest, ":") == 1:
		d.host, d.port, hasPort = strings.Cut(rest, ":")
	default:
		d.host = rest
	}

	looksLikeOption := strings.HasPrefix(d.host, "-") || strings.HasPrefix(d.user, "-")
	if d.host == "" || looksLikeOption || strings.ContainsAny(d.host, "[]/ \t\n") {
		return d, errors.New("--ssh requires a host, such as root@192.0.2.10, root@192.0.2.10:2222 or admin@{address}")
	}
	if number, err := strconv.ParseUint(d.port, 10, 16); hasPort && (err != nil || number == 0) {
		return d, fmt.Errorf("invalid port %.20q in --ssh; use a number from 1 to 65535", d.port)
	}
	return d, nil
}

// SSHArgs turns a value of --ssh into the last arguments of ssh before the remote command.
func SSHArgs(text string) ([]string, error) {
	d, err := parseDestination(text)
	return d.sshArgs(), err
}

// forMachine fills in {name} and {address}.
func (d destination) forMachine(name, address string) destination {
	fill := strings.NewReplacer("{name}", name, "{address}", address).Replace
	return destination{user: fill(d.user), host: fill(d.host), port: d.port}
}

// login is the destination as ssh takes it, without the port.
func (d destination) login() string {
	if d.user == "" {
		return d.host
	}
	return d.user + "@" + d.host
}

// sshArgs are the last arguments of ssh before the remote command.
func (d destination) sshArgs() []string {
	if d.port == "" {
		return []string{"--", d.login()}
	}
	return []string{"-p", d.port, "--", d.login()}
}

// String is a form that parseDestination reads.
func (d destination) String() string {
	if d.port == "" {
		return d.login()
	}
	if strings.Contains(d.host, ":") {
		d.host = "[" + d.host + "]"
	}
	return d.login() + ":" + d.port
}
