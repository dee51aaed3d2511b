package api

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var sshKeyInText = lazyregexp.New(`(ssh|ecdsa)-\S+ AAAA`)

// unusedSettings warns of settings that an image would get, but that an installer's answer files leave out.
func unusedSettings(st *fleet.State, m *fleet.Machine, p *fleet.Profile) (warnings []string) {
	if len(p.Answers) == 0 {
		return nil // the installer is interactive, or gets its answers elsewhere
	}
	text := p.Args + "\n" + p.Script
	for _, answer := range p.Answers {
		text += "\n" + answer.Text
	}
	preset := st.DefaultPreset()
	if preset != nil && len(preset.SSHKeys) > 0 && !sshKeyInText.MatchString(text) {
		warnings = append(warnings, fmt.Sprintf("profile %s has no SSH keys, and does not use those of the default preset %s; "+
			"add the profile again with --ssh-keys, or put the keys in its answer file", p.Name, preset.Name))
	}
	isServed := m.AssignedAddresses()[m.AddressCard()] != ""
	if m.Address != "" && !isServed && !strings.Contains(text, "static_address") && !strings.Contains(text, m.IP()) {
		warnings = append(warnings, fmt.Sprintf("profile %s does not configure IP address %s from the record of %s; "+
			"reserve the address on your DHCP server, or use {{static_address}} in the answer file", p.Name, m.IP(), m.Name))
	}
	return warnings
}
