package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/pefile"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// Steps in addition to those of pxeclient.
const (
	stepLate      = "answer → noticed" // the simulator's own delay in reading DHCP replies
	stepPower     = "power-on → agent"
	stepReport    = "report" // from the agent's start: TLS, the claim and the inventory
	stepApproval  = "approval"
	stepFirstByte = "approval → first byte"
	stepInstalled = "approval → installed"
	stepUp        = "approval → up"
)

const agentVersion = "simulated"

// machine is one of the fleet.
type machine struct {
	r     *run
	n     int
	mac   net.HardwareAddr
	shape pxeclient.Shape
	card  *card
	rng   *rand.Rand
	hw    hardware

	install  bool
	powered  time.Time
	cameUp   bool // the system on its disk has reported
	hostKey  string
	address6 netip.Prefix // that the agent was told
	pxeOff   atomic.Bool  // in its BIOS settings
	hung     atomic.Bool
	volumes  atomic.Pointer[[]bmcsim.Volume] // nil without a RAID controller
	// filesOfBays names the file of the last volume that each drive was in.
	filesOfBays map[int]string
	rebootRAID  func() time.Duration // likewise

	installerStarts int

	mu       sync.Mutex
	at       string // the step it is at
	approved time.Time
	plan     wire.Plan // that was installed
	homes    []string  // where an installed system says that it is up

	byInstaller *installerOS // in place of homes, if an installer wrote the OS
}

func (r *run) newMachine(i int) *machine {
	mac := net.HardwareAddr{0x52, 0x54, 0x01, 0x77, byte(i >> 8), byte(i)}
	var ids fleet.IDs
	if i-r.First < len(r.IDs) {
		ids = r.IDs[i-r.First]
	}
	if len(ids.MACs) > 0 {
		mac, _ = net.ParseMAC(ids.MACs[0]) // the state holds only valid ones
	}
	m := &machine{r: r, n: i, mac: mac, shape: r.Shapes[i%len(r.Shapes)], rng: r.rng(i), install: i-r.First < r.Install}
	m.card = r.ether.newCard(mac, r.Short, &r.bytes)
	m.card.late = func(d time.Duration) { r.fig.add(stepLate, d, 0, nil) }
	m.hw = newHardware(i, mac, m.shape, r.Disks)
	files := diskFiles(r.Dir, i, r.Disks)
	if len(r.Models) > 0 {
		model := r.Models[(i-r.First)%len(r.Models)]
		m.shape = model.shape()
		m.hw.become(model, i, mac)
		files = recordedFiles(r.Dir, i, m.hw.inv.Disks)
	}
	m.hw.inv.System.Serial = cmp.Or(ids.Serial, m.hw.inv.System.Serial)
	if m.install || r.allHaveFiles() {
		m.hw.files = files
	}
	m.hw.addGPUs(r.GPUs)
	m.hw.plant(r.Plants, i-r.First)
	return m
}

// live powers the machine on after a delay, and off when the fleet stops.
func (m *machine) live(ctx context.Context, power *supply, after time.Duration) {
	defer power.PowerOff()
	if plain.Sleep(ctx, after) != nil {
		return
	}
	if m.r.StartOff || power.PowerOn(false) == nil {
		<-ctx.Done()
	}
}

// run boots the machine until its power is cut, and retries failed boots.
func (m *machine) run(ctx context.Context, netboot bool) {
	m.powered = time.Now()
	defer m.enter("")
	for ctx.Err() == nil {
		err := m.boot(ctx, netboot)
		netboot = netboot && err != nil // as firmware with PXE retries enabled
		m.card.off()
		if ctx.Err() == nil && m.rebootRAID != nil {
			_ = plain.Sleep(ctx, m.rebootRAID()) // the loop checks ctx
		}
		if err == nil || ctx.Err() != nil {
			continue
		}
		m.r.fig.restart(err)
		m.enter("pause after a failed boot")
		// The time firmware takes to find no bootable disk and start over.
		if plain.Sleep(ctx, 3*time.Second+time.Duration(m.rng.Int64N(int64(2*time.Second)))) != nil {
			return
		}
	}
}

// boot is one start of the machine. Nil asks for the next.
func (m *machine) boot(ctx context.Context, netboot bool) error {
	m.attachVolumes()
	if diskFirst := m.cameUp && m.r.AddBMC != nil; diskFirst && !netboot {
		return m.disk(ctx, "")
	}
	if m.pxeOff.Load() {
		if m.hasSystem() {
			return m.disk(ctx, "")
		}
		m.enter("no boot device")
		<-ctx.Done()
		return nil
	}
	m.enter("firmware")
	netbootBy := m.firmware(m.shape).Boot
	if m.r.IPv6 {
		netbootBy = m.firmware(m.shape).BootIPv6
	}
	res, err := netbootBy(ctx)
	if path.Base(res.Firmware.File) == pxe.LoaderNone { // firmware goes on with its boot order
		return m.disk(ctx, "")
	}
	if err != nil {
		return err
	}
	switch res.Outcome {
	case pxeclient.Kernel:
		if strings.Contains(res.Script, "LPMOS: booting profile") {
			return m.runProfile(ctx, res.Script)
		}
		if path.Base(res.Firmware.File) == pxe.FileAgent {
			res.Cmdline = string(pefile.Sections(res.NBP)[".cmdline"])
		}
		return m.agent(ctx, res.Cmdline)
	case pxeclient.Disk:
		return m.disk(ctx, res.Script)
	}
	return errors.New("the boot script failed")
}

