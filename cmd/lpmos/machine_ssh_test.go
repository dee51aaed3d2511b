//go:build unix

package main

import (
	"bufio"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// sshHost lets anybody in. It prints the user and the command, and exits with 7, or waits if the command is "wait".
type sshHost struct {
	types.Login
	logins atomic.Int32
}

func newSSHHost(t *testing.T, address, user string) *sshHost {
	_, private, err := ed25519.GenerateKey(nil)
	mustWork(t, err)
	key, err := ssh.NewSignerFromKey(private)
	mustWork(t, err)
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(key)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	h := &sshHost{Login: types.Login{User: user, Address: address, Port: listener.Addr().(*net.TCPAddr).Port,
		HostKeys: []string{strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key.PublicKey())))}}}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go h.serve(conn, config)
		}
	}()
	return h
}

func (h *sshHost) serve(conn net.Conn, config *ssh.ServerConfig) {
	login, channels, requests, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	h.logins.Add(1)
	go ssh.DiscardRequests(requests)
	for asked := range channels {
		channel, requests, err := asked.Accept()
		if err != nil {
			return
		}
		for request := range requests {
			_ = request.Reply(true, nil)
			if request.Type != "exec" {
				continue
			}
			command := string(request.Payload[4:])
			_, _ = fmt.Fprintln(channel, login.User(), command)
			if command != "wait" {
				_, _ = channel.SendRequest("exit-status", false, []byte{0, 0, 0, 7})
				_ = channel.Close()
			}
		}
	}
}

func mustWork(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// machineSSH is the command for a node that knows only this machine, and a user with this ssh configuration.
func machineSSH(t *testing.T, m types.Machine, config string, args ...string) *exec.Cmd {
	testkit.Need(t, "ssh")
	m.ID, m.Name = "m-1", "web"
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(m) }))
	t.Cleanup(node.Close)
	program, err := exec.LookPath("ssh")
	mustWork(t, err)
	home := t.TempDir()
	temp := filepath.Join(home, "100% temp")
	mustWork(t, os.Mkdir(temp, 0o700))
	mustWork(t, os.WriteFile(filepath.Join(home, "config"), []byte(config), 0o600))
	mustWork(t, os.Symlink(program, filepath.Join(home, "real-ssh")))
	wrapper, err := filepath.Abs("testdata/ssh-with-config")
	mustWork(t, err)
	mustWork(t, os.Symlink(wrapper, filepath.Join(home, "ssh")))
	t.Cleanup(func() {
		if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
			t.Errorf("%q has left %v (%v)", args, left, err)
		}
	})
	cmd := exec.CommandContext(t.Context(), "lpmos", append([]string{"machine", "ssh"}, args...)...)
	cmd.Env = []string{"HOME=" + home, "TMPDIR=" + temp, "PATH=" + home + ":" + os.Getenv("PATH"), "LPMOS_NODE=" + node.URL}
	return cmd
}

func wantExit(t *testing.T, cmd *exec.Cmd, code int, text string) {
	t.Helper()
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
		t.Errorf("%q: %v, want exit code %d and %q in:\n%s", cmd.Args, cmd.ProcessState, code, text, out)
	}
}

func TestMachineSSHPassesOnTheCommandAndItsExitCode(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"127.0.0.1", "::1"} {
		t.Run(address, func(t *testing.T) {
			m := types.Machine{Login: &newSSHHost(t, address, "debian").Login}
			for args, want := range map[string]string{
				"web uptime":                          "debian uptime\n",
				"ada@example.org@web -- ls -l":        "ada@example.org ls -l\n",
				"-l ops web rsync --server -l --help": "ops rsync --server -l --help\n",
				"web -oProxyCommand=false --json":     "debian -oProxyCommand=false --json\n",
				"-- -web id":                          "debian id\n",
			} {
				wantExit(t, machineSSH(t, m, "User other\nPort 1", strings.Fields(args)...), 7, want)
			}
		})
	}
}

func TestMachineSSHRefusesAnotherHostWhateverTheConfigurationSays(t *testing.T) {
	t.Parallel()
	other := newSSHHost(t, "127.0.0.1", "debian")
	login := other.Login
	login.HostKeys = newSSHHost(t, "127.0.0.1", "").HostKeys
	trusted := filepath.Join(t.TempDir(), "known_hosts")
	mustWork(t, os.WriteFile(trusted, []byte("* "+other.HostKeys[0]+"\n"), 0o600))
	for _, option := range []string{"StrictHostKeyChecking=no", "NoHostAuthenticationForLocalhost=yes",
		"UserKnownHostsFile=" + trusted, "GlobalKnownHostsFile=" + trusted, "KnownHostsCommand=/bin/cat " + trusted} {
		wantExit(t, machineSSH(t, types.Machine{Login: &login}, option, "-o", option, "web", "id"), 255, "Host key verification failed")
	}
	if other.logins.Load() > 0 {
		t.Error("ssh has logged in to the other host")
	}

	// Nor does it use a connection to that host that is already open.
	shared := "ControlPath=" + filepath.Join(t.TempDir(), "s")
	master := exec.CommandContext(t.Context(), "ssh", "-F", "/dev/null", "-M", "-o", shared, "-o", "UserKnownHostsFile="+trusted,
		"-p", fmt.Sprint(other.Port), other.Address, "wait")
	startSession(t, master)
	wantExit(t, machineSSH(t, types.Machine{Login: &login}, "ControlMaster auto\n"+shared, "web", "id"), 255, "Host key verification failed")
	mustWork(t, master.Process.Kill())
	_ = master.Wait()
}

