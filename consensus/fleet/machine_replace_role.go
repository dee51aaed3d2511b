package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// This file tells a machine's role, which a spare takes over, from what belongs to its hardware.
// TestEveryFieldMovesOrStays has the decision for each field.

// Inherited is what the next install of a spare starts from. Unlike KeptSpec, it outlasts an erase or a RAID change,
// which a spare often needs first.
type Inherited struct {
	Spec      *Spec      `json:"spec,omitempty"` // nil if the old machine had no saved settings
	Encrypted bool       `json:"encrypted,omitempty"`
	Omissions []Omission `json:"omissions,omitempty"` // from Spec
}

// Omission is something that a spare does not get as it was, because it refers to the old hardware.
type Omission struct {
	Kind  OmissionKind `json:"kind"`
	Value string       `json:"value"`
}

// OmissionKind values are stored.
type OmissionKind string

// The kinds.
const (
	OmittedLabel     OmissionKind = "label"
	OmittedDHCP      OmissionKind = "dhcp"
	OmittedAddress   OmissionKind = "address"
	OmittedBond      OmissionKind = "bond"
	OmittedDisk      OmissionKind = "disk"
	OmittedDataDisks OmissionKind = "data_disks"
	OmittedAlsoDisks OmissionKind = "also_disks"
	OmittedNIC       OmissionKind = "nic"
	StaleInNetwork   OmissionKind = "in_network_config"
	StaleInUserData  OmissionKind = "in_user_data"
)

// hardwareLabels say where a server is mounted, which one it is, or what state it is in. They have no separators.
var hardwareLabels = []string{"rack", "unit", "position", "slot", "chassis", "row", "room", "location", "height",
	"assettag", "asset", "serial", "serialnumber", "servicetag", "manufacturer", "vendor", "model", "devicetype", "warranty", "status"}

// takeRecord fills in After. address is the old machine's, or "".
func (r *Replacement) takeRecord(address string) error {
	old, m := r.Old, r.After
	omit := func(kind OmissionKind, value string) { r.Omissions = append(r.Omissions, Omission{kind, value}) }
	m.Name, m.Preset = old.Name, old.Preset
	m.Gateway, m.DNS = old.Gateway, old.DNS
	m.Address6, m.Gateway6 = old.Address6, old.Gateway6
	if address != "" {
		m.Card = m.AddressCard()
		m.Address = address
	} else { // the spare keeps its own
		m.Gateway = cmp.Or(r.Spare.Gateway, m.Gateway)
	}
	if settings.IsDiskRule(old.Disk) && m.Disk == "" {
		m.Disk = old.Disk
	} else if old.Disk != "" && old.Disk != m.Disk {
		omit(OmittedDisk, old.Disk)
	}
	if old.BondMACs != "" {
		omit(OmittedBond, old.BondMACs)
	}
	for _, mac := range old.IDs.MACs {
		if ip := old.furtherAddress(mac); ip != "" {
			omit(OmittedAddress, ip)
		}
	}
	labels, options := map[string]string{}, map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(old.Labels)) {
		if !slices.Contains(hardwareLabels, withoutSeparators.Replace(key)) {
			labels[key] = old.Labels[key]
		} else if m.Labels[key] != old.Labels[key] {
			omit(OmittedLabel, key+"="+old.Labels[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(old.DHCP)) {
		if strings.Contains(key, "@") { // for one NIC
			omit(OmittedDHCP, key)
		} else {
			options[key] = old.DHCP[key]
		}
	}
	if err := cmp.Or(m.setLabels(labels), m.setDHCP(options)); err != nil {
		return err
	}
	return nil
}

// inheritFrom returns the old machine's saved settings without its disks and MACs. The layout stays the same, so a
// spare that cannot have the mirror, arrays or bonds is refused by the planner.
func (s *State) inheritFrom(old *Machine, nicPositions map[string]int) *Inherited {
	in := &Inherited{Encrypted: old.needsEncryption()}
	saved, isKnown := s.InstalledWith(old)
	if !isKnown {
		return in
	}
	if old.Inherited != nil {
		in.Omissions = slices.Clone(old.Inherited.Omissions)
	}
	omit := func(kind OmissionKind, value string) {
		if !slices.Contains(in.Omissions, Omission{kind, value}) {
			in.Omissions = append(in.Omissions, Omission{kind, value})
		}
	}
	set := saved.Settings
	if set.Disk != "" && !settings.IsDiskRule(set.Disk) {
		omit(OmittedDisk, set.Disk)
		set.Disk = ""
	}
	set.Data = slices.Clone(set.Data)
	for i, entry := range set.Data {
		if entry.Disks != "" && !settings.IsDiskRule(entry.Disks) {
			omit(OmittedDataDisks, entry.Disks)
			set.Data[i].Count = len(settings.DiskNames(entry.Disks))
			set.Data[i].Disks = ""
		}
	}
	if len(set.AlsoDisks) > 0 {
		omit(OmittedAlsoDisks, strings.Join(set.AlsoDisks, ","))
		set.AlsoDisks = nil
	}
	set.EraseOthers, set.OldData = "", "" // these were decided for the old disks
	byPosition := func(nics []string) []string {
		nics = slices.Clone(nics)
		for i, nic := range nics {
			mac, _ := wire.ParseFullMAC(nic) // "boot" and positions have no entry
			if position := nicPositions[mac]; position > 0 {
				nics[i] = strconv.Itoa(position)
				omit(OmittedNIC, mac+" → "+nics[i])
			}
		}
		return nics
	}
	if set.Network != nil {
		set.Network = new(*set.Network)
		set.Network.Cards = byPosition(set.Network.Cards)
		set.Network.More = slices.Clone(set.Network.More)
		for i, network := range set.Network.More {
			set.Network.More[i].Cards = byPosition(network.Cards)
		}
	}
	ids := slices.Clone(old.IDs.MACs)
	for _, d := range old.localDisks() {
		ids = append(ids, d.Serial, d.WWN)
	}
	network, userData := plain.ToLower(set.NetworkConfig), plain.ToLower(set.UserData)
	for _, id := range without(ids, "") { // a user's own files are never rewritten
		if strings.Contains(network, plain.ToLower(id)) {
			omit(StaleInNetwork, id)
		}
		if strings.Contains(userData, plain.ToLower(id)) {
			omit(StaleInUserData, id)
		}
	}
	in.Spec = &Spec{Settings: set, Preset: saved.Preset, Overrides: saved.Overrides}
	return in
}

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
