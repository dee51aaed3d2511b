package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"runtime"
	"runtime/pprof"
	"strings"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// machineCommand, with a machineSpec in JSON, makes this program one machine.
const machineCommand = "machine"

type machineSpec struct {
	Name, MAC, IP string // of its host
	Image         string // the raw file that the disk must equal
	Disk          string // a file or block device; empty for a mirrorDisk
	CacheBytes    int
	WarmBytes     int    // of memory to touch before it boots
	Profile       string // the file for a CPU profile of the install, if any
	Cmdline       string // of a relayed machine; the others get theirs by netboot
}

// reported is what the machine logs when a node has its report.
func reported(pid int) string { return fmt.Sprintf("process %d has reported", pid) }

// machineReport is what a machine prints at its end if its disk equals the image.
type machineReport struct {
	CPU time.Duration // user and system, from the process's start to the install's end
}

// machine runs the agent's code on made-up hardware.
type machine struct {
	machineSpec
	image     []byte
	console   *agent.Console
	open      func() (install.Device, error)
	listen    func() (net.Listener, error)
	installer agent.Installer // itself, unless a test watches it
	uplink    *wire.Uplink    // nil after a netboot
	changed   []install.Range
	report    machineReport
}

func newMachine(spec string) (*machine, error) {
	m := &machine{console: agent.NewConsole(os.Stderr, time.Now)}
	err := json.Unmarshal([]byte(spec), &m.machineSpec)
	if err != nil {
		return nil, err
	}
	if m.image, err = mapFile(m.Image); err != nil {
		return nil, err
	}
	m.installer = m
	m.listen = func() (net.Listener, error) { return net.Listen("tcp4", m.IP+":0") }
	m.open = func() (install.Device, error) { return install.OpenDevice(m.Disk, sectorBytes) }
	if m.Disk == "" {
		mirror := newMirrorDisk(m.image)
		m.open = func() (install.Device, error) { return mirror, nil }
	}
	return m, nil
}

// run boots and runs the agent. The disk is checked only on SIGTERM, so that the check takes no
// processor from machines that still install.
func (m *machine) run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	runtime.GOMAXPROCS(install.Threads())
	warm(m.WarmBytes)
	cmd, err := m.netboot(ctx)
	for err != nil && pause(ctx, pollEvery) == nil { // a node may not yet know the address's reservation
		m.console.Printf("%v; booting again", err)
		cmd, err = m.netboot(ctx)
	}
	if err != nil {
		return err
	}
	cfg := agent.Config{
		Nodes: cmd.Nodes, MAC: m.MAC, BootMAC: cmd.MAC, IP: m.IP, Version: "rackbench",
		Trust: pin.NewVerifier(cmd.Pin, time.Now), Claim: cmd.Claim,
		Collect: m.collect, Installer: m.installer, Console: m.console, Rand: rand.Float64,
		Listen: m.listen, CacheBytes: m.CacheBytes,
		Reported: func(string) { m.console.Printf("%s", reported(os.Getpid())) },
	}
	if cmd.RelayKey != "" {
		port, err := net.ListenTCP("tcp4", &net.TCPAddr{Port: cmd.RelayPort})
		if err != nil {
			return err
		}
		cfg.Dial, cfg.Silence, cfg.Listen = tunnel.Listen(port, cmd.RelayKey).Dial, tunnel.Silence, nil
		m.uplink = &cmd.Uplink
	}
	a, err := agent.New(cfg)
	if err != nil {
		return err
	}
	if _, err := a.Run(ctx); err != nil && ctx.Err() == nil {
		return err
	}
	<-ctx.Done()
	disk, err := m.open()
	if err != nil {
		return err
	}
	defer disk.Close()
	if err := compare(disk, m.image, m.changed); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(m.report)
}

// keepPages lets the runtime use freed pages again without a fault.
const keepPages = "GODEBUG=madvdontneed=0"