// startSession returns once the host has printed the command.
func startSession(t *testing.T, cmd *exec.Cmd) io.Reader {
	out, err := cmd.StdoutPipe()
	mustWork(t, err)
	mustWork(t, cmd.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	mustWork(t, err)
	return out
}

func TestMachineSSHTellsTheRescueSystemFromTheOS(t *testing.T) {
	t.Parallel()
	system, rescue := newSSHHost(t, "127.0.0.1", "debian").Login, newSSHHost(t, "127.0.0.1", "root").Login
	wantExit(t, machineSSH(t, types.Machine{Rescue: &rescue}, "", "web", "id"), 7, "root id")
	running := func(port int) types.Machine {
		system, rescue := system, rescue
		system.Port, rescue.Port = port, port
		return types.Machine{Login: &system, Rescue: &rescue}
	}
	wantExit(t, machineSSH(t, running(rescue.Port), "", "web", "id"), 7, "root id")
	wantExit(t, machineSSH(t, running(system.Port), "", "web", "id"), 7, "debian id")
	wantExit(t, machineSSH(t, running(newSSHHost(t, "127.0.0.1", "").Port), "", "web", "id"), 255, "Host key verification failed")
}

func TestMachineSSHFailsWith255(t *testing.T) {
	t.Parallel()
	host := newSSHHost(t, "127.0.0.1", "debian")
	wantExit(t, machineSSH(t, types.Machine{}, "", "web"), 255, "has no OS")
	for want, spoil := range map[string]func(*types.Login){
		"IP address":   func(l *types.Login) { l.Address = "" },
		"host key":     func(l *types.Login) { l.HostKeys = nil },
		"not verified": func(l *types.Login) { l.KeysUnverified = true },
		"USER@web":     func(l *types.Login) { l.User = "" },
		"no SSH login": func(l *types.Login) { l.NoSSH = true },
	} {
		login := host.Login
		spoil(&login)
		wantExit(t, machineSSH(t, types.Machine{Login: &login}, "", "web", "id"), 255, want)
	}
	for _, args := range []string{"", "--typo web", "-p x web", "-l a -l b web", "-l a b@web", "@web", "ops@", "-- -oUser=x@web",
		"--jq . web", "--node http://127.0.0.1:1 web"} {
		wantExit(t, machineSSH(t, types.Machine{Login: &host.Login}, "", strings.Fields(args)...), 255, "error: ")
	}
	wantExit(t, machineSSH(t, types.Machine{}, "", "web", "tool", "--json"), 255, "error: ")
	wantExit(t, machineSSH(t, types.Machine{}, "", "--json", "web"), 255, `"exit_code":255`)
	if host.logins.Load() > 0 {
		t.Error("ssh has logged in")
	}
}

func TestASignalEndsSSHAndRemovesItsFile(t *testing.T) {
	t.Parallel()
	m := types.Machine{Login: &newSSHHost(t, "127.0.0.1", "debian").Login}
	for _, sig := range []os.Signal{syscall.SIGTERM, syscall.SIGQUIT} { // a shell may have the others ignored
		cmd := machineSSH(t, m, "", "web", "wait")
		out := startSession(t, cmd)
		mustWork(t, cmd.Process.Signal(sig))
		_, err := io.ReadAll(out) // until ssh has ended too
		mustWork(t, err)
		_ = cmd.Wait()
		if cmd.ProcessState.ExitCode() < 128 {
			t.Errorf("%v: %v", sig, cmd.ProcessState)
		}
	}
}

// The fake lpmos lists 20 machines. The logins to the first 9 fail, and the others read all of their input, as ssh does.
func TestTheManualsCommandReachesEveryMachineOfASelection(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "bash", "xargs", "sed", "seq")
	page, err := os.ReadFile("../../docs/first-boot.md")
	mustWork(t, err)
	line := regexp.MustCompile(`(?m)^lpmos machine list .*xargs.*$`).Find(page)
	dir := t.TempDir()
	const fake = `#!/bin/sh
case $2$3 in
list*) seq -f web-%g 20 ;;
sshweb-?) exit 255 ;;
*) cat >/dev/null; echo up ;;
esac
`
	mustWork(t, os.WriteFile(filepath.Join(dir, "fake"), []byte(fake), 0o600))
	// A file that this process has just written may be busy, so cp makes the executable.
	cmd := exec.CommandContext(t.Context(), "bash", "-c", "cp fake lpmos; chmod +x lpmos; "+string(line))
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err == nil || strings.Count(string(out), ": up\n") != 11 || !strings.Contains(string(out), "web-20: up") {
		t.Errorf("%s: got %v, want a failure and 11 named answers:\n%s", line, err, out)
	}
}
