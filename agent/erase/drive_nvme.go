package erase

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/wire"
)

// The NVMe base specification's numbers, as libnvme's types.h and ioctl.c have them.
const (
	nvmeFormat      = 0x80
	nvmeSanitize    = 0x84
	nvmeSanitizeLog = 0x81

	oacsSecurity   = 1 << 0
	oacsFormat     = 1 << 1
	oacsNamespaces = 1 << 3

	sanicapCrypto    = 1 << 0
	sanicapBlock     = 1 << 1
	sanicapOverwrite = 1 << 2

	fnaAllNamespaces = 1<<0 | 1<<1 // a format, or its erase, takes all
	fnaCrypto        = 1 << 2
	fnaNoBroadcast   = 1 << 3
)

// formatLimit is generous, since the kernel resets a controller whose command outlasts its limit.
const formatLimit = 48 * time.Hour

type nvme struct {
	port       diskcmd.NVMe
	controller diskcmd.Controller
	namespace  uint32
}

// OpenNVMe asks the device of a namespace what it offers. It changes nothing.
func OpenNVMe(port diskcmd.NVMe, namespace uint32) (*Drive, error) {
	c, err := diskcmd.IdentifyController(port)
	if err != nil {
		return nil, err
	}
	n := &nvme{port: port, controller: c, namespace: namespace}
	d := &Drive{protocol: n, port: port}
	d.Offer.Device = deviceName(c)
	d.Offer.TCG = c.OACS&oacsSecurity != 0 && diskcmd.NVMeLockedByTCG(port)
	d.Offer.Locked = d.Offer.TCG
	formats := c.OACS&oacsFormat != 0
	d.Offer.FormatsAll = formats && c.FNA&fnaAllNamespaces != 0
	d.offerIf(formats, wire.CommandFormat)
	d.offerIf(formats && c.FNA&fnaCrypto != 0, wire.CommandFormatCrypto)
	d.offerIf(c.SANICAP&sanicapOverwrite != 0, wire.CommandSanitizeOverwrite)
	d.offerIf(c.SANICAP&sanicapBlock != 0, wire.CommandSanitizeBlock)
	d.offerIf(c.SANICAP&sanicapCrypto != 0, wire.CommandSanitizeCrypto)
	if c.SANICAP&(sanicapOverwrite|sanicapBlock|sanicapCrypto) != 0 {
		status, err := n.status()
		d.Sanitizing = err == nil && status.state == sanitizeRunning
	}
	return d, nil
}

// deviceName is the same for all controllers of a device, and in every boot. The subsystem's NQN would
// not do: some makers give all their devices the same.
func deviceName(c diskcmd.Controller) string { return disk.Clean(c.Model + " " + c.Serial) }

func (n *nvme) start(c wire.EraseCommand) error {
	const onePass = 1 << 4 // 0 would mean sixteen
	switch c {
	case wire.CommandFormat:
		return n.format(1)
	case wire.CommandFormatCrypto:
		return n.format(2)
	case wire.CommandSanitizeBlock:
		return n.sanitize(2)
	case wire.CommandSanitizeOverwrite:
		return n.sanitize(3 | onePass)
	case wire.CommandSanitizeCrypto:
		return n.sanitize(4)
	}
	return fmt.Errorf("NVMe disks do not support %q", c)
}

// sanitize does not allow an unrestricted exit: if it fails, only another one opens the device again.
func (n *nvme) sanitize(action uint32) error {
	_, err := n.port.Admin(diskcmd.NVMeCommand{Opcode: nvmeSanitize, CDW10: action})
	return err
}

// format keeps the namespace's sector size, metadata and protection. erase is the secure erase setting,
// of which 0 would erase nothing.
func (n *nvme) format(erase uint32) error {
	now, err := diskcmd.IdentifyNamespace(n.port, diskcmd.CNSNamespace, n.namespace)
	if err != nil {
		return err
	}
	flbas, dps := uint32(now.FLBAS), uint32(now.DPS)
	settings := flbas&0x1f | (dps&0x0f)<<5 | erase<<9 | (flbas>>5&3)<<12
	target := n.namespace
	if n.controller.FNA&fnaAllNamespaces != 0 && n.controller.FNA&fnaNoBroadcast == 0 {
		target = diskcmd.AllNamespaces
	}
	_, err = n.port.Admin(diskcmd.NVMeCommand{Opcode: nvmeFormat, Namespace: target, CDW10: settings, Timeout: formatLimit})
	return err
}

func (n *nvme) status() (sanitizeStatus, error) {
	log, err := diskcmd.LogPage(n.port, nvmeSanitizeLog, 512)
	if err != nil {
		return sanitizeStatus{}, err
	}
	progress, word := binary.LittleEndian.Uint16(log), binary.LittleEndian.Uint16(log[2:])
	s := sanitizeStatus{raw: fmt.Sprintf("NVMe SSTAT 0x%04x, SPROG 0x%04x", word, progress)}
	switch word & 7 {
	case 1, 4:
		s.state = sanitizeDone
	case 2:
		s.state, s.part = sanitizeRunning, partOf(progress)
	case 3:
		s.state = sanitizeFailed
	}
	return s, nil
}

// namespaces returns those that are attached to this controller, and all that the device has.
func (n *nvme) namespaces() (attached, all []uint32, err error) {
	managed := n.controller.OACS&oacsNamespaces != 0
	if !managed && n.controller.Namespaces == 1 { // the first version of NVMe has no lists
		return []uint32{1}, []uint32{1}, nil
	}
	attached, err = diskcmd.Namespaces(n.port, diskcmd.CNSActiveNamespaces)
	if err != nil || !managed {
		return attached, attached, err
	}
	all, err = diskcmd.Namespaces(n.port, diskcmd.CNSAllocatedNamespaces)
	return attached, append(all, attached...), err
}

// Namespace is a part of an NVMe device as one of its controllers sees it.
type Namespace struct {
	wire.DetachedNamespace
	Attached bool
}

// NVMeDevice is how the capacity of a device is divided.
type NVMeDevice struct {
	Device     string      // as in wire.EraseOffer
	Namespaces []Namespace // only detached ones have a size
	// UnallocatedBytes are in no namespace. Deleting one need not erase it.
	UnallocatedBytes uint64
}

// AskNVMeDevice asks a controller about its device. With an error, only Device may be known.
func AskNVMeDevice(port diskcmd.NVMe) (NVMeDevice, error) {
	c, err := diskcmd.IdentifyController(port)
	if err != nil {
		return NVMeDevice{}, err
	}
	device := NVMeDevice{Device: deviceName(c)}
	attached, all, err := (&nvme{port: port, controller: c}).namespaces()
	if err != nil {
		return device, err
	}
	if c.OACS&oacsNamespaces != 0 {
		device.UnallocatedBytes = c.UnallocatedBytes
	}
	seen := map[uint32]bool{}
	for i, number := range append(attached, all...) {
		if seen[number] {
			continue
		}
		seen[number] = true
		ns := Namespace{Attached: i < len(attached)}
		ns.Device, ns.Serial, ns.Number = deviceName(c), disk.Clean(c.Serial), number
		if !ns.Attached {
			// It is named even if its size cannot be told.
			about, _ := diskcmd.IdentifyNamespace(port, diskcmd.CNSAllocatedNamespace, number)
			ns.SizeBytes = about.SizeBytes
		}
		device.Namespaces = append(device.Namespaces, ns)
	}
	return device, nil
}
