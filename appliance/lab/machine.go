package lab

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Machine describes one computer of the rack. Only its disks and boot order can change.
type Machine struct {
	Name      string `json:"name"` // m1, m2, ...
	Dir       string `json:"dir"`
	MAC       string `json:"mac"`
	Tap       string `json:"tap"`
	UUID      string `json:"uuid"` // SMBIOS type 1
	Serial    string `json:"serial"`
	Firmware  string `json:"firmware"` // "bios" or "uefi"
	NativePXE bool   `json:"native_pxe,omitempty"`
	HTTPSBoot bool   `json:"https_boot,omitempty"`
	IPv6PXE   bool   `json:"ipv6_pxe,omitempty"`
	MemoryMB  int    `json:"memory_mb"`
	CPUs      int    `json:"cpus"`
	CPUModel  string `json:"cpu_model,omitempty"`
	NIC       string `json:"nic"`
	Networks  string `json:"networks"` // as in Options
	BMC       bool   `json:"bmc,omitempty"`
	BMCSocket string `json:"bmc_socket,omitempty"`
	USBMAC    string `json:"usb_mac,omitempty"` // of its USB network card, if it has one
	RTC       string `json:"rtc,omitempty"`
	DiskFirst bool   `json:"disk_first,omitempty"` // BIOS only: UEFI keeps its boot order in its variables
	Disks     []Disk `json:"disks"`                // in slot order

	Site            Site `json:"site,omitempty"`
	SecureBoot      bool `json:"secure_boot,omitempty"`
	TPM             bool `json:"tpm,omitempty"`
	SelfTestSeconds int  `json:"self_test_seconds,omitempty"`
}

// Disk is one disk and its identity, which travels with it from slot to slot.
type Disk struct {
	Path   string `json:"path"`          // absolute, a raw file; made sparse when missing
	Bytes  int64  `json:"bytes"`         // used when the file is made
	Serial string `json:"serial"`        // letters, digits, - and _; at most 20; virtio disks may have none
	Bus    string `json:"bus"`           // "virtio", "nvme", "ahci", "scsi", or "megaraid" for SCSI behind that controller; "cd" or "stick" for a medium
	WWN    string `json:"wwn,omitempty"` // 0x and 16 digits; not for virtio, and for nvme the EUI-64 of a Namespace
	// Namespace, from 1, makes NVMe disks with the same serial parts of one device.
	Namespace int `json:"namespace,omitempty"`
	// Detached says that the namespace is not attached, and so no disk.
	Detached bool `json:"detached,omitempty"`
}

// SerialLog is the file with all output of the first serial port, across resets and power cycles.
func (m Machine) SerialLog() string { return filepath.Join(m.Dir, "serial.log") }

func (m Machine) timedLog() string { return filepath.Join(m.Dir, "serial.timed.log") }
func (m Machine) qemuLog() string  { return filepath.Join(m.Dir, "qemu.log") }
func (m Machine) uefiVars() string { return filepath.Join(m.Dir, "uefi-vars.fd") }

// card is a network card with what it is plugged into.
type card struct{ tap, mac, bridge string }

// cards returns the machine's network cards; it boots from the first.
func (m Machine) cards() []card {
	first := card{m.Tap, m.MAC, m.Site.bridge()}
	second := card{m.Tap + "far", strings.Replace(m.MAC, ":77:", ":78:", 1), farBridge}
	switch m.Networks {
	case onFar:
		first.bridge = farBridge
	case twoNets:
		return []card{first, second}
	case remote:
		first.bridge = farBridge
		return []card{first, second}
	}
	return []card{first}
}

// LogName has both of the machine's names: the node names it after its serial number, and lab commands take Name.
func (m Machine) LogName() string { return strings.ToLower(m.Serial) + "/" + m.Name }

// Trusts is the file of certificates that the firmware trusts for HTTPS, as printed by lpmos
// firmware-ca --format efi. It has to exist before power-on.
func (m Machine) Trusts() string { return filepath.Join(m.Dir, "trusts.efi") }

