package ignition

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// networkFile is a file for NetworkManager or networkd, both of which read sections of keys.
type networkFile struct{ name, text string }

func (f *networkFile) section(name string) {
	if f.text != "" {
		f.text += "\n"
	}
	f.text += "[" + name + "]\n"
}

// set leaves out a key whose value is empty or 0.
func (f *networkFile) set(key string, value any) {
	if value != "" && value != 0 {
		f.text += fmt.Sprintf("%s=%v\n", key, value)
	}
}

// networkFiles describes the network for Ignition to write. Cards that no link names keep what both
// systems do by default, which is DHCP.
func (s Setup) networkFiles() []object {
	links := s.Links
	if len(links) == 0 && s.BootMAC != "" {
		links = []wire.Link{{Name: "boot", MAC: strings.ToLower(s.BootMAC), DHCP: true}}
	}
	files := []object{}
	if s.System == wire.ConfigFlatcar {
		for _, f := range networkdFiles(links) {
			files = append(files, file(wire.NetworkdDir+f.name, 0o644, f.text))
		}
		return files
	}
	for _, f := range keyfiles(links) {
		files = append(files, file(wire.NetworkManagerDir+f.name, 0o600, f.text)) // it ignores what others can read
	}
	return files
}

// bondOf returns the name of the bond that a NIC belongs to, or "" if there is none.
func bondOf(card wire.Link, links []wire.Link) string {
	for _, l := range links {
		if l.Bond != nil && slices.Contains(l.Bond.Cards, card.Name) {
			return l.Name
		}
	}
	return ""
}

func isCard(l wire.Link) bool { return l.Bond == nil && l.VLAN == nil }

func hasAddress(l wire.Link) bool { return l.DHCP || l.DHCP6 || l.RA || len(l.Addresses) > 0 }
