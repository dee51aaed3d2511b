package inventory

import (
	"errors"
	"net"
	"os"
	"runtime"
	"syscall"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/ethtool"
	"github.com/lpmos/lpmos/agent/ipmi"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

// Probe is all that Collect asks of a machine, apart from the commands that Drives sends. Whatever is read
// in another way is missing from recordings.
type Probe interface {
	sysfs.Files
	// Arch is the processor's architecture, as Go names it.
	Arch() string
	// Card queries the kernel for the details of the named NIC.
	Card(name string) Card
	// BMC opens the way to the management controller.
	BMC() (bmc ipmi.BMC, done func(), err error)
	// Stored reads what is on a disk.
	Stored(d wire.Disk) Stored
	// Residue samples a disk. It is called for several disks at once.
	Residue(d wire.Disk) wire.Residue
	// HoldsSeed reports whether the disc in an optical drive contains first-boot data.
	HoldsSeed(drive string, size int64) bool
}

// Card holds the details of a NIC that the kernel does not expose in /sys. The strings are untrusted.
type Card struct {
	Driver   string `json:"driver,omitempty"`
	Firmware string `json:"firmware,omitempty"`
	Bus      string `json:"bus,omitempty"`
	IP       string `json:"ip,omitempty"`
}

// Stored is what a disk's sectors say, as in the fields of wire.Disk.
type Stored struct {
	Contents wire.Contents      `json:"contents"`
	Seeds    []int              `json:"seeds,omitempty"`
	Arrays   []wire.ArrayPart   `json:"arrays,omitempty"`
	Groups   []wire.Group       `json:"groups,omitempty"`
	UUIDs    []wire.VolumeUUIDs `json:"uuids,omitempty"`
	// Bootloaders are all that have SBAT data. A wire.Disk lists only the revoked ones.
	Bootloaders []Bootloader `json:"bootloaders,omitempty"`
}

// Linux probes the machine whose files are below a directory. Unless that is the root, it makes no ioctl,
// and disks are the files in its dev.
type Linux struct{ sysfs.Dir }

func (l Linux) live() bool { return l.Dir == "" || l.Dir == "/" }

// Arch is what the agent was built for, and so what the processor runs.
func (Linux) Arch() string { return runtime.GOARCH }

// Card implements Probe.
func (l Linux) Card(name string) Card {
	if !l.live() {
		return Card{}
	}
	info, _ := ethtool.Driver(name)
	return Card{Driver: info.Name, Firmware: info.Firmware, Bus: info.Bus, IP: addressOf(name)}
}

// addressOf returns a NIC's first IPv4 address.
func addressOf(card string) string {
	ifc, err := net.InterfaceByName(card)
	if err != nil {
		return ""
	}
	addrs, _ := ifc.Addrs()
	for _, a := range addrs {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.To4() != nil {
			return ip.IP.String()
		}
	}
	return ""
}

// BMC implements Probe.
func (l Linux) BMC() (ipmi.BMC, func(), error) {
	if !l.live() {
		return nil, nil, errors.ErrUnsupported
	}
	device, err := ipmi.OpenForQuestions()
	if err != nil {
		return nil, nil, err
	}
	return ipmi.ReadOnly(device), device.Close, nil
}

// Stored implements Probe.
func (l Linux) Stored(d wire.Disk) Stored {
	f, err := os.Open(l.Path("dev/" + d.Name))
	if err != nil {
		return Stored{Contents: wire.Contents{Unreadable: clean(err.Error())}}
	}
	defer func() { _ = f.Close() }()
	size := int64(d.SizeBytes)
	d.Contents = Contents(f, size, d.LogicalSector)
	return Stored{Contents: d.Contents, Seeds: Seeds(f, size, d.Contents), Arrays: Arrays(f, d), UUIDs: UUIDs(f, d),
		Groups: Groups(f, d), Bootloaders: Bootloaders(f, d)}
}

// Residue implements Probe.
func (l Linux) Residue(d wire.Disk) wire.Residue {
	f, err := os.Open(l.Path("dev/" + d.Name))
	if err != nil {
		return wire.ResidueUnknown
	}
	defer func() { _ = f.Close() }()
	return Residue(f, d)
}

// HoldsSeed implements Probe.
func (l Linux) HoldsSeed(drive string, size int64) bool {
	// Without O_NONBLOCK, the kernel would close the tray and wait for a disc.
	f, err := os.OpenFile(l.Path("dev/"+drive), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return disk.Open(&disk.Tolerant{R: f}, 0, size).IsSeed()
}
