package main

import (
	"bufio"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/takeover"
	"github.com/lpmos/lpmos/agent/wire"
)

// playedHost is a running Linux, whose name ends in its number. Only its kernel and its hardware are played.
// A file such as cut-at-login, refuse-at-try or pause-at-start has that happen once, at that step.
type playedHost struct {
	name  string
	looks int
}

func playHost(name string) error {
	h, in := &playedHost{name: name}, bufio.NewReader(os.Stdin)
	_ = h.reach("login")
	fmt.Println("Welcome!\nlpmos-system: Linux x86_64")
	var size int
	_, err := fmt.Fscanln(in, &size)
	_ = h.reach("upload")
	magic, _ := in.Peek(4)
	if err != nil || string(magic) != "\x7fELF" {
		return fmt.Errorf("no program has come: %v", err)
	}
	_, _ = in.Discard(size)
	return takeover.Serve(h, in, os.Stdout)
}

func (h *playedHost) reach(step string) error {
	switch {
	case os.Remove("cut-at-"+step) == nil:
		os.Exit(255)
	case os.Remove("refuse-at-"+step) == nil:
		return errors.New("the kernel says no")
	case os.Remove("pause-at-"+step) == nil: // between two named pipes
		_ = os.WriteFile("paused", nil, 0)
		_, _ = os.ReadFile("resume")
	}
	return nil
}

func (h *playedHost) Check() error {
	h.looks++
	return h.reach(fmt.Sprint("look", h.looks))
}

func (h *playedHost) mac() string { return "52:54:00:aa:cc:0" + h.name[len(h.name)-1:] }

func (h *playedHost) changed(what string) bool {
	return h.looks == 2 && os.Remove("change-"+what) == nil
}

func (h *playedHost) Inventory() wire.Inventory {
	disk := wire.Disk{Name: "sda", Serial: "DISK-" + h.name, SizeBytes: 8 << 30, LogicalSector: 512, PhysicalSector: 512, Contents: wire.Contents{Table: "gpt", OS: "Old"}}
	if h.changed("hardware") {
		disk.Serial = "ANOTHER"
	}
	if h.changed("contents") {
		disk.Contents.OS = "Precious"
	}
	disks := []wire.Disk{disk}
	if _, err := os.Stat("mirrored"); err == nil {
		disk.Name = "sdb"
		disk.Serial += "-B"
		disks = append(disks, disk)
	}
	var tpm *wire.TPM
	if fileExists("tpm") {
		tpm = &wire.TPM{Version: "2.0"}
	}
	return wire.Inventory{Version: wire.InventoryVersion, TPM: tpm, System: wire.System{Serial: "SN-" + h.name}, CPU: wire.CPU{Arch: "amd64"},
		NICs: []wire.NIC{{Name: "eth0", MAC: h.mac(), Link: true}}, Disks: disks}
}

func (h *playedHost) Devices(wire.Inventory) takeover.Devices {
	devices := takeover.Devices{
		NICs:  map[string]takeover.Driver{"eth0": {Module: "vendors_own", Modalias: "pci:v00008086d00001521sv00000000sd00000000bc02sc00i00"}},
		Disks: map[string]takeover.Driver{"sda": {Module: "ahci"}},
	}
	devices.BareRoot = fileExists("bare-root")
	if os.Remove("unknown-nic") == nil {
		devices.NICs["eth0"] = takeover.Driver{Module: "exotic"}
	}
	if _, err := os.Stat("passed-through"); err == nil {
		hba := wire.PCIDevice{Address: "0000:03:00.0", Vendor: "1000", Device: "0097", Class: "010700"}
		devices.Hidden = []takeover.HiddenDevice{{PCIDevice: hba, Reason: "is passed through"}}
	}
	return devices
}

func (h *playedHost) Uplink(_, _ netip.Addr) (wire.Uplink, error) {
	u := wire.Uplink{Cards: []string{h.mac()}, Address: "192.0.2." + h.name[len(h.name)-1:] + "/32", Gateway: "198.51.100.1", LeftBehind: []string{"2001:db8::1/64 on eth0"}}
	if h.changed("network") {
		u.VLAN = 7
	}
	return u, nil
}

func (h *playedHost) HostStorage(inv wire.Inventory) *wire.HostStorage {
	if len(inv.Disks) == 2 {
		return &wire.HostStorage{Root: wire.RootMirrored, RootDisks: []wire.DiskID{inv.Disks[0].ID(), inv.Disks[1].ID()}}
	}
	return &wire.HostStorage{Root: wire.RootOnOneDisk, RootDisks: []wire.DiskID{inv.Disks[0].ID()}}
}

// HostNetwork has the session come to port 2222 of the IPv6 address, or through a VPN once if the file by-vpn exists.
func (h *playedHost) HostNetwork() (*wire.HostNetwork, error) {
	number := h.name[len(h.name)-1:]
	n := &wire.HostNetwork{DNS: []string{"192.0.2.53"}, SSHPorts: []int{2222},
		Links: []wire.HostLink{{Name: "eth0", Cards: []string{h.mac()}, Addresses: []string{"192.0.2." + number + "/32", "2001:db8::" + number + "/64"},
			Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "198.51.100.1"}, {To: "::/0", Via: "fe80::1"}}}},
		Session: &wire.SSHSession{Client: "2001:db8:1::2", Address: "2001:db8::" + number, Port: 2222, ReplyLink: "eth0"}}
	if fileExists("by-ipv4") {
		n.Session = &wire.SSHSession{Client: "203.0.113.2", Address: "192.0.2." + number, Port: 2222, ReplyLink: "eth0"}
	}
	n.Drop("10.9.0.2/24 on wg0", "on a VPN")
	if os.Remove("by-vpn") == nil {
		n.Session = &wire.SSHSession{Client: "10.9.0.1", Address: "10.9.0.2", Port: 2222, ReplyLink: "wg0"}
	}
	return n, nil
}

func (h *playedHost) TryKernel(_, _ *os.File) error { return h.reach("try") }

func (h *playedHost) StartKernel(_, _ *os.File, args string) error {
	if err := h.reach("start"); err != nil {
		return err
	}
	cmd := boot.ParseCmdline(args)
	if cmd.RelayKey != "" { // for playServer
		return errors.Join(os.WriteFile("args-"+h.name, []byte(args), 0o600), os.Rename("args-"+h.name, "kexec-"+h.name))
	}
	report := wire.ReportRequest{BootID: "after-kexec", MAC: cmd.MAC, IP: "192.0.2.1", Claim: cmd.Claim, Inventory: h.Inventory()}
	report.Inventory.Uplink = &cmd.Uplink
	_, err := os.Stat("passed-through")
	seesGuestDisk := err == nil && !slices.Contains(cmd.SkipPCI, "0000:03:00.0")
	if seesGuestDisk || os.Remove("surprise-disk") == nil {
		report.Inventory.Disks = append(report.Inventory.Disks, wire.Disk{Name: "sdb", Serial: "SURPRISE", SizeBytes: 9 << 30, LogicalSector: 512})
	}
	return errors.Join(cmd.Check(), os.WriteFile("down-"+h.name, nil, 0o600), postReport(cmd, report, new(wire.ReportResponse)), h.reach("answer"))
}
