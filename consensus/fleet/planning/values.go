package planning

import (
	"net/netip"
	"strconv"
	"strings"
)

// AddressValues returns the template variables that come from the addresses in the machine's record. Every kind of
// template has them. A value that the record lacks is empty.
func (m *Machine) AddressValues() map[string]string {
	address, prefix, _ := strings.Cut(m.Address, "/")
	address6, prefix6, _ := strings.Cut(m.Address6, "/")
	if address6 != "" && prefix6 == "" {
		prefix6 = "64"
	}
	var dns [3]string
	copy(dns[:], m.DNS)
	return map[string]string{
		"static_address": address,
		"prefix":         prefix,
		"netmask":        Netmask(prefix),
		"gateway":        m.Gateway,
		"dns":            strings.Join(m.DNS, ","),
		"dns1":           dns[0],
		"dns2":           dns[1],
		"dns3":           dns[2],
		"address6":       address6,
		"prefix6":        prefix6,
		"gateway6":       m.Gateway6,
	}
}

// Netmask turns "24" into "255.255.255.0". It returns "" for anything but an IPv4 prefix length.
func Netmask(prefix string) string {
	bits, err := strconv.Atoi(prefix)
	if err != nil {
		return ""
	}
	mask, err := netip.AddrFrom4([4]byte{255, 255, 255, 255}).Prefix(bits)
	if err != nil {
		return ""
	}
	return mask.Addr().String()
}
