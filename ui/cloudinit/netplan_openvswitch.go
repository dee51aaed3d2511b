package cloudinit

import (
	"math"
	"slices"
	"strings"
)

// patchPorts is the section of the devices that openvswitch.ports defines.
const patchPorts = "openvswitch"

func (t *topology) addPatchPorts() {
	peers := map[string]string{}
	for _, ends := range items(child(child(t.root, "openvswitch"), "ports")) {
		if len(ends.items) != 2 {
			t.refuse(ends.at, "patch ports must be listed in pairs, such as [patch0, patch1]")
			return
		}
		for i, port := range ends.items {
			peer := ends.items[1-i].read
			earlier, known := peers[port.read]
			if known && earlier != peer {
				t.refuse(port.at, "%.60s is already patched to %.60s: use a different name for this port", port.read, earlier)
			}
			if !known {
				peers[port.read] = peer
				t.add(&device{entry: entry{key: port.read, at: port.at}, section: patchPorts})
			}
		}
	}
}

var isBondModeOfSwitch = among("balance-tcp balance-slb")

// isSwitched reports whether a device is made by Open vSwitch for its own sake.
func (d *device) isSwitched() bool {
	return d.section == patchPorts || d.get("openvswitch") != nil || isBondModeOfSwitch(read(d.get("parameters", "mode")))
}

// needsSwitchAbove reports whether a device has settings that only a port of Open vSwitch can have.
func (d *device) needsSwitchAbove() bool {
	settings := d.get("openvswitch")
	return len(entries(settings)) > 0 || (settings != nil && d.section != "vlans")
}

// sectionOfSwitchKey says which devices take a setting.
var sectionOfSwitchKey = map[string]string{
	"lacp": "bonds", "fail-mode": "bridges", "mcast-snooping": "bridges", "rstp": "bridges", "protocols": "bridges", "controller": "bridges",
}

func (t *topology) checkOpenVSwitch(d *device) {
	settings := entries(d.get("openvswitch"))
	for _, e := range settings {
		isEmptyMapping := e.value.kind == isMapping && len(e.value.entries) == 0
		if section := sectionOfSwitchKey[e.key]; section != "" && section != d.section && !isEmptyMapping {
			t.refuse(e.at, "%s is valid only under %s: move it there", e.key, section)
		}
	}
	for _, target := range items(d.get("openvswitch", "controller", "addresses")) {
		isEncrypted := strings.HasPrefix(target.read, "ssl:") || strings.HasPrefix(target.read, "pssl:")
		if isEncrypted && len(entries(child(child(t.root, "openvswitch"), "ssl"))) < 3 {
			t.refuse(target.at, "this controller requires ca-cert, certificate and private-key under ssl in the top-level openvswitch section")
		}
	}
	switch {
	case d.section == patchPorts && d.master == nil:
		t.refuse(d.at, "patch port %.60s is not attached: add it to a bridge or a bond", d.key)
	case d.section == "bonds" && (d.isSwitched() || slices.ContainsFunc(d.members, (*device).isSwitched)):
		t.checkSwitchedBond(d)
	case d.section != "bridges" && d.master == nil && d.needsSwitchAbove():
		t.warn(d.at, "%.60s has Open vSwitch settings but is not in a bridge or a bond, so netplan may reject the whole file: add it to one", d.key)
	}
}

func (t *topology) checkSwitchedBond(d *device) {
	if d.master == nil {
		t.refuse(d.at, "Open vSwitch bond %.60s must belong to a bridge: add it to a bridge's interfaces", d.key)
	}
	if len(d.members) < 2 {
		t.refuse(d.at, "Open vSwitch bond %.60s requires at least two interfaces", d.key)
	}
	if mode := d.get("parameters", "mode"); mode != nil && mode.read != "active-backup" && !isBondModeOfSwitch(mode.read) {
		t.refuse(mode.at, "the Open vSwitch bond mode must be active-backup, balance-tcp or balance-slb")
	}
}

// isController takes tcp:HOST[:PORT], ptcp:[PORT][:HOST], the same with ssl, and sockets.
func isController(target string) bool {
	scheme, rest, found := strings.Cut(target, ":")
	switch scheme {
	case "unix", "punix":
		return found
	case "tcp", "ssl":
		if isControllerHost(rest) {
			return true
		}
		colon := strings.LastIndex(rest, ":")
		return colon >= 0 && isControllerHost(rest[:colon]) && isControllerPort(rest[colon+1:])
	case "ptcp", "pssl":
		port, host, hasHost := strings.Cut(rest, ":")
		if !hasHost {
			return found && (port == "" || isControllerPort(port) || isControllerHost(port))
		}
		return isControllerHost(rest) || ((port == "" || isControllerPort(port)) && isControllerHost(host))
	}
	return false
}

func isControllerHost(host string) bool {
	inner, bracketed := strings.CutPrefix(host, "[")
	if !bracketed {
		return isIPv4(host)
	}
	inner, closed := strings.CutSuffix(inner, "]")
	address, _, _ := strings.Cut(inner, "%")
	return closed && isIPv6(address)
}

func isControllerPort(port string) bool {
	n := number(leadingDigits.FindStringSubmatch(port)[1])
	return n > 0 && n <= math.MaxUint16
}
