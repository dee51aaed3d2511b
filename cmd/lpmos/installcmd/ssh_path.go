package installcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain/userssh"
)

// sshPath is how the user's ssh reaches a host's port: directly, through a jump host, or through a ProxyCommand.
type sshPath struct {
	host, port string
	alias      string            // the host as the user wrote it
	options    map[string]string // from ssh -G
	jump       *jumpHost         // nil without one
}

func newSSHPath(to destination, options map[string]string, jumps *jumpHosts) (sshPath, error) {
	p := sshPath{host: options["hostname"], port: cmp.Or(to.port, options["port"], "22"), alias: to.host, options: options}
	if p.host == "" {
		return p, fmt.Errorf("--relay requires the OpenSSH client and a valid SSH configuration; check ssh -G %s", to.login())
	}
	if p.option("proxycommand") != "" && options["proxyusefdpass"] == "yes" {
		return p, errors.New("--relay does not support ProxyUseFdpass; use ProxyJump or a plain ProxyCommand for this host")
	}
	args, err := p.jumpArgs()
	if args != nil {
		p.jump = jumps.get(args)
	}
	return p, err
}

func (p sshPath) option(name string) string {
	if p.options[name] == "none" {
		return ""
	}
	return p.options[name]
}

func (p sshPath) address() string { return net.JoinHostPort(p.host, p.port) }

func (p sshPath) isDirect() bool { return p.jump == nil && p.option("proxycommand") == "" }

// expand fills in the tokens that ssh_config(5) allows in ProxyCommand and ProxyJump. A host name may come from the
// node, so a value that a shell would interpret is refused.
func (p sshPath) expand(text string) (string, error) {
	values := map[byte]string{'%': "%", 'h': p.host, 'p': p.port, 'r': p.options["user"], 'n': p.alias,
		'k': cmp.Or(p.options["hostkeyalias"], p.alias)}
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "%")
		out.WriteString(before)
		if !found {
			return out.String(), nil
		}
		if after == "" || values[after[0]] == "" {
			return "", fmt.Errorf("the SSH proxy setting for %s contains an unknown token: %%%.1s", p.alias, after)
		}
		value := values[after[0]]
		if strings.ContainsAny(value, shellSyntax+" \t") || strings.HasPrefix(value, "-") {
			return "", fmt.Errorf("%q is not safe to use in an SSH proxy command", value)
		}
		out.WriteString(value)
		text = after[1:]
	}
}

const shellSyntax = "'\"`$\\;&|<>(){}*?~#!\r\n"

// dial opens a connection to the port. Unless the path is direct, only the first read shows whether that has worked.
func (p sshPath) dial(ctx context.Context) (net.Conn, error) {
	switch {
	case p.jump != nil:
		return p.jump.dial(p.address())
	case !p.isDirect():
		return p.dialProxyCommand()
	}
	dialer := net.Dialer{Timeout: 3 * time.Second}
	if local := net.ParseIP(p.options["bindaddress"]); local != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: local}
	}
	network := map[string]string{"inet": "tcp4", "inet6": "tcp6"}[p.options["addressfamily"]]
	return dialer.DialContext(ctx, cmp.Or(network, "tcp"), p.address())
}

// dialProxyCommand runs the user's own command as ssh does.
func (p sshPath) dialProxyCommand() (net.Conn, error) {
	command, err := p.expand(p.option("proxycommand"))
	if err != nil {
		return nil, err
	}
	if runtime.GOOS == "windows" {
		words := strings.Fields(command)
		return startProxy(exec.Command(words[0], words[1:]...))
	}
	shell := cmp.Or(os.Getenv("SHELL"), "/bin/sh")
	return startProxy(userssh.Caller().Command(context.Background(), shell, "-c", "exec "+command))
}

// proxyConn is a connection over a program's standard input and output.
type proxyConn struct {
	io.WriteCloser
	out    io.ReadCloser
	stderr lastWords
	stop   func()
}

func startProxy(cmd *exec.Cmd) (net.Conn, error) {
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	c := &proxyConn{WriteCloser: in, out: out}
	cmd.Stderr = &c.stderr
	cmd.WaitDelay = 100 * time.Millisecond // its children may keep the pipes
	if err := cmp.Or(inErr, outErr, cmd.Start()); err != nil {
		return nil, err
	}
	c.stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // closes the pipes
	})
	return c, nil
}

func (c *proxyConn) Read(p []byte) (int, error) {
	n, err := c.out.Read(p)
	if err == nil {
		return n, nil
	}
	c.stop()
	if len(c.stderr) > 0 {
		err = fmt.Errorf("%w: %q", err, strings.TrimSpace(string(c.stderr)))
	}
	return n, err
}

func (c *proxyConn) Close() error {
	c.stop()
	return nil
}

func (*proxyConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*proxyConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (*proxyConn) SetDeadline(time.Time) error      { return os.ErrNoDeadline }
func (*proxyConn) SetReadDeadline(time.Time) error  { return os.ErrNoDeadline }
func (*proxyConn) SetWriteDeadline(time.Time) error { return os.ErrNoDeadline }
