package checkup

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/filter"
)

// Hardware counts a machine's parts. It is nil until the machine has reported.
func Hardware(m *fleet.Machine) *filter.Hardware {
	inv := m.Inventory
	if inv == nil {
		return nil
	}
	h := &filter.Hardware{MemoryBytes: installedMemory(inv), Cores: inv.CPU.Cores, Threads: inv.CPU.Threads, Arch: inv.CPU.Arch}
	for _, dimm := range quirks.Modules(inv.Memory) {
		addPart(h, filter.KindDIMM, dimm.SizeBytes)
	}
	for _, d := range fixedDisks(inv) {
		addPart(h, diskKind(d), d.SizeBytes)
	}
	var portNames []string
	for _, c := range Cables(m) {
		if c.Link {
			addPart(h, filter.KindLink, uint64(c.SpeedMbps))
		}
		if n := c.Neighbour; n != nil {
			h.Switches, h.Ports = append(h.Switches, n.Switch), append(h.Ports, n.Port)
			cable := filter.HardwareCable{Switch: n.Switch, Port: n.Port}
			if c.PortName != n.Port {
				cable.PortName = c.PortName
				portNames = append(portNames, c.PortName)
			}
			h.Cables = append(h.Cables, cable)
		}
	}
	h.Ports = append(h.Ports, portNames...) // filters match either
	slices.SortFunc(h.Parts, func(a, b filter.HardwareParts) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(b.Size, a.Size))
	})
	h.Switches, h.GPUs = slices.Compact(h.Switches), countGPUs(inv)
	return h
}

func addPart(h *filter.Hardware, kind string, size uint64) {
	for i, p := range h.Parts {
		if p.Kind == kind && p.Size == size {
			h.Parts[i].Count++
			return
		}
	}
	h.Parts = append(h.Parts, filter.HardwareParts{Kind: kind, Count: 1, Size: size})
}

func countGPUs(inv *wire.Inventory) (kinds []filter.GPUs) {
	for _, d := range quirks.GPUs(inv) {
		i := slices.IndexFunc(kinds, func(g filter.GPUs) bool { return g.ID == d.ID() })
		if i < 0 {
			i, kinds = len(kinds), append(kinds, filter.GPUs{Maker: quirks.GPUMaker(d), ID: d.ID()})
		}
		kinds[i].Count++
	}
	slices.SortFunc(kinds, func(a, b filter.GPUs) int { return cmp.Compare(a.ID, b.ID) })
	return kinds
}

// installedMemory is the sum of the modules or, if the firmware lists none, what the kernel has, rounded
// up for what it keeps to itself.
func installedMemory(inv *wire.Inventory) (bytes uint64) {
	for _, dimm := range quirks.Modules(inv.Memory) {
		bytes += dimm.SizeBytes
	}
	const gib = 1 << 30
	return cmp.Or(bytes, (inv.Memory.TotalBytes+gib-1)/gib*gib)
}

func diskKind(d *wire.Disk) string {
	switch {
	case d.Transport == "nvme":
		return filter.KindNVMe
	case d.Rotational:
		return filter.KindHDD
	}
	return filter.KindSSD
}
