// Package answers writes SSH keys and network settings in the syntax of each installer, for the template variables
// {{keys:FORMAT}} and {{network:FORMAT}}. No rule calls it, so its output can change without a new log level.
package answers

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Check returns an error if a variable, such as "network:kickstart" or "keys:toml", has an unknown format.
func Check(variable string) error {
	known := Variables()
	if slices.Contains(known, variable) {
		return nil
	}
	return fmt.Errorf("unknown format in {{%.40s}}; use one of %s", variable, strings.Join(known, ", "))
}

// Variables lists the variables of all formats.
func Variables() []string {
	var names []string
	for _, format := range slices.Sorted(maps.Keys(keyFormats)) {
		names = append(names, strings.TrimSuffix("keys:"+format, ":"))
	}
	for _, format := range slices.Sorted(maps.Keys(networkFormats)) {
		names = append(names, "network:"+format)
	}
	return names
}

// NeedsStatic reports whether the format's installer would write its DHCP lease as a static address.
func NeedsStatic(format string) bool { return format == "proxmox" }

// The parts of a network that an installer may be unable to carry.
const (
	PartHostname = "hostname"
	PartAddress  = "address"
	PartGateway  = "gateway"
	PartDNS      = "dns"
	PartSearch   = "search"
	PartMTU      = "mtu"
	PartRoutes   = "routes"
)

// Unsupported is the error for a setting that an installer cannot carry.
type Unsupported struct{ Part, Reason string }

func (u *Unsupported) Error() string { return u.Reason }
