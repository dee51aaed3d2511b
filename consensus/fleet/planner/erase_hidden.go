package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// sortedHidden returns the hidden places in an order that does not depend on the kernel's names.
func sortedHidden(inv *wire.Inventory) []wire.HiddenStorage {
	return slices.SortedFunc(slices.Values(inv.Hidden), func(a, b wire.HiddenStorage) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
}

// sanitizerOf returns the disk whose sanitize erases the place too, or nil. emptied are the chosen disks.
func (e *emptying) sanitizerOf(h wire.HiddenStorage, emptied []wire.PlanDisk) *wire.PlanDisk {
	for i, d := range e.chosen {
		if h.Within(d) && emptied[i].Command.Method() == wire.ErasePurge {
			return &emptied[i]
		}
	}
	return nil
}

// hiddenNotReached names each hidden place that none of the commands reaches.
func (e *emptying) hiddenNotReached(emptied []wire.PlanDisk) (findings []*wire.Finding) {
	for _, h := range sortedHidden(e.machine.Inventory) {
		if e.sanitizerOf(h, emptied) == nil {
			findings = append(findings, hiddenFinding(h))
		}
	}
	return findings
}

// hiddenFromFallback warns of the places that a sanitize reaches, and its fallback would not.
func (e *emptying) hiddenFromFallback(emptied []wire.PlanDisk) (findings []*wire.Finding) {
	for _, h := range sortedHidden(e.machine.Inventory) {
		if d := e.sanitizerOf(h, emptied); d != nil && d.Fallback != "" && !h.Unanswered() {
			findings = append(findings, found("only_sanitize_reaches", "disk", h.Name, "size", plain.Bytes(h.SizeBytes)))
		}
	}
	return findings
}

func hiddenFinding(h wire.HiddenStorage) *wire.Finding {
	size := plain.Bytes(h.SizeBytes)
	switch h.Kind {
	case wire.HiddenRAID:
		return found("raid_controller_not_reached", "controller", h.Name, "driver", h.Driver)
	case wire.HiddenRemappedNVMe:
		return found("remapped_nvme_not_reached", "controller", h.Name)
	case wire.HiddenNoNamespace:
		return found("no_namespace_not_reached", "device", h.Name)
	case wire.HiddenUnallocated:
		return found("unallocated_not_reached", "device", h.Name, "size", size)
	case wire.HiddenNamespacesUnknown:
		return found("namespaces_unknown", "device", h.Name)
	case wire.HiddenPersistentMemory:
		return found("persistent_memory_not_reached")
	case wire.HiddenHPA:
		return found("hpa_not_reached", "disk", h.Name, "size", size)
	case wire.HiddenDCO:
		return found("dco_not_reached", "disk", h.Name, "size", size)
	}
	return found("hidden_sectors_unknown", "disk", h.Name) // also for a kind of a newer agent
}

// hasRAIDController reports whether a controller with this driver is named anyway, so that its volumes need not be.
func hasRAIDController(inv *wire.Inventory, driver string) bool {
	return slices.ContainsFunc(inv.Hidden, func(h wire.HiddenStorage) bool { return h.Kind == wire.HiddenRAID && h.Driver == driver })
}
