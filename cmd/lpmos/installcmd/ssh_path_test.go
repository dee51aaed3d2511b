package installcmd

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestTheJumpHostIsTheOneThatSSHUses(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{
		"proxyjump none":                          "",
		"proxyjump %r@gate":                       "-- root@gate",
		"proxyjump a,b:23,ada@[2001:db8::1]:2222": "-J a,b:23 -p 2222 -- ada@2001:db8::1",
		"proxycommand ssh -q gate -W %h:%p":       "-q gate",
		"proxycommand ssh -W other:22 gate":       "",
		"proxycommand ssh -W %h:%p $GATE":         "",
		"proxycommand nc %h %p":                   "",
	} {
		name, value, _ := strings.Cut(setting, " ")
		args, err := sshPath{host: "web", port: "22", options: map[string]string{"user": "root", name: value}}.jumpArgs()
		if got := strings.Join(args, " "); got != want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", setting, got, err, want)
		}
	}
}

func FuzzProxyCommandTokens(f *testing.F) {
	for _, host := range []string{"web", "2001:db8::1", "a;b", "$(a)", "`a`", "a\nb"} {
		f.Add("nc %h %p 100%%", host)
	}
	f.Add("nc %x %", "web")
	f.Fuzz(func(t *testing.T, command, host string) {
		p := sshPath{host: host, port: "22"}
		got, _ := p.expand(command)
		p.jumpArgsOfCommand(got)
		for _, special := range []string{";", "$", "`", "\n", " ", "|", "&"} {
			if strings.Count(got, special) > strings.Count(command, special) {
				t.Errorf("the host %q has added shell syntax: %q", host, got)
			}
		}
	})
}

// listenForTest passes each connection to serve, with its number from 1.
func listenForTest(t *testing.T, serve func(net.Conn, int32)) (sshPath, *atomic.Int32) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	count := new(atomic.Int32)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go serve(conn, count.Add(1))
		}
	}()
	return sshPath{host: "127.0.0.1", port: strconv.Itoa(l.Addr().(*net.TCPAddr).Port)}, count
}

// testSSHD lets everybody in, and forwards every channel to one address.
func testSSHD(t *testing.T, forwardTo string) (serve func(net.Conn, int32), fingerprint string) {
	_, private, _ := ed25519.GenerateKey(nil)
	key, err := ssh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(key)
	pipe := func(to io.WriteCloser, from io.Reader) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	return func(conn net.Conn, _ int32) {
		_, channels, requests, err := ssh.NewServerConn(conn, config)
		if err != nil {
			return
		}
		go ssh.DiscardRequests(requests)
		for asked := range channels {
			target, dialErr := net.Dial("tcp", forwardTo)
			channel, _, acceptErr := asked.Accept()
			if errors.Join(dialErr, acceptErr) == nil {
				go pipe(target, channel)
				go pipe(channel, target)
			}
		}
	}, ssh.FingerprintSHA256(key.PublicKey())
}

func TestAProbeGoesThroughAJumpHost(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "ssh")
	// The quotes make it a command for the shell, whose login is not shared.
	for forward, refusals := range map[string]int32{"%h:%p": 3, "'%h:%p'": 0} {
		sshd, want := testSSHD(t, "")
		target, _ := listenForTest(t, func(conn net.Conn, n int32) {
			if n > refusals {
				sshd(conn, n)
			}
			_ = conn.Close()
		})
		gateSSHD, _ := testSSHD(t, target.address())
		gate, logins := listenForTest(t, gateSSHD)
		command := "ssh -F /dev/null -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o PubkeyAuthentication=no -p " +
			gate.port + " -W " + forward + " 127.0.0.1"
		var jumps jumpHosts
		t.Cleanup(jumps.close)
		options := map[string]string{"hostname": target.host, "port": target.port, "proxycommand": command}
		path, err := newSSHPath(destination{host: "web"}, options, &jumps)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*probeTime)
		key, err := probe(ctx, path, readHostKey)
		_, againErr := path.hostKey(ctx)
		cancel()
		err = errors.Join(err, againErr)
		wantLogins := int32(2)
		if refusals > 0 {
			wantLogins = 1
		}
		if err != nil || ssh.FingerprintSHA256(key) != want || logins.Load() != wantLogins {
			t.Errorf("%s: got error %v after %d logins, want the target's key after %d", forward, err, logins.Load(), wantLogins)
		}
	}
}

