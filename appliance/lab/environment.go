package lab

import (
	"slices"
	"strings"
)

// rackEnvironment drops the variables that describe the user's real node. They would beat the
// configuration files of the rack's nodes, and so put those on the real data directory. The boot image
// stays, because that is how a rack is given one.
func rackEnvironment(environment []string) []string {
	return slices.DeleteFunc(slices.Clone(environment), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return strings.HasPrefix(name, "LPMOS_") && name != "LPMOS_BOOT_IMAGE"
	})
}
