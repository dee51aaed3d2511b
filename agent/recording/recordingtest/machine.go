// Package recordingtest builds fake machines to record. Each has a sysfs tree in the layout of Linux 6.12, fake disks, a
// fake BMC and a fake switch.
package recordingtest

import (
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/ipmi"
	"github.com/lpmos/lpmos/agent/lldp"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

// Machine is a made-up machine. It is an inventory.Probe.
type Machine struct {
	inventory.Linux
	Disks     map[string]*Disk
	Cards     map[string]inventory.Card
	Contents  map[string]inventory.Stored // a disk without an entry is empty
	LLDP      map[string][]byte           // the frame that each NIC receives
	KernelLog []string
	// BMCAddress and BMCMAC are as the BMC sends them. Without a MAC, there is no BMC.
	BMCAddress, BMCMAC string

	t testing.TB
}

// New returns a machine with a processor and memory.
func New(t testing.TB) *Machine {
	m := &Machine{
		Linux: inventory.Linux{Dir: sysfs.Dir(t.TempDir())}, t: t,
		Disks: map[string]*Disk{}, Cards: map[string]inventory.Card{}, Contents: map[string]inventory.Stored{}, LLDP: map[string][]byte{},
	}
	m.Write("proc", "cpuinfo", "model name\t: Example Processor\nflags\t\t: fpu lm\n", "meminfo", "MemTotal:       32700000 kB\n")
	m.Write("sys/devices/system/cpu/cpu0/topology", "physical_package_id", "0\n", "core_id", "0\n")
	return m
}

func (m *Machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// Write makes files in a directory, from pairs of a name and a content.
func (m *Machine) Write(dir string, pairs ...string) {
	m.t.Helper()
	for ; len(pairs) > 0; pairs = pairs[2:] {
		name := m.Path(dir + "/" + pairs[0])
		m.must(os.MkdirAll(filepath.Dir(name), 0o755))
		m.must(os.WriteFile(name, []byte(pairs[1]), 0o600))
	}
}

// Symlink makes a relative link to a directory.
func (m *Machine) Symlink(name, dir string) {
	m.t.Helper()
	above, err := filepath.Rel(path.Dir(name), path.Dir(dir))
	target := above + "/" + path.Base(dir) // the kernel's links end in the name, also where they lead upwards
	m.must(err)
	m.must(os.MkdirAll(m.Path(dir), 0o755))
	m.must(os.MkdirAll(m.Path(path.Dir(name)), 0o755))
	m.must(os.Symlink(target, m.Path(name)))
}

// Structure returns an SMBIOS structure of a length, with some bytes by their offsets.
func Structure(kind, length byte, fields map[int]string, texts ...string) string {
	data := make([]byte, length)
	data[0], data[1] = kind, length
	for offset, field := range fields {
		copy(data[offset:], field)
	}
	return string(data) + strings.Join(texts, "\x00") + "\x00\x00"
}

// SMBIOS gives the machine a table with its system, one module of 32 GiB, and more. uuid is as it is stored.
func (m *Machine) SMBIOS(serial, uuid, moduleSerial string, more ...string) {
	table := Structure(1, 27, map[int]string{4: "\x01\x02\x00\x03", 8: uuid}, "Example", "Server 1", serial) +
		Structure(17, 40, map[int]string{0x0c: "\xff\x7f", 0x10: "\x01", 0x12: "\x1a", 0x18: "\x02", 0x1c: "\x00\x80"}, "A1", moduleSerial) +
		strings.Join(more, "") + Structure(127, 4, nil)
	m.Write("sys/firmware/dmi/tables", "DMI", table, "smbios_entry_point", "_SM3_\x00\x18\x03\x02\x00")
}

// PCI adds a function such as "8086:a182", and returns its directory.
func (m *Machine) PCI(address, id, class, driver string) string {
	dir := "sys/devices/pci0000:00/" + address
	m.Write(dir, "vendor", "0x"+id[:4]+"\n", "device", "0x"+id[5:]+"\n", "class", "0x"+class+"\n")
	m.Symlink("sys/bus/pci/devices/"+address, dir)
	m.Symlink(dir+"/subsystem", "sys/bus/pci")
	if driver != "" {
		m.Symlink(dir+"/driver", "sys/bus/pci/drivers/"+driver)
	}
	return dir
}

// Interface adds a network interface with a link. It belongs to a device, or is virtual if that is "".
func (m *Machine) Interface(name, device, mac string) string {
	dir := "sys/devices/virtual/net/" + name
	if device != "" {
		dir = device + "/net/" + name
		m.Symlink(dir+"/device", device)
	}
	m.Write(dir, "address", mac+"\n", "carrier", "1\n", "speed", "25000\n", "duplex", "full\n")
	m.Symlink("sys/class/net/"+name, dir)
	return dir
}

// USBCard adds a BMC's virtual NIC under a USB controller.
func (m *Machine) USBCard(name, controller, mac string) {
	usb := controller + "/usb1/1-4"
	m.Write(usb, "idVendor", "046b\n")
	m.Symlink(usb+"/1-4:1.0/driver", "sys/bus/usb/drivers/cdc_ether")
	m.Interface(name, usb+"/1-4:1.0", mac)
}

func (m *Machine) block(name, dir, device string, d *Disk) {
	rotational := "0\n"
	if d.Rotational {
		rotational = "1\n"
	}
	m.Write(dir, "size", fmt.Sprintln(d.Sectors), "queue/logical_block_size", "512\n", "queue/physical_block_size", "4096\n", "queue/rotational", rotational)
	m.Symlink(dir+"/device", device)
	m.Symlink("sys/block/"+name, dir)
	m.Disks[name] = d.ready()
}

// SCSI adds a disk at an address such as "1:0:0:0". target is the directory above it, and the vendor of a SATA disk is "ATA".
func (m *Machine) SCSI(name, target, address, vendor string, d *Disk) {
	dir := target + "/" + address
	wwn, err := hex.DecodeString(d.WWN)
	m.must(err)
	m.Write(dir, "vendor", fmt.Sprintf("%-8s\n", vendor), "model", fmt.Sprintf("%-16.16s\n", d.Model), "wwid", "naa."+d.WWN+"\n",
		"vpd_pg80", fmt.Sprintf("\x00\x80\x00\x14%20s", d.Serial), "vpd_pg83", "\x00\x83\x00\x0c\x01\x03\x00\x08"+string(wwn))
	m.Symlink(dir+"/subsystem", "sys/bus/scsi")
	m.block(name, dir+"/block/"+name, dir, d)
}

// SATA adds a disk to the next port of a controller.
func (m *Machine) SATA(name, controller string, d *Disk) {
	n := len(m.Disks)
	m.Write(fmt.Sprintf("sys/class/ata_port/ata%d", n+1), "port_no", fmt.Sprintln(n+1))
	m.SCSI(name, fmt.Sprintf("%s/ata%d/host%d/target%[3]d:0:0", controller, n+1, n), fmt.Sprintf("%d:0:0:0", n), "ATA", d)
}

// NVMe adds a controller such as nvme0, and its namespace if the disk has sectors.
func (m *Machine) NVMe(name, function string, d *Disk) {
	dir := function + "/nvme/" + name
	m.Write(dir, "model", fmt.Sprintf("%-40s\n", d.Model), "serial", fmt.Sprintf("%-20s\n", d.Serial), "transport", "pcie\n")
	m.Symlink("sys/class/nvme/"+name, dir)
	m.Symlink(dir+"/subsystem", "sys/class/nvme")
	m.Disks[name] = d.ready()
	if d.Sectors == 0 {
		return
	}
	wwid := "eui." + d.WWN
	if d.WWN == "" {
		wwid = fmt.Sprintf("nvme.144d-%x-%x-00000001", d.Serial, d.Model)
	}
	m.Write(dir+"/"+name+"n1", "nsid", "1\n", "wwid", wwid+"\n")
	m.block(name+"n1", dir+"/"+name+"n1", dir, d)
}

// Recorded returns the machine as a recording takes it.
func (m *Machine) Recorded() recording.Machine {
	return recording.Machine{
		Version: "made up", Origin: recording.OriginAgent, Probe: m, Cables: cables{m},
		CommonSpeed: func(string) int { return 25000 },
		KernelLog:   func() []string { return m.KernelLog },
		Open: func(name string) (inventory.Port, error) {
			if m.Disks[name] == nil {
				return nil, os.ErrNotExist
			}
			return m.Disks[name], nil
		},
	}
}

// Arch is the same wherever the test runs.
func (*Machine) Arch() string { return "amd64" }

// Card implements inventory.Probe.
func (m *Machine) Card(name string) inventory.Card { return m.Cards[name] }

// Stored implements inventory.Probe.
func (m *Machine) Stored(d wire.Disk) inventory.Stored { return m.Contents[d.Name] }

// BMC implements inventory.Probe.
func (m *Machine) BMC() (ipmi.BMC, func(), error) {
	if m.BMCMAC == "" {
		return nil, nil, os.ErrNotExist
	}
	return bmc{m}, func() {}, nil
}

type bmc struct{ m *Machine }

func (b bmc) Ask(_ context.Context, command ipmi.Command, data ...byte) ([]byte, error) {
	switch {
	case command == 0x0601:
		return []byte{0x20, 1, 2, 0x10, 0, 0}, nil
	case command == 0x0c02 && data[0] == 2 && data[1] == 3:
		return []byte("\x11" + b.m.BMCAddress), nil
	case command == 0x0c02 && data[0] == 2 && data[1] == 5:
		return []byte("\x11" + b.m.BMCMAC), nil
	}
	return nil, ipmi.Code(0xcc)
}

type cables struct{ m *Machine }

func (c cables) Frames(card string) [][]byte {
	if c.m.LLDP[card] == nil {
		return nil
	}
	return [][]byte{c.m.LLDP[card]}
}

func (c cables) Describe(card wire.NIC, _ bool) (*wire.Neighbour, string) {
	if n := lldp.NeighbourIn(c.Frames(card.Name), card); n != nil {
		return n, ""
	}
	return nil, "the switch announces nothing"
}

// Residue implements inventory.Probe.
func (*Machine) Residue(wire.Disk) wire.Residue { return "" }
