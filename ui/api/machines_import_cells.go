package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// HostCell is one value of a machine's record, as an import leaves it.
type HostCell struct {
	Field   string `json:"field" doc:"A field of the record, or label"`
	Label   string `json:"label,omitempty" doc:"The key, if the field is label"`
	Value   string `json:"value,omitempty" doc:"For bmc and bmc_password, it only says that there is one"`
	Changed bool   `json:"changed,omitempty"`
	Was     string `json:"was,omitempty" doc:"The value that a change replaces"`
}

// hostCells lists the values that a record has before or after an edit. A refused edit has none: its
// row may be shifted, with a password in any column.
func hostCells(r fleet.EditResult) []HostCell {
	if r.Refusal != nil || r.After == nil {
		return nil
	}
	old, m := cmp.Or(r.Before, &fleet.Machine{}), r.After
	var cells []HostCell
	add := func(cell HostCell, was, is string) {
		cell.Value, cell.Changed = is, was != is
		if cell.Changed {
			cell.Was = was
		}
		if was != "" || is != "" {
			cells = append(cells, cell)
		}
	}
	// Only admins may see these values, and nobody a password.
	addHidden := func(field, was, is string) {
		if is != "" {
			cells = append(cells, HostCell{Field: field, Value: "set", Changed: was != is})
		}
	}
	add(HostCell{Field: "name"}, old.Name, m.Name)
	add(HostCell{Field: "macs"}, strings.Join(old.IDs.MACs, " "), strings.Join(m.IDs.MACs, " "))
	add(HostCell{Field: "serial"}, old.IDs.Serial, m.IDs.Serial)
	add(HostCell{Field: "address"}, old.Address, m.Address)
	if old.Address != "" && m.Address != "" && old.AddressCard() != m.AddressCard() {
		add(HostCell{Field: "address_card"}, old.AddressCard(), m.AddressCard())
	}
	add(HostCell{Field: "gateway"}, old.Gateway, m.Gateway)
	add(HostCell{Field: "dns"}, strings.Join(old.DNS, " "), strings.Join(m.DNS, " "))
	add(HostCell{Field: "disk"}, old.Disk, m.Disk)
	add(HostCell{Field: "preset"}, old.Preset, m.Preset)
	add(HostCell{Field: "out_of_service"}, old.OutOfService, m.OutOfService)
	add(HostCell{Field: "note"}, old.Note, m.Note)
	addHidden("bmc", strings.TrimSpace(old.BMC+" "+old.BMCUser), strings.TrimSpace(m.BMC+" "+m.BMCUser))
	addHidden("bmc_password", string(old.Power.Password), string(m.Power.Password))
	keys := slices.AppendSeq(slices.Collect(maps.Keys(old.Labels)), maps.Keys(m.Labels))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		add(HostCell{Field: "label", Label: key}, old.Labels[key], m.Labels[key])
	}
	return cells
}
