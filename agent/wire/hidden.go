package wire

import "slices"

// VersionHidden is the first Inventory.Version of agents that look for hidden places, and know PlanDisk.Fallback.
const VersionHidden = 3

// HiddenKind is a way in which a machine can hold data outside the disks that Linux shows.
type HiddenKind string

// The kinds. The two that are unknown stand for a question that got no answer, which is not a "no".
const (
	HiddenRAID              HiddenKind = "raid"          // a controller that decides which disks it shows
	HiddenRemappedNVMe      HiddenKind = "remapped_nvme" // NVMe devices inside an AHCI controller
	HiddenNoNamespace       HiddenKind = "no_namespace"  // an NVMe device that shows no disk
	HiddenUnallocated       HiddenKind = "unallocated"   // an NVMe device's capacity that is in no namespace
	HiddenNamespacesUnknown HiddenKind = "namespaces_unknown"
	HiddenPersistentMemory  HiddenKind = "persistent_memory"
	HiddenHPA               HiddenKind = "hpa" // a SATA disk's sectors beyond its accessible size
	HiddenDCO               HiddenKind = "dco" // those beyond its native size
	HiddenSectorsUnknown    HiddenKind = "sectors_unknown"
)

// HiddenStorage is a place that may hold data, and that no overwrite reaches.
type HiddenStorage struct {
	Kind HiddenKind `json:"kind"`
	// Name is that of the controller, device or disk. Plans hash it, so it is the same in every boot.
	Name      string `json:"name,omitempty"`
	Driver    string `json:"driver,omitempty"`     // of a RAID controller
	SizeBytes uint64 `json:"size_bytes,omitempty"` // if it is known
	// Disk is the SATA disk, and Device the NVMe device as in EraseOffer, whose sanitize would reach it.
	Disk   DiskID `json:"disk,omitzero"`
	Device string `json:"device,omitempty"`
}

// Within reports whether the place is inside the disk's device, so that a sanitize of the disk reaches it.
func (h HiddenStorage) Within(d Disk) bool {
	if h.Device != "" {
		return d.Erasing != nil && d.Erasing.Device == h.Device
	}
	return h.Disk.Known() && h.Disk == d.ID()
}

// Unanswered reports whether it stands for a question that got no answer.
func (h HiddenStorage) Unanswered() bool {
	return h.Kind == HiddenSectorsUnknown || h.Kind == HiddenNamespacesUnknown
}

// Place follows the word "disk" in a sentence. Certificates store it, so a change needs a level of the log.
func (h HiddenStorage) Place() string {
	switch h.Kind {
	case HiddenRAID, HiddenRemappedNVMe:
		return "space behind " + h.Name
	case HiddenNoNamespace, HiddenUnallocated:
		return "space outside the namespaces of NVMe device " + h.Name
	case HiddenPersistentMemory:
		return "space in persistent memory"
	case HiddenHPA, HiddenDCO:
		return "space in the hidden sectors of " + h.Name
	}
	return "space that " + h.Name + " may hide"
}

// RepeatHidden lists the hidden places among the Unusable disks too. Nodes and clusters that do not know Hidden
// would otherwise certify the whole machine.
func (inv *Inventory) RepeatHidden() {
	for _, h := range inv.Hidden {
		if !slices.Contains(inv.Unusable, h.Place()) {
			inv.Unusable = append(inv.Unusable, h.Place())
		}
	}
}

// UnusableDisks returns Unusable without what RepeatHidden has added.
func (inv *Inventory) UnusableDisks() (disks []string) {
	for _, name := range inv.Unusable {
		if !slices.ContainsFunc(inv.Hidden, func(h HiddenStorage) bool { return h.Place() == name }) {
			disks = append(disks, name)
		}
	}
	return disks
}
