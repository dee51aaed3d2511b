package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/consensus/flock"
)

// takedownLimit is how long the inner process may take to clean up. Then it is killed, and the kernel
// removes the rest.
const takedownLimit = 30 * time.Second

// Rack is a running rack seen from the host.
type Rack struct {
	dir   string
	nodes []Node
	start time.Time
	cmd   *exec.Cmd
	lock  *flock.File
	gone  chan struct{}
	err   error
}

// Start builds a rack and returns when its nodes are one cluster, the control socket answers and,
// unless StartOff is set, the machines are on. The rack is taken down when ctx ends. Errors say what
// this host lacks, that the directory is in use, or what failed to start.
func Start(ctx context.Context, o Options) (*Rack, error) {
	o, err := o.checked()
	if err != nil {
		return nil, err
	}
	o.Out = &lockedWriter{w: o.Out} // the inside prints too
	r := &Rack{dir: o.Dir, start: time.Now(), gone: make(chan struct{})}
	if r.lock, err = lockRack(o.Dir); err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	if err := r.launch(ctx, o); err != nil {
		r.lock.Close()
		return nil, fmt.Errorf("lab: %w", err)
	}
	if err := r.powerOn(ctx, o); err != nil {
		// The rack's own error says more than its symptom.
		if broke := r.Stop(); broke != nil {
			err = broke
		}
		return nil, fmt.Errorf("lab: %w", err)
	}
	return r, nil
}

// powerOn powers the machines on once there are nodes to boot from.
func (r *Rack) powerOn(ctx context.Context, o Options) error {
	if err := r.form(ctx); err != nil || o.StartOff {
		return err
	}
	for _, m := range machines(o) {
		if err := r.Client().PowerOn(ctx, m.Name); err != nil {
			return err
		}
	}
	return nil
}

// listen opens the dashboards' addresses on the host.
func (r *Rack) listen(first string) (listeners []*os.File, err error) {
	for i := range r.nodes {
		address, err := listenAddress(first, i)
		if err != nil {
			return listeners, err
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			return listeners, fmt.Errorf("cannot open the dashboard port for %s: %w (choose another address with --listen)", r.nodes[i].Name, err)
		}
		defer l.Close()
		r.nodes[i].URL = "http://" + l.Addr().String()
		f, err := l.(*net.TCPListener).File()
		if err != nil {
			return listeners, fmt.Errorf("cannot pass the listening socket to the node: %w", err)
		}
		listeners = append(listeners, f)
	}
	return listeners, nil
}

// launch starts the inner process and waits until it is ready.
func (r *Rack) launch(ctx context.Context, o Options) error {
	list := machines(o)
	r.nodes = nodes(o)
	if err := prepare(o, r.nodes, list); err != nil {
		return err
	}
	accel, why, err := "none", "the machines are simulated", error(nil)
	if !o.Simulated {
		accel, why, err = accelerator(ctx, o.Dir, o.Kernel)
	}
	if err != nil {
		return err
	}
	host, err := networkNamespace()
	if err != nil {
		return err
	}
	listeners, err := r.listen(o.Listen)
	defer closeAll(listeners)
	if err != nil {
		return err
	}
	ready, readyEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ready.Close()
	defer readyEnd.Close()
	plan, err := json.Marshal(spec{
		Dir: o.Dir, Binary: o.Binary, Accel: accel, Host: host, Start: r.start,
		Restart: !o.NoRestart, ExternalDHCP: o.ExternalDHCP, Simulated: o.Simulated, PathMTU: o.PathMTU, Nodes: r.nodes, Machines: list,
		IPv6: o.IPv6,
	})
	if err != nil {
		return err
	}

	// Cancel asks first; what still lives after WaitDelay is killed.
	r.cmd = exec.CommandContext(ctx, o.Binary, "lab", "inner")
	r.cmd.Env = rackEnvironment(os.Environ()) // everything in the rack descends from this process
	r.cmd.Cancel = func() error { return r.cmd.Process.Signal(syscall.SIGTERM) }
	r.cmd.WaitDelay = takedownLimit
	r.cmd.Stdin = bytes.NewReader(plan)
	var complaint strings.Builder
	r.cmd.Stdout, r.cmd.Stderr = o.Out, &complaint
	r.cmd.ExtraFiles = append([]*os.File{readyEnd, r.lock.File}, listeners...)
	r.cmd.SysProcAttr = namespaceAttr(os.Geteuid(), os.Getegid())
	if err := startChild(r.cmd); err != nil {
		return fmt.Errorf("cannot create a network namespace: %w (in a container, allow unprivileged user namespaces or CAP_SYS_ADMIN)", err)
	}
	go func() {
		err := r.cmd.Wait()
		r.lock.Close()
		r.err = innerError(ctx, err, complaint.String())
		close(r.gone)
	}()
	readyEnd.Close() // or we would never see EOF
	if n, _ := ready.Read(make([]byte, 1)); n == 0 {
		if err := r.Wait(); err != nil {
			return err
		}
		return errors.New("the rack was stopped before it was ready")
	}
	where := "on a private network"
	if o.Sites > 0 {
		where = fmt.Sprintf("at %d site(s), %s, on private networks", o.Sites, strings.Join(o.Regions, ", "))
	}
	_, _ = fmt.Fprintf(o.Out, "%8.1fs  rack        %d node(s) and %d machine(s) %s (%s: %s); this host's interfaces are not touched\n",
		time.Since(r.start).Seconds(), len(r.nodes), len(list), where, accel, why)
	for _, n := range r.nodes {
		_, _ = fmt.Fprintf(o.Out, "%8.1fs  %-11s dashboard: %s  log: %s\n", time.Since(r.start).Seconds(), n.Name, n.URL, n.Log())
	}
	return nil
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// innerError turns the inner process's exit into an error; nil if it was asked to stop.
func innerError(ctx context.Context, err error, complaint string) error {
	complaint = strings.TrimPrefix(strings.TrimSpace(complaint), "error: ")
	switch {
	case err == nil, ctx.Err() != nil && complaint == "":
		return nil
	case complaint != "":
		return fmt.Errorf("the rack failed: %s", complaint)
	default:
		return fmt.Errorf("the rack failed: %w", err)
	}
}

// namespaceAttr starts the inner process in a new network namespace, which without root needs a user
// namespace too. It gets its own process group, so that Ctrl-C reaches only us and the shutdown stays
// orderly.
func namespaceAttr(uid, gid int) *syscall.SysProcAttr {
	attr := dieWithParent()
	attr.Setpgid = true
	attr.Cloneflags = syscall.CLONE_NEWNET
	if uid != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: uid, Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: gid, Size: 1}}
	}
	return attr
}

// URL is the first node's dashboard on the host, such as http://127.0.0.1:8080.
func (r *Rack) URL() string { return r.nodes[0].URL }

// Nodes are the rack's nodes as they were built.
func (r *Rack) Nodes() []Node { return slices.Clone(r.nodes) }

// Started is the moment all elapsed times count from.
func (r *Rack) Started() time.Time { return r.start }

// Client returns a client for the rack.
func (r *Rack) Client() *Client { return NewClient(r.dir) }

// Wait returns when the rack is gone: nil if it was asked to stop, otherwise the failure.
func (r *Rack) Wait() error {
	<-r.gone
	return r.err
}

// Stop takes the rack down and waits until nothing of it is left.
func (r *Rack) Stop() error {
	// It may be gone already: then there is nobody to signal, and Wait knows why.
	_ = r.cmd.Process.Signal(syscall.SIGTERM)
	return r.Wait()
}

// lockedWriter lets two goroutines print whole lines to one place.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}
