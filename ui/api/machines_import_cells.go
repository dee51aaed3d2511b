package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// hostCells lists the values that a record has before or after an edit. A refused edit has none: its
// row may be shifted, with a password in any column.
func hostCells(r fleet.EditResult) []types.HostCell {
	if r.Refusal != nil || r.After == nil {
		return nil
	}
	old, m := cmp.Or(r.Before, &fleet.Machine{}), r.After
	var cells []types.HostCell
	add := func(cell types.HostCell, was, is string) {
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
			cells = append(cells, types.HostCell{Field: field, Value: "set", Changed: was != is})
		}
	}
	add(types.HostCell{Field: "name"}, old.Name, m.Name)
	add(types.HostCell{Field: "macs"}, strings.Join(old.IDs.MACs, " "), strings.Join(m.IDs.MACs, " "))
	add(types.HostCell{Field: "serial"}, old.IDs.Serial, m.IDs.Serial)
	add(types.HostCell{Field: "address"}, old.Address, m.Address)
	if old.Address != "" && m.Address != "" && old.AddressCard() != m.AddressCard() {
		add(types.HostCell{Field: "address_card"}, old.AddressCard(), m.AddressCard())
	}
	add(types.HostCell{Field: "gateway"}, old.Gateway, m.Gateway)
	add(types.HostCell{Field: "dns"}, strings.Join(old.DNS, " "), strings.Join(m.DNS, " "))
	add(types.HostCell{Field: "disk"}, old.Disk, m.Disk)
	add(types.HostCell{Field: "preset"}, old.Preset, m.Preset)
	add(types.HostCell{Field: "out_of_service"}, old.OutOfService, m.OutOfService)
	add(types.HostCell{Field: "note"}, old.Note, m.Note)
	for _, f := range fleet.FurtherRecordFields() {
		add(types.HostCell{Field: f.Key}, f.Get(&old.Record), f.Get(&m.Record))
	}
	add(types.HostCell{Field: "other_addresses"}, pairsText(old.FurtherAddresses()), pairsText(m.FurtherAddresses()))
	add(types.HostCell{Field: "dhcp_options"}, pairsText(old.DHCP), pairsText(m.DHCP))
	addHidden("bmc", strings.TrimSpace(old.BMC+" "+old.BMCUser), strings.TrimSpace(m.BMC+" "+m.BMCUser))
	addHidden("bmc_password", string(old.Power.Password), string(m.Power.Password))
	keys := slices.AppendSeq(slices.Collect(maps.Keys(old.Labels)), maps.Keys(m.Labels))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		add(types.HostCell{Field: "label", Label: key}, old.Labels[key], m.Labels[key])
	}
	return cells
}

func pairsText(values map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, key+"="+values[key])
	}
	return strings.Join(pairs, " ")
}
