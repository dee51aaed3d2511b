package api

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// showAddressing describes the addresses that are written. What all machines with the same settings share is shown
// with those settings, and the rest with each machine.
func showAddressing(v *types.Review, d *batchDraft) {
	shared := map[string][]string{} // by the hash of the settings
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
		set.NetworkText = view.ResolvedNetworkText(fleet.Settings{Network: set.Network, NetworkConfig: set.NetworkConfig}, common)
		switch {
		case !someUseThem:
			set.NetworkText = "current settings are kept, as listed for each machine"
		case someKeep[set.Hash]:
			set.NetworkText += "; machines that were not PXE booted keep their current settings"
		}
	}
}

// offerServedValues names the gateway and DNS servers of the served network to machines that would get none.
// They are not filled in, because an install without them may be intended.
func (s *Server) offerServedValues(ctx context.Context, v *types.Review, d *batchDraft) {
	networks := sync.OnceValue(func() *networkLookup { return s.servedNetworks(ctx) }) // it asks every node
	for i, row := range d.rows {
		a := row.addressing
		isComplete := len(a.Gateways) > 0 && len(a.DNS) > 0
		if len(a.Addresses) == 0 || a.DHCP || isComplete || row.task.Spec.Network == nil {
			continue
		}
		network, _ := networks().containing(parsed(row.machine.IP())) // one that is not served has no values
		var flags []string
		router, _, _ := strings.Cut(network.Values["router"], ",")
		if len(a.Gateways) == 0 && router != "" && row.task.Spec.Network.Static {
			flags = append(flags, "--gateway "+router)
		}
		if len(a.DNS) == 0 && network.Values["dns"] != "" {
			flags = append(flags, "--dns "+network.Values["dns"])
		}
		if len(flags) > 0 {
			const text = "a static IP does not get the DHCP settings of network %s; to use them, add %s"
			offer := fmt.Sprintf(text, network.Prefix, strings.Join(flags, " "))
			addWarnings(&v.Machines[i], view.Warnings("Network's gateway or DNS is not used", offer))
		}
	}
}