// warm gives the heap pages that exist. A real machine has all its memory, but a hypervisor may need 15 µs to
// supply each page that its guest touches, and here a whole rack would wait for that.
func warm(bytes int) {
	memory := make([]byte, bytes)
	for i := 0; i < bytes; i += os.Getpagesize() {
		memory[i] = 1
	}
	runtime.GC()
}

// netboot gets the agent's command line as iPXE would, unless the machine has one.
func (m *machine) netboot(ctx context.Context) (boot.Cmdline, error) {
	if m.Cmdline != "" {
		return boot.ParseCmdline(m.Cmdline), nil
	}
	mac, err := net.ParseMAC(m.MAC)
	if err != nil {
		return boot.Cmdline{}, err
	}
	card, err := pxeclient.OpenWire(ctx, "eth0", nil)
	if err != nil {
		return boot.Cmdline{}, err
	}
	defer card.Close()
	network := card.Client()
	defer network.Close()
	firmware := pxeclient.Client{Shape: pxeclient.IPXE, MAC: mac, Net: scriptsOnly{network}, Timeout: 500 * time.Millisecond, Retries: 60}
	booted, err := firmware.Boot(ctx)
	if err != nil {
		return boot.Cmdline{}, err
	}
	cmd := boot.ParseCmdline(booted.Cmdline)
	return cmd, cmd.Check()
}

// scriptsOnly leaves out the kernel and the initramfs, which nothing here would run.
type scriptsOnly struct{ pxeclient.Network }

func (s scriptsOnly) HTTP(ctx context.Context, url string) ([]byte, error) {
	if strings.HasSuffix(url, "/vmlinuz") || strings.HasSuffix(url, "/initrd") {
		return []byte(url), nil
	}
	return s.Network.HTTP(ctx, url)
}

func (m *machine) collect() wire.Inventory {
	return wire.Inventory{
		Version:  wire.InventoryVersion,
		System:   wire.System{Vendor: "Simulated", Product: "R1000", Serial: "RACK-" + m.Name},
		Firmware: wire.Firmware{Mode: "bios"},
		CPU:      wire.CPU{Arch: "amd64", Sockets: 1, Cores: 2, Threads: 2},
		Memory:   wire.Memory{TotalBytes: 4 << 30},
		Disks:    []wire.Disk{m.inspect()},
		NICs:     []wire.NIC{{Name: "eth0", MAC: m.MAC, Link: true, Boot: true}},
		Uplink:   m.uplink,
	}
}

func (m *machine) inspect() wire.Disk {
	d := wire.Disk{Name: "sda", Model: "SIMDISK", Serial: "DISK-" + m.Name, Transport: "sata", LogicalSector: sectorBytes, PhysicalSector: blockBytes}
	disk, err := m.open()
	if err != nil {
		d.Contents.Unreadable = err.Error()
		return d
	}
	defer disk.Close()
	d.SizeBytes, d.Contents = uint64(disk.Size()), inventory.Contents(disk, disk.Size(), sectorBytes)
	d.Residue = inventory.Residue(disk, d)
	return d
}

// Install implements agent.Installer.
func (m *machine) Install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	if m.Profile != "" {
		f, err := os.Create(m.Profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	disks := []install.Candidate{{Disk: m.inspect(), Path: m.Disk}}
	err := install.Run(ctx, install.Options{
		Grant: grant, Allowed: allowed, Source: src, BootMAC: m.MAC, Report: report, Logf: m.console.Printf, OwnProcess: true,
		Disks:   func() ([]install.Candidate, error) { return disks, nil },
		Open:    func(install.Candidate) (install.Device, error) { return m.open() },
		Changed: func(ranges []install.Range) { m.changed = ranges },
	})
	if err != nil {
		return err
	}
	var used syscall.Rusage
	err = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	m.report.CPU = time.Duration(used.Utime.Nano() + used.Stime.Nano())
	m.console.Printf("%.2f s of processor time", m.report.CPU.Seconds())
	return err
}
