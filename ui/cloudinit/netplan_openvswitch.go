package cloudinit

import (
	"math"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// patchPorts is the section of the devices that openvswitch.ports defines.
const patchPorts = "openvswitch"

func (t *topology) addPatchPorts() {
	peers := map[string]string{}
	for _, ends := range pyyaml.Items(pyyaml.Child(pyyaml.Child(t.root, "openvswitch"), "ports")) {
		if len(ends.Items) != 2 {
			t.refuse(ends.At, "patch ports must be listed in pairs, such as [patch0, patch1]")
			return
		}
		for i, port := range ends.Items {
			peer := ends.Items[1-i].Read
			earlier, known := peers[port.Read]
			if known && earlier != peer {
				t.refuse(port.At, "%.60s is already patched to %.60s: use a different name for this port", port.Read, earlier)
			}
			if !known {
				peers[port.Read] = peer
				t.add(&device{Entry: pyyaml.Entry{Key: port.Read, At: port.At}, section: patchPorts})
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
	return len(pyyaml.Entries(settings)) > 0 || (settings != nil && d.section != "vlans")
}

// sectionOfSwitchKey says which devices take a setting.
var sectionOfSwitchKey = map[string]string{
	"lacp": "bonds", "fail-mode": "bridges", "mcast-snooping": "bridges", "rstp": "bridges", "protocols": "bridges", "controller": "bridges",
}

func (t *topology) checkOpenVSwitch(d *device) {
	settings := pyyaml.Entries(d.get("openvswitch"))
	for _, e := range settings {
		isEmptyMapping := e.Value.Kind == pyyaml.IsMapping && len(e.Value.Entries) == 0
		if section := sectionOfSwitchKey[e.Key]; section != "" && section != d.section && !isEmptyMapping {
			t.refuse(e.At, "%s is valid only under %s: move it there", e.Key, section)
		}
	}
	for _, target := range pyyaml.Items(d.get("openvswitch", "controller", "addresses")) {
		isEncrypted := strings.HasPrefix(target.Read, "ssl:") || strings.HasPrefix(target.Read, "pssl:")
		if isEncrypted && len(pyyaml.Entries(pyyaml.Child(pyyaml.Child(t.root, "openvswitch"), "ssl"))) < 3 {
			t.refuse(target.At, "this controller requires ca-cert, certificate and private-key under ssl in the top-level openvswitch section")
		}
	}
	switch {
	case d.section == patchPorts && d.master == nil:
		t.refuse(d.At, "patch port %.60s is not attached: add it to a bridge or a bond", d.Key)
	case d.section == "bonds" && (d.isSwitched() || slices.ContainsFunc(d.members, (*device).isSwitched)):
		t.checkSwitchedBond(d)
	case d.section != "bridges" && d.master == nil && d.needsSwitchAbove():
		t.warn(d.At, "%.60s has Open vSwitch settings but is not in a bridge or a bond, so netplan may reject the whole file: add it to one", d.Key)
	}
}

func (t *topology) checkSwitchedBond(d *device) {
	if d.master == nil {
		t.refuse(d.At, "Open vSwitch bond %.60s must belong to a bridge: add it to a bridge's interfaces", d.Key)
	}
	if len(d.members) < 2 {
		t.refuse(d.At, "Open vSwitch bond %.60s requires at least two interfaces", d.Key)
	}
	if mode := d.get("parameters", "mode"); mode != nil && mode.Read != "active-backup" && !isBondModeOfSwitch(mode.Read) {
		t.refuse(mode.At, "the Open vSwitch bond mode must be active-backup, balance-tcp or balance-slb")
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
