package sim

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// hardware is a simulated two-socket server. Machines differ only in their ids, and in what is planted.
// Like a real one, it lists things that are not what they seem; see addClutter.
type hardware struct {
	inv   wire.Inventory
	uuid  [16]byte   // as SMBIOS keeps it
	files []diskFile // of the first of inv.Disks, if anything can be written to them
	// recorded is nil unless the machine is the copy of a Model.
	recorded *wire.Readings
	ailments
}

func newHardware(n int, mac net.HardwareAddr, shape pxeclient.Shape, disks []Disk) hardware {
	h := hardware{uuid: [16]byte{0x4d, 0x49, 0x53, 0x6c, 0, 0x40, 0, 0x40, 0x80, 0, 0x52, 0x54, 0x01, 0x77, byte(n >> 8), byte(n)}}
	mode := "bios"
	if shape == pxeclient.UEFI || shape == pxeclient.UEFIHTTP || shape == pxeclient.IPXEUEFI {
		mode = "uefi"
	}
	// The first three fields of a UUID are the other way round in SMBIOS.
	u := h.uuid
	u[0], u[1], u[2], u[3] = u[3], u[2], u[1], u[0]
	u[4], u[5], u[6], u[7] = u[5], u[4], u[7], u[6]
	text := hex.EncodeToString(u[:])
	second := append(net.HardwareAddr(nil), mac...)
	second[2] ^= 0x80
	h.inv = wire.Inventory{
		Version: wire.InventoryVersion,
		System: wire.System{Vendor: "Simulated", Product: "R1000", Serial: fmt.Sprintf("SIM%05d", n),
			UUID:        text[:8] + "-" + text[8:12] + "-" + text[12:16] + "-" + text[16:20] + "-" + text[20:],
			BoardVendor: "Simulated", BoardProduct: "B1000", BoardSerial: fmt.Sprintf("SIMB%05d", n), ChassisSerial: fmt.Sprintf("SIMC%05d", n)},
		Firmware: wire.Firmware{Mode: mode, Vendor: "Simulated", Version: "1.0", Date: "01/01/2026"},
		CPU: wire.CPU{Model: "Simulated 16-Core", Arch: "amd64", Sockets: 2, Cores: 32, Threads: 64, MHz: 2600, NUMANodes: 2,
			Flags: []string{"fpu", "vme", "de", "pse", "tsc", "msr", "pae", "mce", "cx8", "apic", "sse", "sse2", "ssse3", "sse4_1", "sse4_2", "aes", "avx", "avx2", "avx512f", "vmx", "nx", "lm",
				"cx16", "lahf_lm", "popcnt", "bmi1", "bmi2", "f16c", "fma", "abm", "movbe", "xsave"}},
		Memory: wire.Memory{TotalBytes: 256 << 30},
		Disks:  describeDisks(n, disks),
		NICs: []wire.NIC{{Name: "eth0", MAC: mac.String(), Driver: "virtio_net", Bus: "0000:01:00.0", SpeedMbps: 10000, Link: true, Boot: true},
			{Name: "eth1", MAC: second.String(), Driver: "virtio_net", Bus: "0000:01:00.1", SpeedMbps: 10000, Link: true}},
		BMC: &wire.BMC{Interface: "kcs"},
		TPM: &wire.TPM{Version: "2.0"},
	}
	for slot := range 8 {
		h.inv.Memory.DIMMs = append(h.inv.Memory.DIMMs, wire.DIMM{Slot: fmt.Sprintf("DIMM_%c1", 'A'+slot), SizeBytes: 32 << 30, Type: "DDR4", SpeedMTs: 3200,
			Manufacturer: "Simulated", Serial: fmt.Sprintf("SIMM%05d%d", n, slot), Part: "S32G"})
	}
	// The NICs are virtio devices, for which stock images have drivers, so that they pass the boot check.
	for f := range 12 {
		h.inv.PCI = append(h.inv.PCI, wire.PCIDevice{Address: fmt.Sprintf("0000:%02x:00.0", f), Vendor: "1af4", Device: "1041", Class: "020000", Driver: "virtio-pci"})
	}
	h.addClutter(n)
	return h
}

const usbController = "0000:00:14.0"

