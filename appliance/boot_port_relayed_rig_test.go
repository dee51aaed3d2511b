package appliance

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const relayedHostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"

// relayRig is a real node without a boot port. The test plays the install command.
type relayRig struct {
	*testing.T
	dir       string
	dashboard string
	api       *client.Client
	stop      func()
	skipped   atomic.Int64 // how far the clocks of the node and its agents are ahead
}

func newRelayRig(t *testing.T) *relayRig {
	r := &relayRig{T: t, dir: t.TempDir()}
	r.api = client.AtTheNode(r.dir)
	r.start(cluster.Invitation{})
	_, err := r.api.UploadImage(t.Context(), types.ImageOrder{Name: "tiny"}, bytes.NewReader(bootable(3)))
	r.check(err)
	return r
}

func (r *relayRig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *relayRig) now() time.Time { return time.Now().Add(time.Duration(r.skipped.Load())) }

func (r *relayRig) start(invitation cluster.Invitation) {
	r.Helper()
	flags := map[string]string{"data_dir": r.dir, "listen": "127.0.0.1:0", "cluster_listen": "127.0.0.1:0"}
	cfg, _, err := config.Load("", func(string) string { return "" }, flags)
	r.check(err)
	files := fstest.MapFS{}
	for _, name := range []string{pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileKernel, pxe.FileInitrd} {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	process := &Process{BootFiles: files}
	if r.skipped.Load() != 0 {
		process.Simulation = r.laterHost()
		cfg.Interfaces = []config.Interface{{Name: "simulated0", Mode: "dhcp"}}
	}
	ctx, cancel := context.WithCancel(r.Context())
	log := readyLog{slog.NewTextHandler(io.Discard, nil), make(chan string, 1)}
	gone := make(chan error, 1)
	go func() { gone <- Join(ctx, cfg, invitation, "test", slog.New(log), process) }()
	select {
	case r.dashboard = <-log.at:
	case err := <-gone:
		cancel()
		r.Fatalf("the node ended before it was ready: %v", err)
	}
	r.stop = sync.OnceFunc(func() {
		cancel()
		r.check(<-gone)
	})
	r.Cleanup(r.stop)
}

// laterHost has the rig's clock, and the one interface that a simulation needs.
func (r *relayRig) laterHost() *Simulation {
	return &Simulation{Now: r.now, Monotonic: time.Now,
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
		Wire: netboot.Wire{Addr: netip.MustParsePrefix("192.0.2.1/24"), MAC: net.HardwareAddr{2, 0, 0, 0, 0, 1},
			Broadcast: func([]byte) {}, Probe: func(context.Context, netip.Addr) string { return "" }},
		Attached: func(*netboot.Port) {},
		Listen: func(network, address string) (net.Listener, error) {
			if network == "unix" {
				return listenLocal(address)
			}
			return net.Listen(network, "127.0.0.1:0")
		}}
}

// relayedServer is a server that only the test can reach.
type relayedServer struct {
	rig          *relayRig
	id, ip, task string
	inventory    wire.Inventory
	cmdline      boot.Cmdline
	wiped        atomic.Bool
}

func (s *relayedServer) collect() wire.Inventory {
	inventory := s.inventory
	if s.wiped.Load() {
		disk := inventory.Disks[0]
		disk.Contents = wire.Contents{}
		inventory.Disks = []wire.Disk{disk}
	}
	return inventory
}

func (r *relayRig) survey(number int) *relayedServer {
	r.Helper()
	s := &relayedServer{rig: r, ip: fmt.Sprint("203.0.113.", number)}
	mac := fmt.Sprintf("52:54:00:00:00:%02x", number)
	disk := wire.Disk{Name: "sda", Serial: fmt.Sprint("DISK-", number), SizeBytes: 8 << 30, LogicalSector: 512,
		Contents: wire.Contents{Table: "gpt", OS: "Old"}}
	s.inventory = wire.Inventory{Version: wire.InventoryVersion, CPU: wire.CPU{Arch: "amd64"},
		System: wire.System{Serial: fmt.Sprint("SERVER-", number)}, Disks: []wire.Disk{disk},
		NICs:   []wire.NIC{{Name: "eth0", MAC: mac, Link: true}},
		Uplink: &wire.Uplink{Cards: []string{mac}, Address: s.ip + "/24", Gateway: "203.0.113.254"}}
	answer := wire.TakeoverAnswer{IP: s.ip, Inventory: s.inventory}
	answer.Inventory.Host = &wire.Host{Storage: &wire.HostStorage{Root: wire.RootOnOneDisk, RootDisks: []wire.DiskID{disk.ID()}}}
	m, err := r.api.Survey(r.Context(), types.Survey{Answer: []byte(plain.JSON(answer)), Relay: s.ip})
	r.check(err)
	s.id = m.ID
	return s
}

func (s *relayedServer) approve(overSSH bool) {
	r := s.rig
	r.Helper()
	settings := fleet.Settings{Image: "tiny"}
	selection := types.Selection{Machines: []string{s.id}}
	review, err := r.api.PlanBatch(r.Context(), types.BatchRequest{Selection: selection, Settings: settings, Restart: overSSH})
	r.check(err)
	if problem := review.Machines[0].Problem; problem != "" {
		r.Fatal(problem)
	}
	order := types.NewBatch{Settings: settings, OverSSH: overSSH, AllowLockout: true, BatchApproval: types.ApprovalOf(review.Machines)}
	order.Restart = overSSH
	batch, err := r.api.CreateBatch(r.Context(), order)
	r.check(err)
	s.task = batch.Machines[0].TaskID
}

// kexec approves an install, and takes the agent's command line.
func (s *relayedServer) kexec() {
	r := s.rig
	r.Helper()
	s.approve(true)
	if relay := s.relay(); relay.TaskID != s.task || relay.Key != "" {
		r.Fatalf("before the kexec, a second run finds %+v", relay)
	}
	step, err := r.api.StartTakeover(r.Context(), s.task, types.TakeoverAsk{})
	r.check(err)
	var request wire.TakeoverRequest
	r.check(json.Unmarshal(step.Request, &request))
	s.cmdline = boot.ParseCmdline(request.Start.Args)
	if !request.Relay || step.Key == "" || s.cmdline.RelayKey != step.Key || s.relay().Key != step.Key {
		r.Fatalf("the key is %q, and the request %s", step.Key, step.Request)
	}
}

// relay is what a second run finds, or the zero value.
func (s *relayedServer) relay() types.Relay {
	s.rig.Helper()
	relays, err := s.rig.api.Relays(s.rig.Context(), s.ip)
	s.rig.check(err)
	if len(relays) == 0 {
		return types.Relay{}
	}
	return relays[0]
}

func (s *relayedServer) await(status wire.Status) {
	s.rig.Helper()
	testkit.Until(s.rig.T, "the task is "+string(status), func() bool { return s.relay().Status == status })
}

// runAgent runs the real agent on the streams of a machine. The channel gets its error.
func (s *relayedServer) runAgent(machineID string, installer agent.Installer) <-chan error {
	r := s.rig
	a, err := agent.New(agent.Config{Nodes: s.cmdline.Nodes, Trust: pin.NewVerifier(s.cmdline.Pin, r.now),
		Claim: s.cmdline.Claim, MAC: s.cmdline.MAC, IP: "192.0.2.1", Installer: installer,
		Collect: s.collect,
		Sleep:   func(ctx context.Context, d time.Duration) error { return plain.Sleep(ctx, d/20) },
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return r.api.RelayStream(r.Context(), machineID)
		}})
	r.check(err)
	ended := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(r.Context(), testkit.Patience)
		defer cancel()
		_, err := a.Run(ctx)
		ended <- err
	}()
	return ended
}

// interrupted fetches the whole image, unless the function fails. That runs once writing is allowed.
type interrupted func(context.Context, wire.Grant, agent.Source) error

func (f interrupted) Install(ctx context.Context, g wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	if err := allowed(); err != nil {
		return err
	}
	if g.PhoneHome != "" || len(g.PhoneAlso) > 0 {
		return fmt.Errorf("the new OS would report to %q and %q", g.PhoneHome, g.PhoneAlso)
	}
	if err := f(ctx, g, src); err != nil {
		return err
	}
	return (&fetching{got: map[int]int{}}).Install(ctx, g, allowed, src, report)
}

func uninterrupted(context.Context, wire.Grant, agent.Source) error { return nil }
