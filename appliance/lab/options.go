package lab

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The rack's network. It is private to the namespace, so it may be the same in
// every rack on a host. Site.renumber gives the addresses of the other sites.
const (
	// NodeRange is what the nodes assign in mode dhcp.
	NodeRange = "10.77.0.100-10.77.0.199"
	// fleetRange replaces it for a simulated fleet, where all of 10.77 is one network. Split among three
	// nodes, it has room for a thousand machines at each. The dashboard's checklist knows a rack by it.
	fleetRange = "10.77.64.0-10.77.127.255"
	// fleetNetwork is that range as a network.
	fleetNetwork = "10.77.64.0/18"
	// fleetPrefix is the address of the fleet's own card.
	fleetPrefix = "10.77.255.254/16"
	// usualMTU is that of Ethernet.
	ethernetMTU = 1500
	// clusterPort is the port for traffic between nodes.
	clusterPort = 4747
	// maxNodes is the maximum number of voters.
	maxNodes = 5
	// maxMachines keeps names, MACs and addresses (100 in the nodes' range,
	// 50 in dnsmasq's) in step.
	maxMachines = 50
)

// Options describe a rack. The zero value of every field but Dir is useful.
type Options struct {
	Dir      string    // created if missing, refused if it holds anything but a rack
	Reset    bool      // throw away disks, logs and node data of an earlier rack in Dir
	Binary   string    // the lpmos binary, run as "lab inner" and as "up"; default this executable
	Listen   string    // the first dashboard's address on the host, the others have the ports after it; default 127.0.0.1:8080, port 0 picks each
	Out      io.Writer // one line per event, with elapsed seconds; default discards
	StartOff bool      // leave the machines without power; Client.PowerOn starts them

	Nodes   int      // 1 to 5, one cluster; default 1
	Regions []string // assigned in turn; default dc1
	// Sites, 1 to 5, is that many nodes, each with its own region, boot network and BMC network, joined by a
	// WAN. Regions names them, by default dc1, dc2 and so on. Machines are assigned to the sites in turn.
	Sites int

	// Simulated is a rack without machines, on a network with room for thousands:
	// Client.Simulate plays them. It needs no QEMU.
	Simulated bool
	// IPv6 gives simulated machines a boot network without IPv4.
	IPv6 bool

	Machines  int      // 1 to 50; default 1
	Firmware  []string // "bios", "uefi", assigned in turn; default bios
	NativePXE bool     // UEFI machines use OVMF's own PXE (TFTP), not the iPXE in the card's ROM
	HTTPSBoot bool     // UEFI machines boot only over HTTPS, and trust Machine.Trusts
	IPv6PXE   bool     // UEFI machines use OVMF's own PXE, and only over IPv6
	MemoryMB  int      // default 1024
	CPUs      int      // default 2, or 1 if the host has fewer than two cores for each machine
	CPUModel  string   // what QEMU emulates when it has no KVM: QuickCPU, or one of its own models; default max
	NIC       string   // "virtio", "e1000" or "e1000e"; default virtio
	Networks  []string // assigned in turn: "rack", "far" (another network, behind a router), "rack+far" or "remote" (far, without DHCP); default rack
	BMC       bool     // let the machines' own systems find a BMC on a KCS port; it is not the one on the network
	USBCard   bool     // give each machine a second network card, on USB and with nothing behind it
	BMCSocket string   // a Unix socket at which a simulator answers the first machine's KCS port, in the protocol of OpenIPMI's ipmi_sim
	RTC       string   // the machines' clock at power-on as QEMU's -rtc base takes it, such as 1970-01-01; default now

	// SecureBoot has UEFI machines start only what Microsoft has signed, and so not the iPXE in the card's ROM.
	SecureBoot bool
	// TPM gives each machine a TPM 2.0, which swtpm emulates.
	TPM bool
	// SelfTestSeconds pass at every power-on and reset before the firmware goes on; 0 to 3600.
	SelfTestSeconds int

	Disks     int    // per machine, default 1; at most 8, on ahci 6
	DiskBytes int64  // size of each, sparse; default 8 GiB
	DiskBus   string // "virtio", "nvme", "ahci", "scsi" or "megaraid"; default virtio
	NoSerials bool   // virtio disks without serial numbers, as Proxmox and libvirt make them

	ExternalDHCP bool           // a real dnsmasq assigns the addresses and the nodes run in mode proxy
	PathMTU      int            // announced by DHCP; longer packets to and from nodes are dropped. Default 1500; less needs NIC e1000, as the others send larger segments
	NodeConfig   map[string]any // extra configuration keys for every node; they override the rack's own
	NoRestart    bool           // leave a node dead when it dies by itself

	Kernel []byte // a Linux kernel to try KVM with; without one the machines are emulated (TCG)
}

