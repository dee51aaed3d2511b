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

// formatSets are the network formats that carry all settings only together.
var formatSets = [][]string{{"debian-args", "debian-script"}, {"proxmox", "proxmox-script"}}

// CheckTogether returns an error if a profile with exactly these network formats would drop some settings.
func CheckTogether(formats []string) error {
	for _, set := range formatSets {
		if slices.Contains(formats, set[0]) != slices.Contains(formats, set[1]) {
			return fmt.Errorf("{{network:%s}} and {{network:%s}} each carry a part of the settings; use both", set[0], set[1])
		}
	}
	if slices.Contains(formats, "proxmox-fqdn") && !slices.Contains(formats, "proxmox") {
		return fmt.Errorf("{{network:proxmox-fqdn}} carries only the hostname; use {{network:proxmox}} too")
	}
	return nil
}

// NeedsStatic reports whether the format's installer would write its DHCP lease as a static address.
func NeedsStatic(format string) bool { return strings.HasPrefix(format, "proxmox") }

// The parts of a network that an installer may be unable to carry.
const (
	PartAddress = "address"
	PartGateway = "gateway"
	PartDNS     = "dns"
	PartSearch  = "search"
	PartMTU     = "mtu"
	PartRoutes  = "routes"
)

// Unsupported is the error for a setting that an installer cannot carry.
type Unsupported struct{ Part, Reason string }

func (u *Unsupported) Error() string { return u.Reason }