func TestAProbeGoesThroughAChainOfJumpHosts(t *testing.T) {
	testkit.Need(t, "ssh")
	sshd, want := testSSHD(t, "")
	target, _ := listenForTest(t, sshd)
	innerSSHD, _ := testSSHD(t, target.address())
	inner, innerLogins := listenForTest(t, innerSSHD)
	outerSSHD, _ := testSSHD(t, inner.address())
	outer, outerLogins := listenForTest(t, outerSSHD)

	dir := t.TempDir()
	program, err := exec.LookPath("ssh")
	wrapper := fmt.Sprintf("#!/bin/sh\nexec %s -F %s/config \"$@\"\n", program, dir)
	config := fmt.Sprintf("HostName 127.0.0.1\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n"+
		"PubkeyAuthentication no\nHost web\nPort %s\nProxyJump outer:%s,ada@inner:%s\n", target.port, outer.port, inner.port)
	err = errors.Join(err, os.WriteFile(dir+"/ssh", []byte(wrapper), 0o700), os.WriteFile(dir+"/config", []byte(config), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))

	var jumps jumpHosts
	defer jumps.close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*probeTime)
	defer cancel()
	web := destination{host: "web"}
	path, err := newSSHPath(web, sshConfig(ctx, web), &jumps)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		key, err := probe(ctx, path, readHostKey)
		if err != nil || ssh.FingerprintSHA256(key) != want {
			t.Fatalf("got another key than the target's, or error %v", err)
		}
	}
	if outerLogins.Load() != 1 || innerLogins.Load() != 1 {
		t.Errorf("got %d and %d logins, want one to each jump host", outerLogins.Load(), innerLogins.Load())
	}
}

func TestAProbeDoesNotWaitForASilentConnection(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes seconds")
	}
	sshd, _ := testSSHD(t, "")
	var firstEnded, overlapped atomic.Bool
	path, _ := listenForTest(t, func(conn net.Conn, n int32) {
		if n == 1 {
			_, _ = io.Copy(io.Discard, conn)
			firstEnded.Store(true)
			return
		}
		overlapped.CompareAndSwap(false, !firstEnded.Load())
		sshd(conn, n)
	})
	if _, err := probe(t.Context(), path, readHostKey); err != nil || !overlapped.Load() {
		t.Errorf("got error %v and overlap %t, want a second attempt beside the first", err, overlapped.Load())
	}
}

func TestTheOldOSIsNotTakenForTheNewOne(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes seconds")
	}
	oldOS, oldKey := testSSHD(t, "")
	newOS, newKey := testSSHD(t, "")
	path, _ := listenForTest(t, func(conn net.Conn, n int32) {
		if n == 1 {
			oldOS(conn, n)
			return
		}
		newOS(conn, n)
	})
	h := sshHost{oldHostKey: oldKey, oldRootDisks: []wire.DiskID{{Serial: "ROOT"}}}
	onto := func(serial string) *wire.Plan {
		return &wire.Plan{Erase: wire.PlanDisk{DiskID: wire.DiskID{Serial: serial}}}
	}
	key, err := awaitHostKey(t.Context(), path, func(key ssh.PublicKey) error {
		return h.checkNewOS(ssh.FingerprintSHA256(key), onto("OTHER"))
	})
	if err != nil || ssh.FingerprintSHA256(key) != newKey {
		t.Errorf("got another key than the new one, or error %v", err)
	}
	if h.survivingHostKey(onto("ROOT")) != "" {
		t.Error("the new OS may not keep the key of an OS that it has overwritten")
	}
}

func TestTheRecordScriptPrintsTheRecording(t *testing.T) {
	t.Parallel()
	const agent = "#!/bin/sh\necho noise; printf hello >\"$3\""
	dir := t.TempDir()
	script := strings.NewReplacer("/dev/shm", dir, "sudo -n true", "false").Replace(recordScript)
	cmd := exec.Command("sh", "-c", "sh -c '"+script+"'")
	cmd.Stdin = strings.NewReader(strconv.Itoa(len(agent)) + "\n" + agent)
	if out, err := cmd.CombinedOutput(); !strings.HasSuffix(string(out), "\n"+recordingLine+"aGVsbG8=\n") {
		t.Errorf("got %q and error %v", out, err)
	}
}