// firmware is the client that plays the shape.
func (m *machine) firmware(shape pxeclient.Shape) *pxeclient.Client {
	return &pxeclient.Client{
		Shape: shape, MAC: m.mac, UUID: m.hw.uuid, Net: m.card, Unicast: true,
		Retries: retries(shape), Wait: m.wait, Collect: m.collect, Told: m.onStep,
	}
}

// wait is how long firmware waits for an answer: PXE doubles from four seconds
// (Preboot Execution Environment 2.1, section 2.2.5.1), with a second more or less as
// RFC 2131 section 4.1 has it; iPXE and the agent double from one.
func (m *machine) wait(shape pxeclient.Shape, try int) time.Duration {
	switch shape {
	case pxeclient.BIOS, pxeclient.UEFI, pxeclient.UEFIHTTP:
		m.mu.Lock()
		spread := time.Duration(m.rng.Int64N(int64(2*time.Second))) - time.Second
		m.mu.Unlock()
		return 4*time.Second<<try + spread
	}
	return min(time.Second<<try, 10*time.Second)
}

func retries(shape pxeclient.Shape) int {
	switch shape {
	case pxeclient.IPXE, pxeclient.IPXEUEFI:
		return 4
	case pxeclient.Agent:
		return 2
	}
	return 3
}

// collect is how long EDK2 collects offers.
func (m *machine) collect(shape pxeclient.Shape) time.Duration {
	if !m.r.Quick && (shape == pxeclient.UEFI || shape == pxeclient.UEFIHTTP) {
		return 4 * time.Second
	}
	return 0
}

// next maps a finished step to the following one.
var next = map[string]string{
	pxeclient.StepOffer: "ack", pxeclient.StepAck: "loader", pxeclient.StepLoader: "iPXE",
	pxeclient.StepScript: "script", pxeclient.StepKernel: "initrd", pxeclient.StepInitrd: "kernel startup",
}

// onStep records a step of the firmware.
func (m *machine) onStep(s pxeclient.Step) {
	name := s.Name
	if name == pxeclient.StepOffer || name == pxeclient.StepAck {
		m.r.fig.add("dhcp", s.Took, s.Again, s.Err)
		name = stage(s.Shape) + " " + name
	}
	m.r.fig.add(name, s.Took, s.Again, s.Err)
	if s.Err == nil {
		m.enter(next[s.Name])
	}
}

// stage names the DHCP client that a shape stands for.
func stage(s pxeclient.Shape) string {
	switch s {
	case pxeclient.IPXE, pxeclient.IPXEUEFI:
		return "iPXE"
	case pxeclient.Agent:
		return "agent"
	}
	return "firmware"
}

// enter records the machine's current step.
func (m *machine) enter(at string) {
	m.mu.Lock()
	was := m.at
	m.at = at
	m.mu.Unlock()
	m.r.mu.Lock()
	defer m.r.mu.Unlock()
	if was != "" {
		m.r.doing[was]--
	}
	if at != "" {
		m.r.doing[at]++
	}
}

// agent is what the kernel would start.
func (m *machine) agent(ctx context.Context, cmdline string) error {
	cmd := boot.ParseCmdline(cmdline)
	if err := cmd.Check(); err != nil {
		return fmt.Errorf("agent: %w", err)
	}
	began := time.Now()
	clock := func() time.Time { return cmd.Time.Add(time.Since(began)) }
	m.address6 = cmd.Address6
	m.enter("agent DHCP")
	lease, err := m.lease(ctx, pxeclient.Agent)
	for err != nil { // as agent/boot does: round after round
		if err := plain.Sleep(ctx, 2*time.Second); err != nil {
			return err
		}
		lease, err = m.lease(ctx, pxeclient.Agent)
	}
	m.enter("report")
	begun := time.Now()
	collect := func() wire.Inventory {
		inv := m.hw.collect()
		if cmd.Door != "" { // it has only DHCP, whatever the medium says
			inv.Uplink = &wire.Uplink{Cards: []string{m.mac.String()}}
		}
		return inv
	}
	peerPort := netip.AddrPortFrom(lease.Addr.Addr(), 0)
	a, err := agent.New(agent.Config{
		Nodes: cmd.Nodes, MAC: m.mac.String(), BootMAC: cmd.MAC, IP: lease.Addr.Addr().String(), Version: agentVersion,
		Trust: pin.NewVerifier(cmd.Pin, clock), Claim: cmd.Claim,
		Collect: collect, Installer: m, Rand: m.random, Dial: m.dial,
		Listen: func() (net.Listener, error) { return net.Listen("tcp", peerPort.String()) }, CacheBytes: m.r.cacheBytes(),
		Read: m.readings, ReadEvery: time.Minute, Test: m.test, Record: m.record,
		LoadKernel: func(wire.DiskID, wire.BootEntry) error { return nil },
		Reported:   func(string) { m.reported(ctx, begun) },
	})
	if err != nil {
		return fmt.Errorf("agent: %w", err)
	}
	outcome, err := a.Run(ctx)
	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return fmt.Errorf("agent: %w", err)
	case outcome == agent.OutcomeInstalled && m.hasSystem():
		m.r.fig.add(stepInstalled, time.Since(m.approvedAt()), 0, nil)
	case outcome == agent.OutcomeFastBoot:
		m.r.fig.add(stepInstalled, time.Since(m.approvedAt()), 0, nil)
		m.card.off()
		return m.disk(ctx, "")
	}
	return nil
}

