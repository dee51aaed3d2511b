package api

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// showAddressing describes the addresses that are written. What all machines with the same settings share is shown
// with those settings, and the rest with each machine.
func showAddressing(v *types.Review, d *batchDraft) {
	shared := map[string][]string{} // by the hash of the settings
	someUseIPv4 := map[string]bool{}
	parts, keeps := make([][]string, len(d.rows)), make([]bool, len(d.rows))
	for i, row := range d.rows {
		hash := v.Machines[i].SettingsHash
		if hash == "" {
			continue
		}
		parts[i] = view.AddressingParts(row.addressing)
		keeps[i] = view.KeepsNetwork(row.machine, row.task.Spec.Settings)
		if keeps[i] {
			continue
		}
		someUseIPv4[hash] = someUseIPv4[hash] || !view.IsIPv6Only(row.addressing)
		common, seen := shared[hash]
		if !seen {
			common = slices.Clone(parts[i])
		}
		shared[hash] = slices.DeleteFunc(common, func(part string) bool { return !slices.Contains(parts[i], part) })
	}
	someKeep := map[string]bool{}
	for i := range v.Machines {
		row := &v.Machines[i]
		if keeps[i] {
			someKeep[row.SettingsHash] = true
		} else {
			parts[i] = slices.DeleteFunc(parts[i], func(part string) bool { return slices.Contains(shared[row.SettingsHash], part) })
		}
		if len(parts[i]) > 0 && len(row.NetworkLines) == 0 { // a plan's own lines are complete
			row.NetworkLines = []string{strings.Join(parts[i], ", ")}
		}
	}
	for i := range v.Settings {
		set := &v.Settings[i]
		common, someUseThem := shared[set.Hash]
		settings := fleet.Settings{Network: set.Network, NetworkConfig: set.NetworkConfig}
		set.NetworkText = view.ResolvedNetworkText(settings, common, !someUseIPv4[set.Hash])
		switch {
		case !someUseThem:
			set.NetworkText = "current settings are kept, as listed for each machine"
		case someKeep[set.Hash]:
			set.NetworkText += "; machines that were not PXE booted keep their current settings"
		}
	}
}
