package config

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// ModeIPv6 is the mode of an interface that boots machines only over IPv6.
const ModeIPv6 = "ipv6"

// ipv6Networks validates the ipv6 key, and returns its networks.
func (i Interface) ipv6Networks() (networks []netip.Prefix, err error) {
	for _, text := range allValues(i.IPv6) {
		network, err := parseIPv6Network(text)
		if err != nil {
			return nil, fmt.Errorf("ipv6: %w", err)
		}
		if slices.Contains(networks, network) {
			return nil, fmt.Errorf("ipv6: network %s is listed twice", network)
		}
		networks = append(networks, network)
	}
	switch {
	case len(networks) == 0 && i.Mode == ModeIPv6:
		return nil, errors.New("ipv6 mode requires the interface's network, such as ipv6: [2001:db8:1::/64]")
	case len(networks) > 0 && !slices.Contains([]string{"dhcp", "proxy", ModeIPv6}, i.Mode):
		return nil, fmt.Errorf("ipv6 requires dhcp, proxy or ipv6 mode; %s mode does not netboot machines", i.Mode)
	}
	return networks, nil
}

func parseIPv6Network(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	switch {
	case err != nil || !network.Addr().Is6() || network.Addr().Is4In6():
		return network, fmt.Errorf("invalid IPv6 network %.60q; use CIDR notation, such as 2001:db8:1::/64", text)
	case network.Bits() != 64:
		return network, fmt.Errorf("%s is not a /64 network; each machine's MAC address determines the other 64 bits", network)
	case !network.Masked().Addr().IsGlobalUnicast():
		return network, fmt.Errorf("%s is link-local, multicast or reserved; use a global or unique local (fd00::/8) network", network)
	case network != network.Masked():
		return network, fmt.Errorf("%s is a host address; use the network address %s", network, network.Masked())
	}
	return network, nil
}

// checkNoIPv4Keys refuses the settings that would have no effect in ipv6 mode.
func (i Interface) checkNoIPv4Keys() error {
	keys := []string{"networks"}
	for _, s := range settings {
		keys = append(keys, s.name)
	}
	for _, key := range keys {
		value := field(&i, key)
		if !value.IsValid() || value.IsZero() || slices.Contains([]string{"mode", "ipv6", "only_listed", "uplink_limit"}, key) {
			continue
		}
		return fmt.Errorf("interface %s: %s applies only to IPv4, which ipv6 mode does not serve; "+
			"remove it, or use dhcp or proxy mode to serve both IPv4 and IPv6", i.Name, key)
	}
	return nil
}
