package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// Options describe the fleet.
type Options struct {
	Device   string            // the card, "eth0"
	IPv6     bool              // the machines have no IPv4, so Shapes must be UEFI
	Dir      string            // for the disks of those that are installed; needed with Install
	Machines int               // how many
	First    int               // the number of the first one, from which its MAC and serial numbers follow
	Install  int               // how many are installed; the others wait in the agent
	Disks    []Disk            // of each machine; default one SSD of 5 GB
	GPUs     int               // of each machine
	Plants   []Plant           // what is wrong with some of them
	OS       OSBehavior        // of every install whose user data asks for no other
	Shapes   []pxeclient.Shape // assigned in turn; default bios, uefi
	Stagger  time.Duration     // the period over which they power on; 0: all at once
	Loss     float64           // of DHCP packets, each way
	Short    int64             // fetch this many bytes of kernel and initramfs; 0: all
	Quick    bool              // UEFI takes the first offer instead of collecting for four seconds
	Seed     uint64            // for all randomness
	Servers  int               // DHCP servers that have to answer before any machine powers on

	// RAID gives each machine a RAID controller without volumes, in place of Disks. It needs AddBMC.
	RAID bool
	// Models, if any, are assigned in turn, in place of Disks, Plants and Shapes.
	Models []Model
	// IDs gives the first machines a MAC, a serial or both in place of their own.
	IDs []fleet.IDs

	// Approve creates and approves an install on the machine with this MAC. Without it, they wait for a person.
	Approve func(ctx context.Context, mac, hostname string) error
	// AddBMC, if set, gives a machine a BMC. Then every machine can be installed, installed systems put
	// their disk first in the boot order, and the fleet runs until its context ends.
	AddBMC func(ctx context.Context, number int, name, mac string, config bmcsim.Config) error
	// StartOff leaves the machines off until their BMCs start them.
	StartOff bool
	// Ready, if set, is called once all machines and their BMCs are there.
	Ready func()
	// Register, if set, is called after a machine's first report, before Approve.
	Register func(ctx context.Context, mac string) error
	// BeforeWrite, if set, is called when an install is about to write to its disk, and may hold it up.
	BeforeWrite func(mac string)
	// Processes returns the PIDs of the running nodes, by name.
	Processes func(ctx context.Context) map[string]int
	// Counters, if set, returns the network counters of the running nodes.
	Counters func(ctx context.Context) map[string]map[string]uint64
	// Fault, if set, is injected during the run.
	Fault *Fault
	Say   func(format string, args ...any) // prints one line of progress
}

// Fault is injected once: after a delay, or when a fraction of the machines has reported.
type Fault struct {
	Part  float64
	After time.Duration
	What  string
	Do    func(ctx context.Context) error
}

// defaults fills in what may be left out.
func (o Options) defaults() (Options, error) {
	if len(o.Shapes) == 0 {
		o.Shapes = []pxeclient.Shape{pxeclient.BIOS, pxeclient.UEFI}
	}
	if len(o.Disks) == 0 && !o.RAID {
		o.Disks = []Disk{defaultDisk}
	}
	if o.Say == nil {
		o.Say = func(string, ...any) {}
	}
	switch {
	case o.Machines < 1 || o.Machines > 0xffff:
		return o, fmt.Errorf("machines %d: must be 1 to 65535", o.Machines)
	case o.First < 0 || o.First+o.Machines > 0xffff:
		return o, fmt.Errorf("not enough MAC addresses for %d more machines (%d already used); start a new rack", o.Machines, o.First)
	case o.Install < 0 || o.Install > o.Machines:
		return o, fmt.Errorf("install %d: must be 0 to %d, the number of machines", o.Install, o.Machines)
	case (o.Install > 0 || o.allHaveFiles()) && o.Dir == "":
		return o, errors.New("a directory for disk files is required to install machines")
	case o.RAID && (o.AddBMC == nil || len(o.Disks) > 0):
		return o, errors.New("machines with a RAID controller need a BMC, and have no other disks")
	case o.Loss < 0 || o.Loss >= 1:
		return o, fmt.Errorf("loss %v: must be at least 0 and less than 1", o.Loss)
	}
	return o, nil
}

// allHaveFiles reports whether the machines that are not installed need files for their disks too.
func (o Options) allHaveFiles() bool {
	return o.AddBMC != nil || slices.ContainsFunc(o.Disks, func(d Disk) bool { return d.Used })
}

// fleetCache is the memory that all machines together keep chunks in. They serve the rest from their disks.
const fleetCache = 1 << 30

// cacheBytes is the share of one machine that has a disk.
func (o Options) cacheBytes() int {
	if o.AddBMC != nil {
		return fleetCache / o.Machines
	}
	return fleetCache / max(1, o.Install)
}

// countersTime is the timeout for reading the nodes' counters.
const countersTime = 10 * time.Second

// run is a running fleet.
type run struct {
	Options
	ether *ethernet
	began time.Time
	fig   *figures
	bytes atomic.Int64
	dials atomic.Int64

	imageBytes, fromNeighbours atomic.Uint64

	mu       sync.Mutex
	reported map[string]bool
	up       map[string]bool // installed, and booted from their disks
	changed  chan struct{}   // closed and replaced on every change
	doing    map[string]int  // how many machines are at which step
}