// dial connects the agent from the machine's address.
func (m *machine) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 2500*time.Millisecond) // as the agent's own
	defer cancel()
	m.r.dials.Add(1)
	return m.card.dial(ctx, network, address)
}

func (m *machine) random() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rng.Float64()
}

// reported is called when a node has accepted the machine's report.
func (m *machine) reported(ctx context.Context, begun time.Time) {
	m.r.fig.add(stepReport, time.Since(begun), 0, nil)
	m.enter("agent")
	if m.r.note(m.r.reported, m.mac.String()) {
		m.r.fig.add(stepPower, time.Since(m.powered), 0, nil)
		go m.enrol(ctx)
	}
}

// enrol does what a person would do for a new machine: enter its BMC and approve its install.
func (m *machine) enrol(ctx context.Context) {
	if m.r.Register != nil {
		if err := m.r.Register(ctx, m.mac.String()); err != nil && ctx.Err() == nil {
			m.r.Say("%s: %v", m.name(), err)
		}
	}
	if !m.install || m.r.Approve == nil {
		return
	}
	m.mu.Lock()
	m.approved = time.Now()
	m.mu.Unlock()
	err := m.r.Approve(ctx, m.mac.String(), m.name())
	if ctx.Err() != nil {
		return
	}
	m.r.fig.add(stepApproval, time.Since(m.approvedAt()), 0, err)
	if err != nil {
		m.r.fig.trouble("approval: " + err.Error())
	}
}

func (m *machine) name() string { return fmt.Sprintf("sim%d", m.n) }

func (m *machine) approvedAt() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.approved
}

// isLong says whether what a URL names is a file of many megabytes.
func isLong(url string) bool {
	return strings.HasSuffix(url, "/vmlinuz") || strings.HasSuffix(url, "/initrd")
}

// Install implements agent.Installer on the machine's files.
func (m *machine) Install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	if !grant.Plan.Installs() {
		return m.erase(ctx, grant, allowed, report)
	}
	m.enter("install")
	m.mu.Lock()
	m.homes = append([]string{grant.PhoneHome}, grant.PhoneAlso...)
	m.plan, m.byInstaller = grant.Plan, nil
	m.hostKey = newHostKey()
	if m.r.Approve == nil || !m.install || m.cameUp { // a person has approved
		m.approved = time.Now()
	}
	m.cameUp = false
	m.mu.Unlock()
	first := sync.OnceFunc(func() {
		if m.r.BeforeWrite != nil {
			m.r.BeforeWrite(m.mac.String())
		}
		m.r.fig.add(stepFirstByte, time.Since(m.approvedAt()), 0, nil)
	})
	var last wire.ProgressDetails
	defer func() {
		m.r.imageBytes.Add(last.BytesDownloaded)
		m.r.fromNeighbours.Add(last.BytesFromNeighbours)
	}()
	return m.hw.install(ctx, grant, func() error {
		err := allowed()
		if err == nil {
			first()
		}
		return err
	}, src, m.mac.String(), func(p wire.Progress) {
		last = p.Details
		report(p)
	})
}

// erase empties disks. The installed system goes with its disk.
func (m *machine) erase(ctx context.Context, grant wire.Grant, allowed func() error, report func(wire.Progress)) error {
	m.enter("erase")
	defer m.enter("agent")
	return m.hw.install(ctx, grant, func() error {
		if err := allowed(); err != nil {
			return err
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, d := range grant.Plan.Disks() {
			if d.DiskID == m.plan.Erase.DiskID {
				m.forgetOS()
			}
		}
		return nil
	}, nil, m.mac.String(), report)
}

// forgetOS is called when the OS disk is erased or gone. The caller holds m.mu.
func (m *machine) forgetOS() {
	m.homes, m.byInstaller, m.cameUp = nil, nil, false
}

func (m *machine) hasSystem() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.homes) > 0 || m.byInstaller != nil
}
