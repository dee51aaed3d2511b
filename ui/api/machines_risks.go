package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/site"
)

// Imports and site files share one list of risky changes to a machine, and one notion of its name.

// listedName returns the name that an edit must give m for the name in a list. A list has the machine's own name, so
// it is no rename if an allocation's holder has given the machine another for a time.
func listedName(name string, m *fleet.Machine) string {
	if m != nil && strings.TrimSpace(name) == m.OwnName() {
		return m.Name
	}
	return name
}

// machineRisks lists what a person has to confirm before old, which may be nil, becomes m. withLeases is as in
// replacedAddresses.
func (p rehearsal) machineRisks(old, m *fleet.Machine, expected *expectations, withLeases bool) (all []string) {
	if old != nil {
		all = slices.Concat(site.Weakenings(siteMachine(old), siteMachine(m)), bmcRisks(old, m), p.changesPreset(old, m),
			expected.escapes(old, m, p.server.latestTask(m)))
	}
	old = cmp.Or(old, fleet.NoMachine)
	if old.HasGivenName() && old.OwnName() != m.OwnName() {
		all = append(all, "renames machine "+old.OwnName()+", which has the same MAC address or serial number")
	}
	if replaced := replacedAddresses(old, m, withLeases); len(replaced) > 0 {
		all = append(all, "replaces or removes the IP address "+someOf(replaced))
	}
	if keys := adminsOptions(changedOptions(old, m)); keys != "" {
		all = append(all, "changes DHCP options that can control what the machine boots: "+keys)
	}
	was, is := p.before.Task(old.TaskID), p.trial.state.Task(old.TaskID)
	if was == nil || is == nil {
		return all
	}
	if was.Open() && was.Status != is.Status {
		all = append(all, fmt.Sprintf("task %s changes from %s to %s", was.ID, was.Status, is.Status))
	}
	return all
}

// bmcRisks guards the address of a BMC that has answered, even if it is down now. Any other may be a typing error.
func bmcRisks(old, m *fleet.Machine) []string {
	p := old.Power
	hasAnswered := p.Identity != nil || p.PowerReading != (fleet.PowerReading{})
	if old.BMC == m.BMC || old.BMC == "" || !hasAnswered {
		return nil
	}
	return []string{"discards the trusted certificate and identity of the BMC at " + old.BMC}
}

// replacedAddresses returns the IP addresses that old has and m does not. NetBox is edited by other people and imported
// unattended, so withLeases counts the DHCP addresses of a server in use too.
func replacedAddresses(old, m *fleet.Machine, withLeases bool) (replaced []string) {
	isInUse := old.Installed != nil || old.Protected || old.BootsBy == "disk"
	withDHCP := withLeases && isInUse
	kept := recordedIPs(m, withDHCP)
	for _, ip := range recordedIPs(old, withDHCP) {
		if !slices.Contains(kept, ip) {
			replaced = append(replaced, ip.String())
		}
	}
	return replaced
}

// recordedIPs returns a machine's static addresses, and optionally the DHCP addresses of its other NICs.
func recordedIPs(m *fleet.Machine, withDHCP bool) (ips []netip.Addr) {
	addresses := []string{m.Address, m.Address6}
	addresses = slices.AppendSeq(addresses, maps.Values(m.OtherAddresses))
	addresses = slices.AppendSeq(addresses, maps.Values(m.WaitingAddresses))
	// A DHCP address stays reserved after its NIC gets a static one, but the NIC stops using it.
	hasStatic := func(mac string) bool {
		return (m.Address != "" && mac == m.AddressCard()) || m.OtherAddresses[mac] != "" || m.WaitingAddresses[mac] != ""
	}
	for mac, address := range m.Addresses {
		if withDHCP && !hasStatic(mac) && !slices.ContainsFunc(m.BondOf(mac), hasStatic) {
			addresses = append(addresses, address)
		}
	}
	for _, address := range addresses {
		if ip := hostIP(address); ip.IsValid() {
			ips = append(ips, ip)
		}
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	return slices.Compact(ips)
}
