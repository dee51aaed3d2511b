package recording

import (
	"bytes"
	"context"
	"math"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/ethtool"
	"github.com/lpmos/lpmos/agent/health"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/ipmi"
	"github.com/lpmos/lpmos/agent/kmsg"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// patience is the timeout for the disks' responses. A recording can afford to wait longer than a report.
const patience = 10 * time.Second

// Machine is all that a recording asks. ThisMachine returns the real one.
type Machine struct {
	Version string // of the agent
	Origin  Origin
	BootMAC string
	Probe   inventory.Probe
	// Open opens a disk or an NVMe controller by the kernel's name for it.
	Open        func(name string) (inventory.Port, error)
	CommonSpeed func(card string) int
	// Cables, KernelLog and Failure may be nil.
	Cables    Cables
	KernelLog func() []string
	Failure   *Failure
	Private   Private
}

// Cables is a *lldp.Listener.
type Cables interface {
	Describe(card wire.NIC, idle bool) (*wire.Neighbour, string)
	Frames(card string) [][]byte
}

// Private is what a recording must not hold, apart from what it finds in the answers by itself.
type Private struct {
	Names   []string // are replaced
	Secrets []string // are in nothing that is recorded; the last search makes sure
}

// ThisMachine returns the machine that the agent has booted.
func ThisMachine(version string) Machine {
	m := Machine{
		Version: version, Origin: OriginAgent, Probe: inventory.Linux{}, CommonSpeed: ethtool.CommonSpeed,
		Open:      openForQuestions,
		KernelLog: func() []string { return kmsg.Lines(kmsg.Read(), MaxKernelLines) },
	}
	host, _ := os.Hostname()
	short, _, _ := strings.Cut(host, ".")
	m.Private.Names = []string{host, short}
	for _, word := range strings.Fields(string(m.Probe.Bytes("proc/cmdline", 64<<10))) {
		key, value, _ := strings.Cut(word, "=")
		if key == "lpmos.claim" || key == "lpmos.pin" || key == wire.RelayKeyArg {
			m.Private.Secrets = append(m.Private.Secrets, value)
		}
	}
	return m
}

func openForQuestions(name string) (inventory.Port, error) {
	device, err := diskcmd.Open("/dev/" + name)
	if err != nil {
		return nil, err
	}
	return ReadOnly(device), nil
}

// MaxKernelLines holds the start of a large server.
const MaxKernelLines = 5000

// Make records the machine, and returns the anonymous file. No task may be using the disks.
func Make(ctx context.Context, m Machine) ([]byte, error) {
	r := Take(ctx, m)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return r.Anonymous(m.Private)
}

// Take collects the inventory and the readings once, and notes every answer. Disks and BMC get only questions.
// The result still has the machine's identity.
func Take(ctx context.Context, m Machine) *Recording {
	rec := &recorder{machine: m, answers: &Answers{
		Arch: m.Probe.Arch(), BootMAC: m.BootMAC,
		Files: map[string]Data{}, Dirs: map[string][]string{}, Links: map[string]string{}, Resolved: map[string]string{},
		Present: map[string]bool{}, Cards: map[string]*Card{}, Disks: map[string]*Disk{},
	}}
	r := &Recording{Format: Format, Agent: m.Version, Origin: m.Origin, Failure: m.Failure}
	r.Inventory, r.Readings = conclude(ctx, rec, m.BootMAC)
	if m.KernelLog != nil {
		r.KernelLog = m.KernelLog()
	}
	rec.mu.Lock()
	defer rec.mu.Unlock()
	r.Answers, rec.answers = rec.answers, nil
	return r
}

// source gives answers: a machine's while they are recorded, or a recording's.
type source interface {
	inventory.Probe
	open(disk string) (health.Device, error)
	commonSpeed(card string) int
	neighbour(card wire.NIC) (*wire.Neighbour, string)
}

// conclude does what the agent does for a report and for its readings.
func conclude(ctx context.Context, s source, bootMAC string) (wire.Inventory, wire.Readings) {
	drives := &inventory.Drives{Patience: patience, Open: func(device string) (inventory.Port, error) { return s.open(path.Base(device)) }}
	inv := inventory.Collect(inventory.Options{Probe: s, Drives: drives, BootMAC: bootMAC})
	readings := health.NewReaderOf(health.Source{Files: s, Open: s.open, CommonSpeed: s.commonSpeed}).Read(ctx, inv)
	for i, card := range quirks.NICs(&inv) {
		port := &readings.Ports[i]
		card.Link = port.Link
		port.Neighbour, port.NoNeighbour = s.neighbour(card)
	}
	return inv, readings
}

// recorder passes questions on to a machine, and notes its answers.
type recorder struct {
	machine Machine

	mu      sync.Mutex
	answers *Answers // nil once the recording is over; a disk may answer later still
}

func (r *recorder) note(change func(*Answers)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.answers != nil {
		change(r.answers)
	}
}

func (a *Answers) card(name string) *Card {
	if a.Cards[name] == nil {
		a.Cards[name] = new(Card)
	}
	return a.Cards[name]
}

func (a *Answers) disk(name string) *Disk {
	if a.Disks[name] == nil {
		a.Disks[name] = new(Disk)
	}
	return a.Disks[name]
}

// key is the same for all spellings of a file's name.
func key(name string) string { return path.Clean("/" + name)[1:] }

func (r *recorder) Arch() string { return r.machine.Probe.Arch() }

// Bytes gives the first answer again, so that a counter that is read twice has one value.
func (r *recorder) Bytes(name string, limit int) []byte {
	data := r.machine.Probe.Bytes(name, limit)
	r.note(func(a *Answers) {
		known := a.Files[key(name)]
		switch {
		case len(data) > len(known):
			a.Files[key(name)] = bytes.Clone(data)
		case len(known) > 0:
			data = bytes.Clone(known[:min(len(known), limit)])
		}
	})
	return data
}

func (r *recorder) List(name string) []string {
	names := r.machine.Probe.List(name)
	if len(names) > 0 {
		r.note(func(a *Answers) { a.Dirs[key(name)] = slices.Clone(names) })
	}
	return names
}

func (r *recorder) Link(name string) string {
	target := r.machine.Probe.Link(name)
	if target != "" {
		r.note(func(a *Answers) { a.Links[key(name)] = target })
	}
	return target
}

func (r *recorder) Resolve(name string) string {
	resolved := r.machine.Probe.Resolve(name)
	if resolved != "" {
		r.note(func(a *Answers) { a.Resolved[key(name)] = resolved })
	}
	return resolved
}

func (r *recorder) Exists(name string) bool {
	exists := r.machine.Probe.Exists(name)
	if exists {
		r.note(func(a *Answers) { a.Present[key(name)] = true })
	}
	return exists
}

func (r *recorder) Card(name string) inventory.Card {
	card := r.machine.Probe.Card(name)
	r.note(func(a *Answers) { a.card(name).Card = card })
	return card
}

func (r *recorder) commonSpeed(card string) int {
	speed := r.machine.CommonSpeed(card)
	r.note(func(a *Answers) { a.card(card).CommonSpeed = speed })
	return speed
}

func (r *recorder) neighbour(card wire.NIC) (*wire.Neighbour, string) {
	cables := r.machine.Cables
	if cables == nil {
		return nil, ""
	}
	neighbour, why := cables.Describe(card, false) // passing idle=true could reset the NIC
	frames := cables.Frames(card.Name)
	r.note(func(a *Answers) {
		c := a.card(card.Name)
		c.NoNeighbour = why
		for _, frame := range frames {
			c.LLDP = append(c.LLDP, frame)
		}
	})
	return neighbour, why
}

func (r *recorder) Stored(d wire.Disk) inventory.Stored {
	stored := r.machine.Probe.Stored(d)
	r.note(func(a *Answers) { a.disk(d.Name).Stored = &stored })
	return stored
}

// Residue reads nothing: samples say nothing about the hardware.
func (*recorder) Residue(wire.Disk) wire.Residue { return "" }

func (r *recorder) HoldsSeed(drive string, size int64) bool {
	holds := r.machine.Probe.HoldsSeed(drive, size)
	r.note(func(a *Answers) { a.disk(drive).HoldsSeed = holds })
	return holds
}

func (r *recorder) open(disk string) (health.Device, error) {
	port, err := r.machine.Open(disk)
	if err != nil {
		r.note(func(a *Answers) { a.disk(disk).Unopened = err.Error() })
		return nil, err
	}
	note := func(e Exchange) {
		r.note(func(a *Answers) { a.disk(disk).Commands = append(a.disk(disk).Commands, e) })
	}
	return tapped{port: ReadOnly(port), keeps: func(Command) int { return math.MaxInt }, note: note}, nil
}

func (r *recorder) BMC() (ipmi.BMC, func(), error) {
	bmc, done, err := r.machine.Probe.BMC()
	if err != nil {
		return nil, nil, err
	}
	// Outermost, since a request that is held back may have a password in it.
	return ipmi.ReadOnly(recordedBMC{bmc, r}), done, nil
}

type recordedBMC struct {
	bmc      ipmi.BMC
	recorder *recorder
}

func (b recordedBMC) Ask(ctx context.Context, command ipmi.Command, request ...byte) ([]byte, error) {
	answer, err := b.bmc.Ask(ctx, command, request...)
	b.recorder.note(func(a *Answers) { a.BMC = append(a.BMC, newExchange(ipmiCommand(command, request), answer, err)) })
	return answer, err
}
