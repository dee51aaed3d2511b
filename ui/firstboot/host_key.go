package firstboot

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit"
)

// KeepsHostKey reports whether the user data is known to leave an SSH host key from LPMOS in use. A doubt only costs
// the verification of the new OS, so a mere mention of host keys counts against it.
func KeepsHostKey(userData string) bool {
	words := []string{"ssh_host_", "HostKey"}
	if Handles(userData) {
		words = append(words, `"merge"`, `"replace"`) // Ignition would fetch files that cannot be read here
	} else if !cloudinit.OverridesOf(userData).KeepsHostKeys(words) {
		return false
	}
	text := cloudinit.Searchable(userData)
	return !slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}
