package planner

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// The last SSH session stays in the machine's record after it has ended. So a plan only warns that it would cut
// that session's way in, and the API refuses it if the install itself comes over SSH.

// planSSH gives the new OS the ports of the host's sshd.
func planSSH(p *wire.Plan, m *planning.Machine, img *planning.Image) {
	host := m.Inventory.HostNetwork()
	if host == nil || img.System().Talos() || !takesFirstBootData(img) {
		return
	}
	if slices.ContainsFunc(host.SSHPorts, func(port int) bool { return port != wire.DefaultSSHPort }) {
		p.FirstBoot.SSHPorts = host.SSHPorts
	}
}

func takesFirstBootData(img *planning.Image) bool {
	system := img.System()
	hasNoSeed := img.Facts != nil && img.Facts.NoSeed != ""
	return system.Ignition() || (!hasNoSeed && !system.Silent() && system != wire.ConfigTalosMetal)
}

// lostAccess says why the way by which the machine is reached now would not lead to the new OS, or returns nil.
func lostAccess(present *carriedNetwork, result wire.HostNetwork) *wire.Finding {
	session := present.Session
	if session == nil {
		toNode := slices.IndexFunc(present.Links[0].Addresses, isIPv4)
		if toNode < 0 {
			return nil
		}
		address := addrOf(present.Links[0].Addresses[toNode])
		if linkWith(result.Links, address) < 0 {
			return found("uplink_address_lost", "address", address)
		}
		return nil
	}
	address := addrOf(session.Address)
	was := linkWith(present.Links, address)
	now := linkWith(result.Links, address)
	switch {
	case now < 0 && was < 0:
		return found("session_address_not_carried", "address", address)
	case now < 0:
		return found("session_address_lost", "address", address)
	case was >= 0 && !mayBeSameLink(present.Links[was], result.Links[now]):
		return found("session_link_changed", "address", address, "was", deviceText(present.Links[was]), "now", deviceText(result.Links[now]))
	}
	if !keepsRouteBack(present, result) {
		return found("route_back_lost", "client", session.Client, "address", address, "link", session.ReplyLink)
	}
	return nil
}

// keepsRouteBack reports whether replies to the SSH client would leave through the link that they use now.
func keepsRouteBack(present *carriedNetwork, result wire.HostNetwork) bool {
	session := present.Session
	now := linkTo(result.Links, addrOf(session.Client))
	if now < 0 || session.ReplyLink == "" {
		return now >= 0
	}
	was := slices.IndexFunc(present.Links, func(l wire.HostLink) bool { return l.Name == session.ReplyLink })
	return was >= 0 && mayBeSameLink(present.Links[was], result.Links[now])
}

// SessionAddress returns the address of the last SSH login if the plan's OS has it, and otherwise "". A leased one
// counts if the OS has reported from another of the host's addresses, since the report shows no newer lease then.
func SessionAddress(m *planning.Machine, p *wire.Plan, reportedFrom string) string {
	present := presentNetwork(m)
	if present == nil || present.Session == nil {
		return ""
	}
	address := addrOf(present.Session.Address)
	links := networkOfConfig(p.FirstBoot.NetworkConfig, present).Links
	place := linkWith(links, address)
	if place < 0 {
		return ""
	}
	isStatic := slices.ContainsFunc(links[place].Addresses, func(text string) bool { return addrOf(text) == address })
	if isStatic || linkWith(links, addrOf(reportedFrom)) >= 0 {
		return present.Session.Address
	}
	return ""
}

// lostPort says why the new OS would not listen on the session's port, or returns nil.
func lostPort(p *wire.Plan, session *wire.SSHSession, img *planning.Image) *wire.Finding {
	if session == nil || img.System().Talos() || slices.Contains(p.FirstBoot.SSHPorts, session.Port) {
		return nil
	}
	if session.Port != wire.DefaultSSHPort {
		return found("session_port_lost", "port", session.Port, "image", img.Name)
	}
	ports := sshdPortsIn(p.FirstBoot.UserData)
	if len(ports) == 0 || slices.Contains(ports, session.Port) {
		return nil
	}
	return found("user_data_moves_sshd", "port", session.Port, "new_port", ports[0])
}

// sshdPortsIn finds the Port lines that user data writes into sshd_config, from a file, a command or a data URL.
func sshdPortsIn(userData string) (ports []int) {
	userData, _ = withDecodedParts(userData)
	if !strings.Contains(userData, "sshd_config") {
		return nil
	}
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'/,|", r) }
	for line := range strings.Lines(strings.NewReplacer(`\n`, " ", "%0A", " ", "%20", " ").Replace(userData)) {
		words := strings.FieldsFunc(line, isSeparator)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		var own []int
		for i, word := range words[1:] {
			if port, _ := strconv.Atoi(word); words[i] == "Port" && wire.IsPort(port) {
				own = append(own, port)
			}
		}
		if len(own) > 1 && strings.Contains(line, "sed") { // of s/Port 22/Port 2222/, only the replacement counts
			own = own[len(own)-1:]
		}
		ports = append(ports, own...)
	}
	return ports
}