// machines lays out the rack. The same options give the same machines, so
// that a rack opened again finds its disks and the node knows its machines.
func machines(o Options) []Machine {
	list := make([]Machine, o.Machines)
	for i := range list {
		n := i + 1
		name := fmt.Sprintf("m%d", n)
		m := Machine{
			Name:     name,
			Dir:      filepath.Join(o.Dir, "machines", name),
			MAC:      fmt.Sprintf("52:54:00:77:00:%02x", n),
			Tap:      fmt.Sprintf("tap%d", n),
			UUID:     fmt.Sprintf("6c706d6f-7300-4000-8000-5254007700%02x", n),
			Serial:   fmt.Sprintf("RACK%04d", n),
			Firmware: o.Firmware[i%len(o.Firmware)],
			MemoryMB: o.MemoryMB,
			CPUs:     o.CPUs,
			CPUModel: o.CPUModel,
			NIC:      o.NIC,
			Networks: o.Networks[i%len(o.Networks)],
			BMC:      o.BMC,
			RTC:      o.RTC,
			Site:     o.siteOf(i),
		}
		if i == 0 {
			m.BMCSocket = o.BMCSocket
		}
		if o.USBCard {
			m.USBMAC = fmt.Sprintf("52:54:00:79:00:%02x", n)
		}
		m.SelfTestSeconds = o.SelfTestSeconds
		m.TPM = o.TPM
		m.HTTPSBoot = o.HTTPSBoot && m.Firmware == "uefi"
		m.IPv6PXE = o.IPv6PXE && m.Firmware == "uefi"
		m.SecureBoot = o.SecureBoot && m.Firmware == "uefi"
		m.NativePXE = (o.NativePXE || o.IPv6PXE || o.HTTPSBoot || o.SecureBoot) && m.Firmware == "uefi"
		for d := range o.Disks {
			disk := Disk{
				Path:   filepath.Join(m.Dir, fmt.Sprintf("disk%d.raw", d)),
				Bytes:  o.DiskBytes,
				Serial: fmt.Sprintf("RACK%04dD%d", n, d),
				Bus:    o.DiskBus,
			}
			if o.NoSerials {
				disk.Serial = ""
			}
			if disk.Bus == "ahci" || disk.Bus == "scsi" {
				// NAA 5 with an invented vendor: what a SATA or SAS disk would carry.
				disk.WWN = fmt.Sprintf("0x5000c5007700%02x%02x", n, d)
			}
			m.Disks = append(m.Disks, disk)
		}
		list[i] = m
	}
	return list
}

// maxDisks is the number of slots by bus; q35's AHCI controller has six ports.
var maxDisks = map[string]int{"virtio": 8, "nvme": 8, "scsi": 8, "megaraid": 8, "ahci": 6, "cd": 6, "stick": 8}

var (
	// 20 characters is what virtio-blk, ATA and NVMe have room for.
	diskSerial = regexp.MustCompile(`^[A-Za-z0-9_-]{1,20}$`)
	diskWWN    = regexp.MustCompile(`^0x[0-9a-f]{16}$`)
)

// validateDisks rejects disks that QEMU cannot create or would misinterpret.
func validateDisks(disks []Disk) error {
	for i, d := range disks {
		switch {
		case maxDisks[d.Bus] == 0:
			return fmt.Errorf("disk %d: bus %q: must be virtio, nvme, ahci, scsi or megaraid", i, d.Bus)
		case i >= maxDisks[d.Bus]:
			return fmt.Errorf("disk %d: bus %s supports at most %d disks", i, d.Bus, maxDisks[d.Bus])
		case !filepath.IsAbs(d.Path) || strings.ContainsRune(d.Path, ','):
			return fmt.Errorf("disk %d: path %q: must be absolute and must not contain a comma", i, d.Path)
		case d.Bytes < 1<<20 || d.Bytes%512 != 0:
			return fmt.Errorf("disk %d: %d bytes: must be a multiple of 512 and at least 1 MiB", i, d.Bytes)
		case !diskSerial.MatchString(d.Serial) && !(d.Serial == "" && d.Bus == "virtio"):
			return fmt.Errorf("disk %d: serial %q: must be 1 to 20 letters, digits, - or _ (optional only for virtio disks)", i, d.Serial)
		case d.WWN != "" && !diskWWN.MatchString(d.WWN):
			return fmt.Errorf("disk %d: wwn %q: must be 0x followed by 16 hex digits", i, d.WWN)
		case d.WWN != "" && d.Namespace == 0 && (d.Bus == "virtio" || d.Bus == "nvme"):
			return fmt.Errorf("disk %d: wwn %q: requires the ahci, scsi or megaraid bus, or an NVMe namespace", i, d.WWN)
		case (d.Namespace != 0 || d.Detached) && (d.Bus != "nvme" || d.Namespace < 1):
			return fmt.Errorf("disk %d: namespace %d: must be at least 1, and requires the nvme bus", i, d.Namespace)
		case slices.ContainsFunc(disks[:i], func(o Disk) bool { return o.Path == d.Path }):
			return errors.New("disk file is attached twice: " + d.Path)
		}
	}
	return nil
}
