package power

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const password = "hunter2"

// host is a machine that records what is done to it. Its system ignores the power button.
type host struct {
	*bmcsim.BMC
	id, mac, address string

	mu  sync.Mutex
	on  bool
	did []string
}

func (h *host) set(on bool, did string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.on, h.did = on, append(h.did, did)
	return nil
}

func (h *host) IsOn() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.on
}

func (h *host) history() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Join(h.did, " ")
}

func (h *host) PowerOn(netboot bool) error {
	return h.set(true, map[bool]string{true: "netboot", false: "disk"}[netboot])
}
func (h *host) PowerOff() error                     { return h.set(false, "off") }
func (h *host) PressButton() error                  { return h.set(true, "button") }
func (h *host) Serial() (io.ReadWriteCloser, error) { return nil, errors.ErrUnsupported }

// rig is a cluster with a controller on each node, and BMCs on the loopback interface.
type rig struct {
	*consensustest.Cluster
	t       *testing.T
	node    *consensus.Node // a follower, if there is one
	running sync.WaitGroup
	hosts   sync.Map // by MAC
	count   int

	controller *Controller // of the last node
}

func newRig(t *testing.T, nodes int, tune func(*Controller)) *rig {
	r := &rig{Cluster: consensustest.NewCluster(t, nodes, nil), t: t}
	t.Cleanup(r.running.Wait)
	r.node = r.Nodes[(r.Leader()+1)%nodes]
	cfg := Config{Secret: trust.NewSecret(), Log: slog.New(slog.DiscardHandler), Contact: func(string) time.Time { return time.Time{} }, Asked: r.asked}
	r.do(fleet.RaiseLevel{Level: fleet.Level})
	r.do(consensustest.Image())
	r.do(fleet.PutBMCNetwork{Network: netip.MustParsePrefix("127.0.0.1/32"), User: new("admin"), Password: new(New(cfg).Seal(password))})
	r.setGap(0)
	for _, cfg.Cluster = range r.Nodes {
		c := New(cfg)
		c.waits.scan, c.waits.status, c.waits.poll = 5*time.Millisecond, 10*time.Millisecond, 1000*time.Hour
		c.waits.contact = c.waits.status
		c.waits.firstStorage = c.waits.poll // it would race with the faults that a test sets
		c.open = func(ctx context.Context, t bmc.Target) (bmc.Driver, error) {
			t.Broadcasts = nil // nothing leaves this host
			return bmc.Open(ctx, t)
		}
		c.lookup = func(context.Context, string, string) ([]netip.Addr, error) { return nil, errors.ErrUnsupported }
		tune(c)
		r.controller = c
		r.running.Go(func() { _ = c.Run(t.Context()) })
	}
	return r
}

func (r *rig) asked(mac string, _ time.Time) (firmware, system bool) {
	h, _ := r.hosts.Load(mac)
	did := h.(*host).history()
	return strings.HasSuffix(did, "netboot"), strings.HasSuffix(did, "disk")
}

func (r *rig) do(b fleet.Body) any {
	r.t.Helper()
	return consensustest.Propose[any](r.t, r.node, b)
}

func (r *rig) setGap(gap time.Duration) {
	policy := consensustest.OneWord()
	policy.Power = &fleet.PowerPolicy{Gap: gap, SoftOff: time.Millisecond}
	r.do(policy)
}

func (r *rig) machine(h *host) (m *fleet.Machine) {
	r.node.View(func(s *fleet.State) { m = s.Machine(h.id) })
	return m
}

// newHost adds a machine that has reported. LPMOS does not know its BMC yet.
func (r *rig) newHost(protocol string, on bool) *host { return r.newHostOf("", protocol, on) }

func (r *rig) newHostOf(vendor, protocol string, on bool) *host {
	r.count++
	consensustest.Server(r.count, r.do)
	h := &host{id: consensustest.MachineID(r.count), on: on}
	ids := r.machine(h).IDs
	for _, h.mac = range ids.MACs {
		r.hosts.Store(h.mac, h)
	}
	h.BMC = bmcsim.New(bmcsim.Config{Host: h, User: "admin", Password: password, UUID: ids.UUID, Serial: ids.Serial, UEFI: true,
		BootMedium: h.bootISO, Vendor: vendor})
	if protocol == "ipmi" {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		r.check(err)
		h.address = fmt.Sprint("ipmi://", conn.LocalAddr())
		r.running.Go(func() { _ = h.ServeIPMI(r.t.Context(), conn) })
		return h
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	r.check(err)
	h.address = fmt.Sprint("redfish://", l.Addr())
	r.running.Go(func() { _ = h.ServeRedfish(r.t.Context(), l) })
	return h
}

// add adds a machine whose BMC has answered once, and then gets the faults.
func (r *rig) add(protocol string, on bool, faults ...string) *host {
	r.t.Helper()
	h := r.newHost(protocol, on)
	r.do(fleet.PutBMC{MachineID: h.id, Address: &h.address})
	r.want(h, "", "")
	r.check(h.SetFaults(faults...))
	return h
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) cycle(h *host) {
	r.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerCycle, Netboot: true})
}

// want waits for the request to end, and checks what was done and the kind of problem.
func (r *rig) want(h *host, history, kind string) *fleet.PowerProblem {
	r.t.Helper()
	r.Until("the request ends", func() bool { return r.machine(h).Power.Request == nil })
	p := r.machine(h).Power.Problem
	if h.history() != history || (p != nil || kind != "") && !p.Is(kind) {
		r.t.Fatalf("%s: did %q with problem %+v; want %q and %q", h.id, h.history(), p, history, kind)
	}
	if p != nil && (p.Hint == "" || strings.Contains(p.Text+p.Hint, "127.0") || strings.Contains(p.Text+p.Hint, password)) {
		r.t.Errorf("the problem has no hint, or says too much: %+v", p)
	}
	return p
}
