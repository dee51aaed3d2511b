package netboot

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// NIC is a network interface as the kernel had it at one moment.
type NIC struct {
	Index       int // 0 if the interface does not exist
	MAC         net.HardwareAddr
	Addresses   []netip.Prefix // IPv4
	Up, Carrier bool
}

// ReadNIC asks the kernel about an interface. A missing interface is not an error, but the zero NIC.
func ReadNIC(name string) (NIC, error) {
	all, err := net.Interfaces()
	if err != nil {
		return NIC{}, fmt.Errorf("interface %s: %w", name, err)
	}
	i := slices.IndexFunc(all, func(ifi net.Interface) bool { return ifi.Name == name })
	if i < 0 {
		return NIC{}, nil
	}
	ifi := all[i]
	addrs, err := ifi.Addrs()
	if err != nil {
		return NIC{}, fmt.Errorf("interface %s: list addresses: %w", name, err)
	}
	nic := NIC{Index: ifi.Index, MAC: ifi.HardwareAddr, Up: ifi.Flags&net.FlagUp != 0, Carrier: ifi.Flags&net.FlagRunning != 0}
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() {
			nic.Addresses = append(nic.Addresses, p)
		}
	}
	return nic, nil
}

// SameAs reports whether both are the same device with the same addresses. It ignores the link state, since
// sockets survive a link that goes down.
func (n NIC) SameAs(other NIC) bool {
	return n.Index == other.Index && bytes.Equal(n.MAC, other.MAC) && slices.Equal(n.Addresses, other.Addresses)
}

// PrimaryFirst moves the first address that fits the interface's settings to the front. The kernel's order does
// not identify the primary address, because an address that is removed and added again comes last.
func PrimaryFirst(in Interface, own []netip.Prefix) ([]netip.Prefix, error) {
	if len(own) == 0 {
		return nil, fmt.Errorf("interface %s has no IPv4 address; assign one, for example: ip address add 10.77.0.1/24 dev %s", in.Name, in.Name)
	}
	for i, address := range own {
		if CheckNetworks(in, address.Masked()) == nil {
			return slices.Concat(own[i:i+1], own[:i], own[i+1:]), nil
		}
	}
	return nil, fmt.Errorf("interface %s: %w", in.Name, CheckNetworks(in, own[0].Masked()))
}