// addClutter adds a BMC's network card, display and virtual CD, and the firmware's flash chip. The card's MAC is
// the machine's own and stays, so that released nodes can tell the machines apart too.
func (h *hardware) addClutter(n int) {
	mac := net.HardwareAddr{0x02, 0x54, 0x0b, 0x77, byte(n >> 8), byte(n)}
	h.inv.NICs = append(h.inv.NICs, wire.NIC{Name: "usb0", MAC: mac.String(), Driver: "cdc_ether", Bus: usbController, USBVendor: "046b", Link: true})
	h.inv.PCI = append(h.inv.PCI, wire.PCIDevice{Address: usbController, Vendor: "8086", Device: "a1af", Class: "0c0330", Driver: "xhci_hcd"},
		wire.PCIDevice{Address: "0000:0c:00.0", Vendor: "1a03", Device: "2000", Class: "030000"})
	h.inv.Disks = append(h.inv.Disks, virtualCD(h.inv.Disks, usbController))
	flash := wire.DIMM{Slot: "SYSTEM ROM", SizeBytes: 32 << 20, Type: wire.DIMMFlash, SpeedMTs: 33, Manufacturer: "Simulated"}
	h.inv.Memory.DIMMs = slices.Insert(h.inv.Memory.DIMMs, 0, flash)
}

// MaxGPUs is how many fit into a machine.
const MaxGPUs = 16

func (h *hardware) addGPUs(count int) {
	for i := range count {
		h.inv.PCI = append(h.inv.PCI, wire.PCIDevice{Address: fmt.Sprintf("0000:%02x:00.0", 0x80+i), Vendor: "10de", Device: "2330", Class: "030200"})
	}
}

// removeGPU takes out one GPU, if there is any.
func (h *hardware) removeGPU() {
	i := slices.IndexFunc(h.inv.PCI, quirks.IsGPU)
	if i >= 0 {
		h.inv.PCI = slices.Delete(h.inv.PCI, i, i+1)
	}
}

// removeDisk takes out the last of its own disks.
func (h *hardware) removeDisk() {
	for i, d := range slices.Backward(h.inv.Disks) {
		if !d.Removable {
			h.inv.Disks, h.files = slices.Delete(h.inv.Disks, i, i+1), h.files[:min(len(h.files), i)]
			return
		}
	}
}

// collect returns the agent's inventory.
func (h *hardware) collect() wire.Inventory {
	inv := h.inv
	inv.Disks = h.look()
	return inv
}

// look returns the disks as they are now.
func (h *hardware) look() []wire.Disk {
	disks := slices.Clone(h.inv.Disks)
	for i, file := range h.files {
		if h.recorded == nil || !file.hasOldData() {
			file.inspect(&disks[i])
		}
	}
	return disks
}

// candidates returns the disks that can be written.
func (h *hardware) candidates() ([]install.Candidate, error) {
	var all []install.Candidate
	disks := h.look()
	for i, file := range h.files {
		all = append(all, install.Candidate{Disk: disks[i], Path: file.path})
	}
	return all, nil
}

// install is what cmd/lpmos-agent does on a machine, on files.
func (h *hardware) install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, mac string, report func(wire.Progress)) error {
	opt := install.Options{
		Grant: grant, Allowed: allowed, Source: src, BootMAC: mac, Report: report,
		LoadDrivers: func(_ context.Context, filesystem string) error {
			return &wire.TaskError{Code: wire.CodeBootSetup, Message: "this simulated machine cannot write the Ignition file: " +
				"the simulation must run as root, on a kernel that supports loop devices and " + filesystem}
		},
		Disks: h.candidates,
		// A simulated machine starts no OS, so nothing needs to open its TPM's keyslot.
		TPMSlot:     func() (luks.Slot, error) { return luks.Slot{Passphrase: luks.NewRecoveryKey()}, nil },
		RecoveryKey: func(ctx context.Context) (string, error) { return src.RecoveryKey(ctx, grant.TaskID, grant.Generation) },
	}
	if h.recorded != nil {
		h.keepSparse(&opt)
	}
	err := install.Run(ctx, opt)
	if !errors.Is(err, install.ErrInstalled) {
		return err
	}
	report(wire.Progress{Stage: wire.StageConfiguring, Percentage: 100, Message: "installed"})
	return nil
}