// withDefaults returns o with every unset field filled in, or an error that
// names the field which cannot be used.
func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("a rack directory is required")
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return o, fmt.Errorf("rack directory: %w", err)
	}
	o.Dir = dir
	// sun_path holds 108 bytes, and a longer name fails with a bare EINVAL.
	if n := max(len(socketPath(dir)), len(bmcSocketPath(dir, o.siteOf(0)))); n > 107 {
		return o, fmt.Errorf("rack directory %s: the path is too long for a control socket; shorten it by %d characters", dir, n-107)
	}
	// QEMU's option parser reads a comma as the end of a value.
	if strings.ContainsRune(dir, ',') {
		return o, fmt.Errorf("rack directory %s: QEMU does not support commas in paths", dir)
	}
	if o.Binary == "" {
		if o.Binary, err = os.Executable(); err != nil {
			return o, fmt.Errorf("cannot locate the lpmos executable: %w", err)
		}
	}
	if o.Out == nil {
		o.Out = io.Discard
	}
	o.Listen = cmp.Or(o.Listen, "127.0.0.1:8080")
	o.Nodes = cmp.Or(o.Nodes, o.Sites, 1)
	if !o.Simulated {
		o.Machines = cmp.Or(o.Machines, 1)
	}
	o.MemoryMB = cmp.Or(o.MemoryMB, 1024)
	o.CPUs = cmp.Or(o.CPUs, coresEach(runtime.NumCPU(), o.Machines))
	o.NIC = cmp.Or(o.NIC, "virtio")
	o.Disks = cmp.Or(o.Disks, 1)
	o.DiskBytes = cmp.Or(o.DiskBytes, 8<<30)
	o.DiskBus = cmp.Or(o.DiskBus, "virtio")
	if len(o.Firmware) == 0 {
		o.Firmware = []string{"bios"}
	}
	if len(o.Networks) == 0 {
		o.Networks = []string{onRack}
	}
	o.PathMTU = cmp.Or(o.PathMTU, ethernetMTU)
	if len(o.Regions) == 0 {
		o.Regions = o.defaultRegions()
	}
	return o, o.validate()
}

// coresEach is how many cores each machine gets by default. Virtual cores that share a real one
// spend their time waiting for each other.
func coresEach(hostCores, machines int) int {
	if hostCores < 2*machines {
		return 1
	}
	return 2
}

func (o Options) validate() error {
	if err := o.validateSites(); err != nil {
		return err
	}
	var errs []error
	inRange := func(name string, v, low, high int64) {
		if v < low || v > high {
			errs = append(errs, fmt.Errorf("%s %d: must be between %d and %d", name, v, low, high))
		}
	}
	oneOf := func(name, v string, allowed ...string) {
		if !slices.Contains(allowed, v) {
			errs = append(errs, fmt.Errorf("%s %q: must be one of %s", name, v, strings.Join(allowed, ", ")))
		}
	}
	inRange("nodes", int64(o.Nodes), 1, maxNodes)
	if o.Simulated {
		inRange("virtual machines in a simulated fleet's rack", int64(o.Machines), 0, 0)
	} else {
		inRange("machines", int64(o.Machines), 1, maxMachines)
	}
	if o.IPv6 && (!o.Simulated || o.Sites > 0 || o.ExternalDHCP) {
		errs = append(errs, errors.New("ipv6: requires a rack for a simulated fleet, without sites or an external DHCP server"))
	}
	inRange("memory (MB)", int64(o.MemoryMB), 64, 1<<20)
	inRange("self-test (seconds)", int64(o.SelfTestSeconds), 0, 3600)
	inRange("cpus", int64(o.CPUs), 1, 64)
	inRange("disks", int64(o.Disks), 1, int64(max(1, maxDisks[o.DiskBus])))
	inRange("disk size (bytes)", o.DiskBytes, 1<<20, 1<<46)
	if o.DiskBytes%512 != 0 {
		errs = append(errs, fmt.Errorf("disk size %d: must be a multiple of 512 bytes", o.DiskBytes))
	}
	for _, f := range o.Firmware {
		oneOf("firmware", f, "bios", "uefi")
	}
	for _, n := range o.Networks {
		oneOf("networks", n, onRack, onFar, twoNets, remote)
	}
	oneOf("nic", o.NIC, "virtio", "e1000", "e1000e")
	inRange("path MTU", int64(o.PathMTU), 576, ethernetMTU)
	if o.PathMTU != ethernetMTU {
		oneOf("nic (with a path MTU below 1500)", o.NIC, "e1000")
	}
	oneOf("disk bus", o.DiskBus, "virtio", "nvme", "ahci", "scsi", "megaraid")
	if o.NoSerials && o.DiskBus != "virtio" {
		errs = append(errs, fmt.Errorf("disk bus %q: serial numbers can be omitted only for virtio disks", o.DiskBus))
	}
	if slices.Contains(o.Regions, "") {
		errs = append(errs, errors.New("regions: region names must not be empty"))
	}
	for i := range max(0, o.Nodes) {
		if _, err := listenAddress(o.Listen, i); err != nil {
			errs = append(errs, fmt.Errorf("listen %q: %w", o.Listen, err))
			break
		}
	}
	if o.RTC != "" && !validRTC(o.RTC) {
		errs = append(errs, fmt.Errorf("rtc %q: must be utc, 2006-01-02 or 2006-01-02T15:04:05", o.RTC))
	}
	return errors.Join(errs...)
}

// listenAddress is the host's address for the dashboard of the node with this
// number, counted from 0.
func listenAddress(first string, number int) (string, error) {
	host, service, err := net.SplitHostPort(first)
	if err != nil {
		return "", err
	}
	port, err := net.LookupPort("tcp", service)
	if err != nil {
		return "", err
	}
	if port != 0 {
		port += number
	}
	if port > 65535 {
		return "", fmt.Errorf("port %d for n%d is out of range; choose a lower starting port", port, number+1)
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), nil
}

// validRTC says whether QEMU's -rtc base takes s.
func validRTC(s string) bool {
	if s == "utc" {
		return true
	}
	for _, layout := range []string{time.DateOnly, "2006-01-02T15:04:05"} {
		if _, err := time.Parse(layout, s); err == nil {
			return true
		}
	}
	return false
}
