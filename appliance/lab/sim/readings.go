package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// A simulated machine is healthy and cabled to two switches, unless something is planted in it.

// Plant is something that is wrong with one machine of a fleet.
type Plant struct {
	Machine int    `json:"machine"` // its place in the fleet, from 0
	What    string `json:"what"`    // one of PlantNames
}

// ailments are what the inventory does not show.
type ailments struct {
	failingDisk, unreadableDisk, badMemory, losesDisk bool
}

var plants = map[string]func(*hardware){
	"no-dimm": func(h *hardware) {
		last := len(h.inv.Memory.DIMMs) - 1
		h.inv.Memory.TotalBytes -= h.inv.Memory.DIMMs[last].SizeBytes
		h.inv.Memory.DIMMs = h.inv.Memory.DIMMs[:last]
	},
	"no-disk":         (*hardware).removeDisk,
	"no-gpu":          (*hardware).removeGPU,
	"no-cable":        func(h *hardware) { h.inv.NICs[1].Link, h.inv.NICs[1].SpeedMbps = false, 0 },
	"slow-link":       func(h *hardware) { h.inv.NICs[1].SpeedMbps = 1000 },
	"old-bios":        func(h *hardware) { h.inv.Firmware.Version = "0.9" },
	"failing-disk":    func(h *hardware) { h.failingDisk = true },
	"unreadable-disk": func(h *hardware) { h.unreadableDisk = true },
	"lost-disk":       func(h *hardware) { h.losesDisk = true },
	"bad-memory":      func(h *hardware) { h.badMemory = true },
}

// PlantNames lists what can be planted.
func PlantNames() []string { return slices.Sorted(maps.Keys(plants)) }

// ParsePlants reads words such as "17=no-dimm" for a fleet of so many machines.
func ParsePlants(words []string, machines int) (all []Plant, err error) {
	for _, word := range words {
		number, what, _ := strings.Cut(word, "=")
		n, err := strconv.Atoi(number)
		switch {
		case err != nil || plants[what] == nil:
			return nil, fmt.Errorf("invalid value %q; use MACHINE_NUMBER=FAULT, where FAULT is one of %s", word, strings.Join(PlantNames(), ", "))
		case n < 0 || n >= machines:
			return nil, fmt.Errorf("%q: the machine number must be between 0 and %d", word, machines-1)
		case !slices.Contains(all, Plant{n, what}):
			all = append(all, Plant{n, what})
		}
	}
	return all, nil
}

// plant does to the machine at a place of the fleet what is meant for it.
func (h *hardware) plant(all []Plant, place int) {
	for _, p := range all {
		if p.Machine == place {
			plants[p.What](h)
		}
	}
}

// portsPerSwitch is how many machines share a pair of switches.
const portsPerSwitch = 48

// read is agent.Config.Read.
func (m *machine) read(_ context.Context, inv wire.Inventory) wire.Readings {
	r := wire.Readings{Memory: wire.MemoryHealth{Grade: wire.GradeGood, Counted: true}}
	for i, d := range inv.Disks {
		if d.Removable {
			continue
		}
		health := wire.DiskHealth{Disk: d.ID(), Grade: wire.GradeGood, Celsius: new(30 + m.n%9), PowerOnHours: new(uint64(12)), MediaErrors: new(uint64(0))}
		if !d.Rotational {
			health.PercentUsed = new(m.n % 3)
		}
		if d.Transport == "nvme" {
			health.Place.Slot = strconv.Itoa(i + 1)
		} else {
			health.BadSectors = new(uint64(0))
			health.Place = wire.DiskPlace{Bay: strconv.Itoa(i), Enclosure: fmt.Sprintf("0x5000c5ff%08x", m.n)}
		}
		if i == 0 && m.hw.failingDisk {
			health.Grade, health.Reason, health.MediaErrors = wire.GradeBad, "SMART predicts a failure", new(uint64(214))
		}
		if d.Erasing != nil && d.Erasing.RAID != "" {
			health = wire.DiskHealth{Disk: d.ID(), Grade: wire.GradeUnknown, Reason: "the disk is a hardware RAID volume"}
		}
		r.Disks = append(r.Disks, health)
	}
	for i, nic := range quirks.NICs(&inv) {
		port := wire.Port{MAC: nic.MAC, Link: nic.Link, SpeedMbps: nic.SpeedMbps, Grade: wire.GradeUnknown}
		if nic.Link {
			name := fmt.Sprint("leaf-", m.n/portsPerSwitch*2+i+1)
			port.Grade, port.Neighbour = wire.GradeGood, &wire.Neighbour{Switch: name, Chassis: name, Port: fmt.Sprint("Ethernet", m.n%portsPerSwitch+1)}
		}
		r.Ports = append(r.Ports, port)
	}
	return r
}

// test is agent.Config.Test. It makes its figures up, since a thousand machines share this host.
func (m *machine) test(_ context.Context, inv wire.Inventory) (memory wire.Trial, disks []wire.DiskTrial) {
	memory = wire.Trial{Grade: wire.GradeGood, Bytes: inv.Memory.TotalBytes / 2, BytesPerSecond: 9e9}
	if m.hw.badMemory {
		memory.Grade, memory.Reason = wire.GradeBad, "read-back verification failed"
	}
	for i, d := range inv.Disks {
		if d.Removable {
			continue
		}
		trial := wire.Trial{Grade: wire.GradeGood, Bytes: min(d.SizeBytes, 1<<30), BytesPerSecond: 5e8}
		if i == 0 && m.hw.unreadableDisk {
			trial.Grade, trial.Reason = wire.GradeBad, "some sectors cannot be read"
		}
		disks = append(disks, wire.DiskTrial{Disk: d.ID(), Trial: trial})
	}
	return memory, disks
}