// Run boots the fleet. It returns when every agent has reported and every installed machine is up, or
// when ctx ends, in both cases with the measurements so far.
func Run(ctx context.Context, o Options) (Result, error) {
	o, err := o.defaults()
	if err != nil {
		return Result{}, err
	}
	w, err := openEthernet(o.Device, o.IPv6, o.Loss, o.Seed)
	if err != nil {
		return Result{}, err
	}
	defer w.Close()
	arp, err := w.serveARP()
	if err != nil {
		return Result{}, err
	}
	defer func() { _ = arp.Close() }()
	if o.Install > 0 || o.allHaveFiles() {
		if err := os.MkdirAll(o.Dir, 0o755); err != nil {
			return Result{}, err
		}
	}
	if err := scout(ctx, w, o.Servers, rand.New(rand.NewPCG(o.Seed, 67))); err != nil {
		return Result{}, err
	}
	r := &run{Options: o, ether: w, began: time.Now(), fig: newFigures(),
		reported: map[string]bool{}, up: map[string]bool{}, changed: make(chan struct{}), doing: map[string]int{}}

	fleet, stop := context.WithCancel(ctx)
	defer stop()
	var all sync.WaitGroup
	use := newUsage(o.Processes)
	all.Go(func() { use.watch(fleet) })
	for i := range o.Machines {
		m := r.newMachine(o.First + i)
		power := &supply{fleet: fleet, run: m.run, card: m.card, isHung: m.hung.Load}
		if o.AddBMC != nil {
			inv := m.hw.inv
			config := bmcsim.Config{Host: power, UUID: inv.System.UUID, Serial: inv.System.Serial, UEFI: inv.Firmware.Mode == "uefi"}
			config.BIOSVersion = inv.Firmware.Version
			config.Model = inv.System.Product
			config.OnPOST = func(pxe bool, delay time.Duration) {
				m.pxeOff.Store(!pxe)
				power.postTime.Store(int64(delay))
			}
			config.BootMedium = func(disc *io.SectionReader) error {
				return power.start(func(ctx context.Context) { m.runFromMedium(ctx, disc) })
			}
			if o.RAID {
				m.addRAID(&config)
			}
			for _, card := range quirks.NICs(&inv) {
				config.MACs = append(config.MACs, card.MAC)
			}
			if err := o.AddBMC(fleet, m.n, m.name(), m.mac.String(), config); err != nil {
				return Result{}, err
			}
		}
		all.Go(func() { m.live(fleet, power, time.Duration(float64(o.Stagger)*float64(i)/float64(o.Machines))) })
	}
	if o.Fault != nil {
		all.Go(func() { r.fault(fleet) })
	}
	if o.Ready != nil {
		o.Ready()
	}
	err = r.await(ctx)
	took := time.Since(r.began)
	if err == nil && o.AddBMC != nil && ctx.Err() == nil {
		o.Say("%s", o.readyLine())
	}
	if err == nil && (o.AddBMC != nil || len(o.Plants) > 0) { // what is planted has yet to be found
		<-ctx.Done()
	}
	stop()
	all.Wait()
	res := r.result(took)
	res.Nodes = use.all
	if o.Counters != nil {
		ask, cancel := context.WithTimeout(context.WithoutCancel(ctx), countersTime)
		defer cancel()
		res.Counters = o.Counters(ask)
	}
	return res, err
}

// await returns when all goals are reached, and prints the progress meanwhile. Machines that start off wait
// for a person, so it is no failure if they stay off.
func (r *run) await(ctx context.Context) error {
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	said := 0
	for {
		r.mu.Lock()
		changed, reported, up := r.changed, len(r.reported), len(r.up)
		r.mu.Unlock()
		if reported == r.Machines && up >= r.Install {
			return nil
		}
		select {
		case <-changed:
		case <-tick.C:
			if !r.StartOff {
				r.Say("%d of %d machines booted the agent, %d of %d are installed; current steps: %s", reported, r.Machines, up, r.Install, r.atWork())
			} else if reported > said {
				said = reported
				r.Say("%d of %d machines booted the agent", reported, r.Machines)
			}
		case <-ctx.Done():
			if r.StartOff {
				return nil
			}
			return fmt.Errorf("%d of %d machines booted the agent and %d of %d are installed; stuck at %s: %w", reported, r.Machines, up, r.Install, r.atWork(), context.Cause(ctx))
		}
	}
}

// atWork says how many machines are at which step.
func (r *run) atWork() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	for name, n := range r.doing {
		if n > 0 {
			names = append(names, fmt.Sprintf("%s %d", name, n))
		}
	}
	slices.Sort(names)
	return fmt.Sprint(names)
}

// note records that a machine has reached a goal.
func (r *run) note(goal map[string]bool, mac string) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if goal[mac] {
		return false
	}
	goal[mac] = true
	close(r.changed)
	r.changed = make(chan struct{})
	return true
}

// fault injects the fault when it is due.
func (r *run) fault(ctx context.Context) {
	if r.Fault.After > 0 {
		if plain.Sleep(ctx, r.Fault.After) != nil {
			return
		}
	} else {
		for {
			r.mu.Lock()
			changed, reported := r.changed, len(r.reported)
			r.mu.Unlock()
			if float64(reported) >= r.Fault.Part*float64(r.Machines) {
				break
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}
	r.Say("%s; current machine steps: %s", r.Fault.What, r.atWork())
	if err := r.Fault.Do(ctx); err != nil {
		r.Say("fault injection failed: %v", err)
		r.fig.trouble("fault: " + err.Error())
	}
}

// rng returns one machine's own random source.
func (r *run) rng(i int) *rand.Rand { return rand.New(rand.NewPCG(r.Seed, uint64(i)+1)) }
