package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// This file tells a machine's role, which a spare takes over, from what belongs to its hardware.
// TestEveryFieldMovesOrStays has the decision for each field.

// Inherited is what the next install of a spare starts from, or of a machine whose OS volume was deleted. Unlike
// KeptSpec, it outlasts a RAID change and a spare's erase, which a spare often needs first.
type Inherited struct {
	Spec      *Spec `json:"spec,omitempty"` // nil if the old machine had no saved settings
	Encrypted bool  `json:"encrypted,omitempty"`

	// Own says that the machine is no spare, and RAIDLevel is that of the old OS's volume. They need LevelEvidence.
	Own       bool   `json:"own,omitempty"`
	RAIDLevel string `json:"raid_level,omitempty"`
}

// hardwareLabels say where a server is mounted, which one it is, or what state it is in. They have no separators.
var hardwareLabels = []string{"rack", "unit", "position", "slot", "chassis", "row", "room", "location", "height",
	"assettag", "asset", "serial", "serialnumber", "servicetag", "manufacturer", "vendor", "model", "devicetype", "warranty", "status"}

// takeRecord changes a copy of the spare. address is the old machine's, or "".
func (m *Machine) takeRecord(old *Machine, address string) *Error {
	m.Name, m.Preset = old.Name, old.Preset
	m.DNS = old.DNS
	m.Address6, m.Gateway6 = old.Address6, old.Gateway6
	if address != "" {
		m.Card = m.AddressCard()
		m.Address, m.Gateway = address, old.Gateway
	} else { // the spare keeps its own
		m.Gateway = cmp.Or(m.Gateway, old.Gateway)
	}
	if settings.IsDiskRule(old.Disk) && m.Disk == "" {
		m.Disk = old.Disk
	}
	labels, options := maps.Clone(old.Labels), maps.Clone(old.DHCP)
	maps.DeleteFunc(labels, func(key, _ string) bool { return slices.Contains(hardwareLabels, withoutSeparators.Replace(key)) })
	maps.DeleteFunc(options, func(key, _ string) bool { return strings.Contains(key, "@") }) // for one NIC
	m.NetBoxLabels = slices.Concat(m.NetBoxLabels, old.NetBoxLabels)                         // an import drops those that the machine lacks
	return cmp.Or(m.setLabels(labels), m.setDHCP(options))
}

// inheritFrom returns the old machine's saved settings without its disks. The layout stays the same, so a spare that
// cannot have the mirror or arrays is refused by the planner. So are NICs that were chosen by MAC: only a person knows
// which of the spare's NICs have the same cabling.
func (s *State) inheritFrom(old *Machine) *Inherited {
	in := &Inherited{Encrypted: old.needsEncryption()}
	saved, isKnown := s.InstalledWith(old)
	if !isKnown {
		return in
	}
	set := saved.Settings
	if !settings.IsDiskRule(set.Disk) {
		set.Disk = ""
	}
	set.Data = slices.Clone(set.Data)
	for i, entry := range set.Data {
		if entry.Disks != "" && !settings.IsDiskRule(entry.Disks) {
			set.Data[i].Count = len(settings.DiskNames(entry.Disks))
			set.Data[i].Disks = ""
		}
	}
	set.AlsoDisks, set.EraseOthers, set.OldData = nil, "", "" // these were decided for the old disks
	in.Spec = &Spec{Settings: set, Preset: saved.Preset, Overrides: saved.Overrides}
	return in
}

// inheritOwn returns the saved settings of a machine that loses its OS disk to a RAID change. Its other disks stay.
func (s *State) inheritOwn(m *Machine, change hwraid.Change) *Inherited {
	saved, isKnown := s.InstalledWith(m)
	if !isKnown {
		return nil
	}
	set := saved.Settings
	if !settings.IsDiskRule(set.Disk) {
		set.Disk = ""
	}
	set.EraseOthers, set.OldData = "", ""
	in := &Inherited{Spec: &Spec{Settings: set, Preset: saved.Preset, Overrides: saved.Overrides}, Encrypted: m.needsEncryption(), Own: true}
	if change.Action == hwraid.Delete {
		in.RAIDLevel = change.Level
	}
	return in
}

// IsUninstalledSpare reports whether the machine has replaced another, and has yet to be installed.
func (m *Machine) IsUninstalledSpare() bool { return m.Inherited != nil && !m.Inherited.Own }

// needsEncryption reports whether an unencrypted install has to be confirmed.
func (m *Machine) needsEncryption() bool {
	return IsEncrypted(m) || (m.Inherited != nil && m.Inherited.Encrypted)
}

// dropUsedInheritance runs for every change of a machine. A pool's holders must not get another role's user data.
func (m *Machine) dropUsedInheritance() {
	if m.Installed != nil || m.KeptSpec != nil || m.Membership != nil {
		m.Inherited = nil
	}
}
