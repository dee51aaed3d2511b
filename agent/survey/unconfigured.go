package survey

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/ethtool"
	"github.com/lpmos/lpmos/agent/inventory"
)

// unconfigured shows a machine without what its running system has set up, since the boot image would not find that.
type unconfigured struct {
	inventory.Probe
	permanentMAC func(card string) string
}

func permanentMAC(card string) string { return ethtool.PermanentAddress(card).String() }

func (u unconfigured) List(dir string) []string {
	dir = strings.Trim(dir, "/")
	return slices.DeleteFunc(u.Probe.List(dir), func(name string) bool {
		entry := dir + "/" + name
		switch dir {
		case "sys/class/net":
			return !u.isCard(entry)
		case "sys/bus/pci/devices":
			return u.isVirtualFunction(entry)
		case "sys/block":
			return !u.isDisk(name)
		case "sys/class/nvme":
			return u.isFabric(entry)
		}
		return false
	})
}

// Bytes reads a file, but returns the factory MAC for a NIC's address file, because bond members all show the same MAC.
func (u unconfigured) Bytes(name string, limit int) []byte {
	entry, isAddress := strings.CutSuffix(name, "/address")
	card, isCard := strings.CutPrefix(entry, "sys/class/net/")
	if isAddress && isCard {
		if mac := cmp.Or(u.permanentMAC(card), text(u.Probe, entry+"/bonding_slave/perm_hwaddr")); mac != "" {
			return []byte(mac + "\n")
		}
	}
	return u.Probe.Bytes(name, limit)
}

func (u unconfigured) isVirtualFunction(device string) bool { return u.Link(device+"/physfn") != "" }

// isCard reports whether an interface is a physical NIC. That excludes bonds, VLANs, bridges and virtual functions. It
// also excludes the representor ports of a NIC's embedded switch, which have names such as "pf0vf3".
func (u unconfigured) isCard(entry string) bool {
	isRepresentor := strings.Contains(text(u, entry+"/phys_port_name"), "pf")
	return u.Exists(entry+"/device") && !u.isVirtualFunction(entry+"/device") && !isRepresentor
}

// isDisk is false of md and dm devices and their like, of what was attached over the network, and of persistent
// memory, for which the boot image has no driver.
func (u unconfigured) isDisk(name string) bool {
	target := u.Link("sys/block/" + name)
	if strings.Contains(target, "/virtual/block/") || strings.Contains(target, "/session") || strings.HasPrefix(name, "pmem") {
		return false
	}
	device := "sys/block/" + name + "/device" // an NVMe controller, or a subsystem with its controllers in it
	inSubsystem := func(controller string) bool { return u.isFabric(device + "/" + controller) }
	return !strings.HasPrefix(name, "nvme") || !u.isFabric(device) && !slices.ContainsFunc(u.Probe.List(device), inSubsystem)
}

func (u unconfigured) isFabric(controller string) bool {
	transport := text(u, controller+"/transport")
	return transport != "" && transport != "pcie"
}
