package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxAddressChanges bounds the other_addresses of one request.
const maxAddressChanges = 256

// addFurtherNICs copies a record's bonds and further addresses to the edit, with the MACs in standard notation.
func (s *Server) addFurtherNICs(e *fleet.MachineEdit, r types.MachineRecord) (err error) {
	if r.BondMACs != nil {
		bonds := fleet.SplitBonds(*r.BondMACs)
		for _, ports := range bonds {
			for i, text := range ports {
				ports[i], err = wire.ParseMAC(text)
				if err != nil {
					return fieldProblem("bond_macs", err.Error())
				}
			}
		}
		e.BondMACs = new(fleet.JoinBonds(bonds))
	}
	if len(r.OtherAddresses) == 0 {
		return nil
	}
	if len(r.OtherAddresses) > maxAddressChanges {
		return fieldProblem("other_addresses",
			fmt.Sprintf("too many IP addresses (%d); the limit is %d per request", len(r.OtherAddresses), maxAddressChanges))
	}
	e.OtherAddresses = map[string]string{}
	for _, text := range slices.Sorted(maps.Keys(r.OtherAddresses)) {
		mac, err := wire.ParseMAC(text)
		if err != nil {
			return fieldProblem("other_addresses", err.Error())
		}
		// A site or a form removes the stored spelling of a MAC, and adds its own.
		ip, earlier := strings.TrimSpace(r.OtherAddresses[text]), e.OtherAddresses[mac]
		if earlier == "" {
			e.OtherAddresses[mac] = ip
		} else if ip != "" && ip != earlier {
			return fieldProblem("other_addresses", "NIC "+mac+" has two IP addresses; remove one")
		}
	}
	return nil
}

// ownFurtherAddresses leaves out the addresses that come from a node's configuration file.
func ownFurtherAddresses(m *fleet.Machine) map[string]string {
	addresses := m.FurtherAddresses()
	maps.DeleteFunc(addresses, func(mac, ip string) bool { return m.Reserved[mac].Address == ip })
	return addresses
}

// presentOptions leaves out the DHCP options of NICs that the machine no longer has, which an import would refuse.
func presentOptions(m *fleet.Machine) map[string]string {
	options := maps.Clone(m.DHCP)
	maps.DeleteFunc(options, func(key, _ string) bool {
		_, mac, isForNIC := strings.Cut(key, "@")
		return isForNIC && !slices.Contains(m.IDs.MACs, mac)
	})
	return options
}
