package main

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/imagetest"
)

// playedServer is the SSH port of a playedHost: an sshd, and after a kexec the real agent, which writes to no disk.
// At the steps kexec, write and boot it creates the file at-STEP, and waits while hold-STEP exists. The files fail,
// fail-early, cut, retreat and rescue have that happen once.
type playedServer struct {
	playedHost
	wiped atomic.Bool
	// installedKey is the host key of the new OS, if the grant has asked for one.
	installedKey ed25519.PrivateKey
}

func playServer(name string) error {
	s := &playedServer{playedHost: playedHost{name: name}}
	hostKey := agent.NewKey()
	for {
		signer, err := ssh.NewSignerFromKey(hostKey)
		if err != nil {
			return err
		}
		args, err := s.runSSHD(signer)
		if err != nil {
			return err
		}
		holdAt(context.Background(), "kexec")
		if os.Remove("retreat") == nil {
			continue
		}
		if err := s.runAgent(boot.ParseCmdline(args)); err != nil {
			return err
		}
		holdAt(context.Background(), "boot")
		hostKey = agent.NewKey()
		if s.installedKey != nil && os.Remove("rescue") != nil {
			hostKey = s.installedKey
		}
	}
}

func (s *playedServer) listen() (net.Listener, error) {
	return net.Listen("tcp", "127.0.0.1:220"+s.name[len(s.name)-1:])
}

// runSSHD returns the kernel command line of the next kexec.
func (s *playedServer) runSSHD(key ssh.Signer) (string, error) {
	l, err := s.listen()
	if err != nil {
		return "", err
	}
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(key)
	_ = os.WriteFile("key-"+s.name, []byte(ssh.FingerprintSHA256(key.PublicKey())), 0o600)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _, _, _ = ssh.NewServerConn(conn, config) }()
		}
	}()
	pollUntil(func() bool { return fileExists("kexec-" + s.name) })
	args, err := os.ReadFile("kexec-" + s.name)
	return string(args), errors.Join(err, os.Remove("kexec-"+s.name), l.Close())
}

func (s *playedServer) runAgent(cmd boot.Cmdline) error {
	port, err := s.listen()
	if err != nil {
		return err
	}
	l := tunnel.Listen(cutListener{port}, cmd.RelayKey)
	defer func() { _ = l.Close() }()
	s.wiped.Store(false)
	collect := func() wire.Inventory {
		inv := s.Inventory()
		inv.Uplink = &cmd.Uplink
		if s.wiped.Load() {
			inv.Disks[0].Contents = wire.Contents{}
		}
		if fileExists("surprise-disk") {
			inv.Disks = append(inv.Disks, wire.Disk{Name: "sdb", Serial: "SURPRISE", SizeBytes: 9 << 30, LogicalSector: 512})
		}
		return inv
	}
	a, err := agent.New(agent.Config{Nodes: cmd.Nodes, Trust: pin.NewVerifier(cmd.Pin, time.Now), Claim: cmd.Claim,
		MAC: s.mac(), IP: "192.0.2." + s.name[len(s.name)-1:], Dial: l.Dial, Silence: tunnel.Silence,
		Collect: collect, Installer: s, HostKey: s.publicHostKey, Console: agent.NewConsole(os.Stdout, time.Now),
		Record: func(context.Context) ([]byte, error) { return []byte(`{"played":true}`), nil }})
	if err != nil {
		return err
	}
	_, err = a.Run(context.Background())
	return err
}

func (s *playedServer) publicHostKey() string {
	if s.installedKey == nil {
		return ""
	}
	key, _ := ssh.NewPublicKey(s.installedKey.Public())
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

func (s *playedServer) Install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	if err := allowed(); err != nil {
		return err
	}
	if grant.Plan.Encryption != nil {
		key, err := src.RecoveryKey(ctx, grant.TaskID, grant.Generation)
		if err != nil {
			return err
		}
		_ = os.WriteFile("recovery-key", []byte(key), 0o600)
	}
	if os.Remove("fail-early") == nil {
		return errors.New("the disk is read-only")
	}
	s.wiped.Store(true)
	s.installedKey = nil
	if grant.HostKey {
		s.installedKey = agent.NewKey()
	}
	writes, _ := os.ReadFile("writes")
	_ = os.WriteFile("writes", fmt.Appendln(writes, s.name), 0o600)
	var cleared []wire.DiskErasure
	for _, id := range grant.Plan.Cleared() {
		cleared = append(cleared, wire.DiskErasure{Disk: id, Command: wire.CommandOverwrite, State: wire.EraseDone, Percentage: 100})
	}
	report(wire.Progress{Stage: wire.StageDownloading, Percentage: 30, Disks: cleared,
		Details: wire.ProgressDetails{BytesWritten: 1, BytesDownloaded: 60e6, BytesTotal: 200e6, SpeedMbps: 20}})
	holdAt(ctx, "write")
	if os.Remove("fail") == nil {
		return errors.New("the disk says no")
	}
	report(wire.Progress{Stage: wire.StageConfiguring, Percentage: 100})
	return ctx.Err()
}

// cutListener's connections break when they receive something while the file cut exists.
type cutListener struct{ net.Listener }

type cutConn struct{ net.Conn }

func (l cutListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return cutConn{conn}, err
}

func (c cutConn) Read(p []byte) (int, error) {
	if os.Remove("cut") == nil {
		_ = c.Close()
	}
	return c.Conn.Read(p)
}

// cloudImage is "cloud-image FILE": a Linux with cloud-init.
func cloudImage(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), imagetest.Ready(scriptT{ts: ts}, nil), 0o600))
}

// bareImage is "bare-image FILE": a Linux without cloud-init, in which no login can be set up.
func bareImage(ts *testscript.TestScript, _ bool, args []string) {
	image := imagetest.Ready(scriptT{ts: ts}, map[string]string{"/usr/bin/cloud-init": "", "/etc/cloud/cloud.cfg": ""})
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), image, 0o600))
}

func holdAt(ctx context.Context, step string) {
	_ = os.WriteFile("at-"+step, nil, 0o600)
	pollUntil(func() bool { return !fileExists("hold-"+step) || ctx.Err() != nil })
	_ = os.Remove("at-" + step)
}

func pollUntil(condition func() bool) {
	for !condition() {
		time.Sleep(20 * time.Millisecond)
	}
}

func fileExists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
