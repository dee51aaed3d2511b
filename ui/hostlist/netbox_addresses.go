package hostlist

import (
	"cmp"
	"slices"
)

// NetBoxAddress is an IP address as NetBox's API returns it. Inside a device, it has neither Status nor Role, and
// NATInside only since NetBox 4.7.
type NetBoxAddress struct {
	Address      string
	Status, Role struct{ Value string }
	NATInside    struct{ Address string }   `json:"nat_inside"`
	NATOutside   []struct{ Address string } `json:"nat_outside"`
}

// sharedRoles are those that NetBox lets several devices have: IPADDRESS_ROLES_NONUNIQUE.
var sharedRoles = []string{"anycast", "vip", "vrrp", "hsrp", "glbp", "carp"}

func ipOf(address string) string { return Host{Address: address}.IP() }

// netBoxAddresses decides which addresses are a device's own, and names the others in its row.
type netBoxAddresses struct {
	device   *Row
	assigned map[string]NetBoxAddress // to its interfaces, by IP address
	inside   map[string]string        // by the outside IP address of a NAT
}

func newNetBoxAddresses(interfaces []NetBoxInterface, device *Row) netBoxAddresses {
	all := netBoxAddresses{device: device, assigned: map[string]NetBoxAddress{}, inside: map[string]string{}}
	for _, nic := range interfaces {
		for _, a := range nic.Addresses {
			all.assigned[ipOf(a.Address)] = a
			for _, outside := range a.NATOutside {
				all.inside[ipOf(outside.Address)] = a.Address
			}
		}
	}
	return all
}

// ofDevice returns what stands for a primary or out-of-band address, or "".
func (all netBoxAddresses) ofDevice(a NetBoxAddress) string {
	if assigned, isAssigned := all.assigned[ipOf(a.Address)]; isAssigned {
		a = assigned
		if _, hasInside := all.assigned[ipOf(a.NATInside.Address)]; !hasInside {
			return all.own(a)
		}
	}
	// NetBox accepts an address that no interface has only if one has its inside address.
	inside := cmp.Or(a.NATInside.Address, all.inside[ipOf(a.Address)])
	if inside == "" {
		return a.Address
	}
	all.skip(a, "it is the outside of a NAT, for "+inside)
	if assigned, isAssigned := all.assigned[ipOf(inside)]; isAssigned {
		return all.own(assigned)
	}
	return inside
}

func (all netBoxAddresses) ofInterface(nic NetBoxInterface) (addresses []string) {
	for _, a := range nic.Addresses {
		if own := all.own(a); own != "" {
			addresses = append(addresses, own)
		}
	}
	return addresses
}

// own returns an interface's address, or "" if the OS must not get it. The inside address of a NAT counts only on the
// interface that has it, which may be another device's.
func (all netBoxAddresses) own(a NetBoxAddress) string {
	switch {
	case a.Status.Value == "deprecated":
		all.skip(a, "it is deprecated")
	case slices.Contains(sharedRoles, a.Role.Value):
		all.skip(a, "its role "+a.Role.Value+" makes it a shared address")
	case a.NATInside.Address != "":
		all.skip(a, "it is the outside of a NAT, for "+a.NATInside.Address)
	default:
		return a.Address
	}
	return ""
}

func (all netBoxAddresses) skip(a NetBoxAddress, reason string) {
	all.device.warn("address %.60s was skipped because %.120s", a.Address, reason)
	if len(all.device.Unusable) < maxParts {
		all.device.Unusable = unique(all.device.Unusable, []string{ipOf(a.Address)})
	}
}
