package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// copies is a transfer by another tool: one program on each machine, which writes the packed image to tmpfs.
type copies struct {
	rack    *rack
	dir     string
	want    []byte
	command func(machine int) *exec.Cmd
	clients map[int]*process
}

func (b *bench) newCopies(r *rack) (*copies, error) {
	dir, err := os.MkdirTemp("/dev/shm", "bench-rack")
	if err != nil {
		return nil, err
	}
	r.onClose(func() { os.RemoveAll(dir) })
	return &copies{rack: r, dir: dir, want: b.packed, clients: map[int]*process{}}, nil
}

func (c *copies) file(machine int) string { return filepath.Join(c.dir, c.rack.machines[machine].name) }

func (c *copies) start(_ context.Context, machines []int) (began time.Time, err error) {
	began = time.Now()
	for _, i := range machines {
		if c.clients[i], err = c.rack.machines[i].start(c.command(i)); err != nil {
			break
		}
	}
	return began, err
}

func (c *copies) poll(_ context.Context, machines []int) ([]progress, error) {
	var all []progress
	for _, i := range machines {
		var p progress
		var info syscall.Stat_t
		if syscall.Stat(c.file(i), &info) == nil {
			p.bytes = info.Blocks * 512
		}
		if client := c.clients[i]; client.exited() {
			if client.err != nil {
				return nil, client.err
			}
			// A client may linger to say goodbye; the last write counts.
			p.done = time.Unix(info.Mtim.Unix())
		}
		all = append(all, p)
	}
	return all, nil
}

func (c *copies) kill(machine int) { c.clients[machine].kill() }

func (c *copies) check(_ context.Context, machines []int) error {
	for _, i := range machines {
		if err := compareFile(c.file(i), c.want); err != nil {
			return err
		}
	}
	return nil
}

const nginxConfig = `daemon off; master_process off; pid nginx.pid;
events {}
http { access_log off; sendfile on; tcp_nopush on; server { listen 8000; root %q; } }
`

// startNginx serves the cache directory and returns its URL.
func (b *bench) startNginx(ctx context.Context, r *rack) (string, error) {
	config, server := filepath.Join(r.dir, "nginx.conf"), r.servers[0]
	if err := os.WriteFile(config, fmt.Appendf(nil, nginxConfig, b.cache), 0o644); err != nil {
		return "", err
	}
	p, err := server.start(exec.Command("nginx", "-e", "stderr", "-p", r.dir, "-c"+config))
	if err != nil {
		return "", err
	}
	url := "http://" + server.ip + ":8000/"
	return url, p.await(ctx, func() error { return server.run("", "curl", curl("--head", url+packedName).Args[1:]...) })
}

func curl(args ...string) *exec.Cmd {
	return exec.Command("curl", append([]string{"-fsS", "--noproxy", "*"}, args...)...)
}

func (b *bench) nginx(ctx context.Context, r *rack) (transfer, error) {
	c, err := b.newCopies(r)
	if err != nil {
		return nil, err
	}
	url, err := b.startNginx(ctx, r)
	c.command = func(i int) *exec.Cmd { return curl("-o", c.file(i), url+packedName) }
	return c, err
}

// multicast is udpcast. Nobody can join a session that has begun, so latecomers get the next one.
type multicast struct {
	*copies
	source  string
	sender  *process
	port    int // of the newest session
	waiting int // receivers of a session that has no sender yet
}

func (b *bench) udpcast(_ context.Context, r *rack) (transfer, error) {
	c, err := b.newCopies(r)
	if err != nil {
		return nil, err
	}
	m := &multicast{copies: c, source: filepath.Join(b.cache, packedName), port: 9000}
	c.command = func(i int) *exec.Cmd { return m.program("udp-receiver", c.file(i), "--nosync") }
	return m, nil
}

func (m *multicast) program(name, file string, args ...string) *exec.Cmd {
	return exec.Command(name, append(args, "--file", file, "--interface", "eth0", "--portbase", strconv.Itoa(m.port), "--nokbd", "--no-progress")...)
}

func (m *multicast) start(ctx context.Context, machines []int) (time.Time, error) {
	m.port, m.waiting = m.port+2, len(machines)
	if _, err := m.copies.start(ctx, machines); err != nil {
		return time.Time{}, err
	}
	return time.Now(), m.nextSession()
}

func (m *multicast) poll(ctx context.Context, machines []int) ([]progress, error) {
	if err := m.nextSession(); err != nil {
		return nil, err
	}
	return m.copies.poll(ctx, machines)
}

func (m *multicast) nextSession() (err error) {
	if m.waiting == 0 || m.sender != nil && !m.sender.exited() {
		return nil
	}
	retries := "11" // by default, everybody waits 200 retries for a dead receiver
	if m.rack.lossy {
		retries = "200" // or living ones are dropped too
	}
	m.sender, err = m.rack.servers[0].start(m.program("udp-sender", m.source, "--full-duplex",
		"--min-receivers", strconv.Itoa(m.waiting), "--rexmit-hello-interval", "100", "--retries-until-drop", retries))
	m.waiting = 0
	return err
}

//go:embed torrent.py
var torrentClient []byte

// torrent is libtorrent, the library behind Clonezilla's BitTorrent mode. The clients are running
// before the clock starts, as our agents are, and keep seeding when they are done.
type torrent struct{ *copies }

func (b *bench) bittorrent(ctx context.Context, r *rack) (transfer, error) {
	c, err := b.newCopies(r)
	if err != nil {
		return nil, err
	}
	source, meta, script := filepath.Join(b.cache, packedName), filepath.Join(r.dir, "image.torrent"), filepath.Join(r.dir, "torrent.py")
	server := r.servers[0]
	if err := errors.Join(os.WriteFile(script, torrentClient, 0o644), server.run("", "mktorrent", "-l", "16", "-o", meta, source)); err != nil {
		return nil, err
	}
	const python = "/usr/bin/python3" // the one that sees Debian's modules
	seed, err := server.start(exec.Command(python, script, meta, source, server.ip))
	if err != nil {
		return nil, err
	}
	c.command = func(i int) *exec.Cmd {
		cmd := exec.Command(python, script, meta, c.file(i), r.machines[i].ip)
		for _, peer := range r.hosts()[:i+1] {
			cmd.Args = append(cmd.Args, peer.ip)
		}
		return cmd
	}
	if _, err := c.start(ctx, upTo(len(r.machines))); err != nil {
		return nil, err
	}
	for _, client := range c.clients {
		if err := client.awaitLog(ctx, "ready"); err != nil {
			return nil, err
		}
	}
	return torrent{c}, seed.awaitLog(ctx, "ready")
}

func (t torrent) start(_ context.Context, machines []int) (began time.Time, err error) {
	began = time.Now()
	for _, i := range machines {
		err = errors.Join(err, t.clients[i].cmd.Process.Signal(syscall.SIGUSR1))
	}
	return began, err
}

func (t torrent) poll(ctx context.Context, machines []int) ([]progress, error) {
	all, err := t.copies.poll(ctx, machines)
	for at := range all {
		if info, err := os.Stat(t.file(machines[at]) + ".done"); err == nil {
			all[at].done = info.ModTime()
		}
	}
	return all, err
}
