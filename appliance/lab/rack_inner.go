package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// Descriptors that Start hands to Inner.
const (
	readyFD    = 3 // a byte on it says that the control socket answers
	lockFD     = 4 // the rack's lock, held until both processes have exited
	listenerFD = 5 // the first dashboard's listener on the host, passed on to the node; the others follow
)

// spec is what Start passes to Inner, as JSON on its standard input.
type spec struct {
	Dir          string    `json:"dir"`
	Binary       string    `json:"binary"`
	Accel        string    `json:"accel"`
	Host         string    `json:"host"` // the host's network namespace, to stay out of
	Start        time.Time `json:"start"`
	Restart      bool      `json:"restart"`
	IPv6         bool      `json:"ipv6"`
	ExternalDHCP bool      `json:"external_dhcp"`
	Simulated    bool      `json:"simulated"`
	PathMTU      int       `json:"path_mtu"`
	Nodes        []Node    `json:"nodes"`
	Machines     []Machine `json:"machines"`
}

// rack is the inside of a running rack.
type rack struct {
	spec
	nodes  []*node
	guests []*guest
	stop   context.CancelFunc

	fleets   [maxNodes + 1]fleetSlot // by site
	printing sync.Mutex
	out      io.Writer
}

// Inner is the body of the hidden command "lab inner". It runs until ctx ends, SIGTERM arrives, a
// client stops it or the rack fails. Only Start can run it, since it needs inherited descriptors.
func Inner(ctx context.Context) error {
	var s spec
	if err := json.NewDecoder(os.Stdin).Decode(&s); err != nil {
		return fmt.Errorf("cannot read the rack configuration: %w; this command is internal to lab up", err)
	}
	// Check this before building anything: the host's links must not be touched.
	here, err := networkNamespace()
	if err != nil {
		return err
	}
	if here == s.Host {
		return errors.New("the rack cannot run in the host's network namespace")
	}
	// Close-on-exec, or every QEMU would hold the lock and the readiness pipe.
	for fd := range listenerFD + len(s.Nodes) {
		if fd >= readyFD {
			syscall.CloseOnExec(fd)
		}
	}
	ready := os.NewFile(readyFD, "ready")
	defer os.NewFile(lockFD, "lock").Close()

	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &rack{spec: s, out: os.Stdout, stop: func() { cancel(nil) }}
	if err := r.serve(ctx, cancel, ready); err != nil {
		return err
	}
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// serve builds everything up in order and takes it down in reverse.
func (r *rack) serve(ctx context.Context, fail context.CancelCauseFunc, ready *os.File) error {
	sites := SitesOf(r.Nodes)
	network := networkCommands(r.Machines)
	if sites[0] != 0 {
		network = append(siteCommands(sites), network...)
	}
	if err := ip(network); err != nil {
		return err
	}
	if r.ExternalDHCP {
		prefix, pool := externalPrefix, externalRange
		if r.Simulated {
			prefix, pool = externalFleetPrefix, fleetRange
		}
		for _, site := range sites {
			dhcp, err := startDHCP(r.Dir, site, prefix, pool, fail)
			if err != nil {
				return err
			}
			defer dhcp.close()
			r.say("dhcp", "dnsmasq is serving DHCP range %s", site.renumber(pool))
		}
	}
	if r.IPv6 {
		if err := ip(bridgeCommands(ipv6Bridge)); err != nil {
			return err
		}
	}
	if hasFar(r.Machines) {
		far, err := startFar(r.Dir, r.Machines, r.PathMTU, fail)
		if err != nil {
			return err
		}
		defer far.close()
	}
	for _, m := range r.Machines {
		g, err := r.newGuest(m)
		if err != nil {
			return err
		}
		r.guests = append(r.guests, g)
	}
	for i, n := range r.Nodes {
		cable, err := n.Site.plug("node"+strconv.Itoa(i+1), n.IP+r.mask())
		if err != nil {
			return err
		}
		if err := r.reach(cable, n.Site); err != nil {
			return err
		}
		if r.IPv6 {
			if err := cable.plugIPv6(fmt.Sprint("2001:db8:77::", i+1), i+1); err != nil {
				return err
			}
		}
		uplink := cable
		if n.Site != 0 {
			uplink, err = plugWAN(n, cable)
			if err != nil {
				return err
			}
		}
		r.nodes = append(r.nodes, &node{
			Node: n, binary: r.Binary, listener: os.NewFile(uintptr(listenerFD+i), "listener"), cable: cable, uplink: uplink,
			restart: r.Restart, now: time.Now, hopeless: fail, lost: map[string]Node{},
			say: func(format string, args ...any) { r.say(n.Name, format, args...) },
		})
	}
	defer r.stopNodes()
	defer r.powerOff() // machines first: none should see its node go away

	if !r.Simulated {
		for _, site := range sites {
			bmcs, err := r.startBMCs(ctx, site)
			if err != nil {
				return err
			}
			defer func() { _ = bmcs.Close() }()
		}
	}
	l, err := listenSocket(socketPath(r.Dir))
	if err != nil {
		return err
	}
	defer serveControl(l, r).close()
	if _, err := ready.Write([]byte{1}); err != nil {
		return fmt.Errorf("cannot notify lab up that the rack is ready: %w", err)
	}
	ready.Close()
	<-ctx.Done()
	return nil
}

// reach sets up the routes and the MTU between a node and the machines.
func (r *rack) reach(node *cable, site Site) (err error) {
	if r.Simulated {
		err = errors.Join(node.toFleet(site), node.toBMCs(site, fleetPrefix))
	} else {
		err = node.toBMCs(site, bmcUplink)
	}
	if err == nil && hasFar(r.Machines) {
		err = node.toFar()
	}
	if err == nil && r.PathMTU != ethernetMTU {
		err = node.narrow(r.PathMTU)
	}
	return err
}

// mask is the prefix length of the rack's network.
func (r *rack) mask() string {
	if r.Simulated {
		return "/16"
	}
	return "/24"
}

func (r *rack) newGuest(m Machine) (*guest, error) {
	raw, err := os.OpenFile(m.SerialLog(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("serial log: %w", err)
	}
	timed, err := os.OpenFile(m.timedLog(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("serial log: %w", err)
	}
	return &guest{
		m: m, accel: r.Accel, now: time.Now,
		console: newConsole(raw, timed, r.Start, time.Now),
		say:     func(format string, args ...any) { r.say(m.LogName(), format, args...) },
	}, nil
}

func (r *rack) guest(name string) *guest {
	i := slices.IndexFunc(r.guests, func(g *guest) bool { return g.m.Name == name })
	if i < 0 {
		return nil
	}
	return r.guests[i]
}

// node finds a node by its name, or by that of its site.
func (r *rack) node(name string) (*node, error) {
	i := slices.IndexFunc(r.nodes, func(n *node) bool { return n.Name == name })
	if i >= 0 {
		return r.nodes[i], nil
	}
	if r.nodes[0].Site == 0 {
		return nil, fmt.Errorf("node %q: %w", name, os.ErrNotExist)
	}
	site, err := r.state().Site(name)
	if err != nil {
		return nil, badRequest{err}
	}
	return r.nodes[site.Number-1], nil
}

// heal undoes a node's faults, including blocks on the other nodes.
func (r *rack) heal(n *node) error {
	for _, other := range r.nodes {
		if err := other.unblock(n.Node); err != nil {
			return err
		}
	}
	return n.heal()
}

func (r *rack) stopNodes() {
	var all sync.WaitGroup
	for _, n := range r.nodes {
		all.Go(n.stop)
	}
	all.Wait()
}

func (r *rack) powerOff() {
	var all sync.WaitGroup
	for _, g := range r.guests {
		all.Go(g.off)
	}
	all.Wait()
}

// say prints one event: elapsed seconds, who, what.
func (r *rack) say(who, format string, args ...any) {
	r.printing.Lock()
	defer r.printing.Unlock()
	_, _ = fmt.Fprintf(r.out, "%8.1fs  %-11s %s\n", time.Since(r.Start).Seconds(), who, fmt.Sprintf(format, args...))
}

func listenSocket(path string) (net.Listener, error) {
	// The rack is locked and runs at most one fleet per site, so a socket that is still there has no owner.
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("control socket: %w", err)
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("control socket: %w", err)
	}
	if err := os.Chmod(path, 0o600); err != nil {
		l.Close()
		return nil, fmt.Errorf("control socket: %w", err)
	}
	return l, nil
}
