package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// Limits for a recorded machine. They match the number of NICs and disks that a node stores, and ext4's largest file.
const (
	maxRecordedCards = 64
	maxRecordedDisks = 256
	maxFileBytes     = 16<<40 - 1<<20
)

// Model is a real machine, of which the simulator makes copies.
type Model struct {
	Inventory wire.Inventory `json:"inventory"`
	Readings  wire.Readings  `json:"readings"`
}

// ReadModel replays the recording in a file.
func ReadModel(path string) (Model, error) {
	f, err := os.Open(path)
	if err != nil {
		return Model{}, err
	}
	defer func() { _ = f.Close() }()
	file, err := io.ReadAll(io.LimitReader(f, recording.MaxBytes+1))
	if err != nil {
		return Model{}, err
	}
	if len(file) <= recording.MaxBytes { // an editor or a shell may have saved it in its own way
		text, err := textfile.DecodeAnySize("it", file)
		if err != nil {
			return Model{}, err
		}
		file = []byte(text)
	}
	r, err := recording.Parse(file)
	if err != nil {
		return Model{}, err
	}
	inv, readings := r.Replay()
	switch {
	case len(quirks.NICs(&inv)) == 0:
		return Model{}, errors.New("the recorded machine has no NIC to boot from")
	case len(inv.NICs) > maxRecordedCards || len(inv.Disks) > maxRecordedDisks:
		return Model{}, fmt.Errorf("the recorded machine has %d NICs and %d disks; the simulator supports at most %d NICs and %d disks",
			len(inv.NICs), len(inv.Disks), maxRecordedCards, maxRecordedDisks)
	}
	return Model{inv, readings}, nil
}

func (m Model) shape() pxeclient.Shape {
	if m.Inventory.Firmware.Mode == "bios" {
		return pxeclient.BIOS
	}
	return pxeclient.UEFI
}

// become turns invented machine n into a copy of the model. It keeps its own identity.
func (h *hardware) become(model Model, n int, mac net.HardwareAddr) {
	own := h.inv.System
	h.inv = model.Inventory
	h.inv.Version = wire.InventoryVersion
	h.inv.Firmware.SecureBoot = false // the simulated firmware starts no shim
	h.inv.SBATLevel = nil
	h.inv.SecureBootKeys = nil
	if h.inv.BMC != nil { // the rack gives it another
		h.inv.BMC = &wire.BMC{Interface: h.inv.BMC.Interface, Firmware: h.inv.BMC.Firmware}
	}
	system := &h.inv.System
	system.UUID = own.UUID
	system.Serial = unlessPlaceholder(system.Serial, own.Serial)
	system.BoardSerial = unlessPlaceholder(system.BoardSerial, own.BoardSerial)
	system.ChassisSerial = unlessPlaceholder(system.ChassisSerial, own.ChassisSerial)
	system.AssetTag = unlessPlaceholder(system.AssetTag, "")

	h.recorded = &wire.Readings{Memory: model.Readings.Memory, Disks: slices.Clone(model.Readings.Disks), Ports: slices.Clone(model.Readings.Ports)}
	h.renameCards(n, mac)
	h.renameDisks(n)
}

// unlessPlaceholder leaves a placeholder, which all machines of such a model have too.
func unlessPlaceholder(recorded, own string) string {
	if quirks.Placeholder(recorded) {
		return recorded
	}
	return own
}

// renameCards assigns mac to the machine's boot NIC, and unique MACs to its other NICs.
func (h *hardware) renameCards(n int, mac net.HardwareAddr) {
	cards := quirks.NICs(&h.inv)
	boot := slices.IndexFunc(cards, func(c wire.NIC) bool { return c.Boot })
	if boot < 0 { // recorded under a running Linux
		boot = max(0, slices.IndexFunc(cards, func(c wire.NIC) bool { return c.Link }))
	}
	h.inv.NICs = slices.Clone(h.inv.NICs)
	bootAt := slices.Index(h.inv.NICs, cards[boot])
	renamed := map[string]string{}
	for i := range h.inv.NICs {
		card := &h.inv.NICs[i]
		was := card.MAC
		switch {
		case i == bootAt:
			card.MAC = mac.String()
		case was != "" && !quirks.LeadsToBMC(*card):
			card.MAC = net.HardwareAddr{0x52, 0x54, 0x80 | byte(i), 0x77, byte(n >> 8), byte(n)}.String()
		}
		card.Boot, card.IP = i == bootAt, ""
		renamed[was] = card.MAC
	}
	for i := range h.recorded.Ports {
		port := &h.recorded.Ports[i]
		port.MAC = renamed[port.MAC]
	}
}

// renameDisks leaves machine 0 the recorded serial numbers and WWNs, and gives each other machine its own.
func (h *hardware) renameDisks(n int) {
	recorded := h.inv.Disks
	h.inv.Disks = slices.Clone(recorded)
	renamed := map[wire.DiskID]wire.DiskID{}
	for i, was := range recorded {
		d := &h.inv.Disks[i]
		d.SizeBytes = min(d.SizeBytes, maxFileBytes)
		d.RevokedBootloaders = nil // its files are not copied
		if n > 0 && !quirks.Placeholder(d.Serial) {
			d.Serial = fmt.Sprintf("%d-%s", n, d.Serial)
		}
		if n > 0 && d.WWN != "" {
			first := slices.IndexFunc(recorded, func(other wire.Disk) bool { return other.WWN == was.WWN })
			d.WWN = fmt.Sprintf("%s%04x%04x", d.WWN[:max(0, len(d.WWN)-8)], n, first)
		}
		renamed[was.ID()] = d.ID()
	}
	for i := range h.recorded.Disks {
		health := &h.recorded.Disks[i]
		health.Disk = renamed[health.Disk]
	}
	h.inv.Hidden = slices.Clone(h.inv.Hidden)
	for i := range h.inv.Hidden {
		hidden := &h.inv.Hidden[i]
		hidden.Disk = renamed[hidden.Disk]
	}
}

// record is agent.Config.Record. A simulated machine has no answers of hardware, only conclusions.
func (m *machine) record(ctx context.Context) ([]byte, error) {
	inv := m.hw.collect()
	return recording.FromConclusions(agentVersion, inv, m.readings(ctx, inv))
}

// readings is agent.Config.Read.
func (m *machine) readings(ctx context.Context, inv wire.Inventory) wire.Readings {
	if m.hw.recorded != nil {
		return *m.hw.recorded
	}
	return m.read(ctx, inv)
}
