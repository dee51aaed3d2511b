package bmcsim

import (
	"cmp"
	"maps"
	"slices"
)

const (
	updateServicePath = rootPath + "/UpdateService"
	firmwarePath      = updateServicePath + "/FirmwareInventory"
)

func (b *BMC) biosVersion() string {
	return either(b.has("old-firmware"), "0.9", cmp.Or(b.config.BIOSVersion, "1.0"))
}

func (b *BMC) bmcVersion() string { return either(b.has("old-firmware"), "1.10", "2.30") }

func (b *BMC) addFirmwareVersions(at string, body object) {
	switch at {
	case rootPath:
		body["UpdateService"] = b.link(updateServicePath)
	case systemPath:
		body["BiosVersion"] = b.biosVersion()
	case managerPath:
		body["FirmwareVersion"] = b.bmcVersion()
	}
}

func (b *BMC) firmwareResource(at string) object {
	running, spare := firmwarePath+"/", firmwarePath+"/Backup_"
	if b.config.Vendor == Dell {
		running, spare = firmwarePath+"/Installed-", firmwarePath+"/Previous-"
	}
	images := map[string]object{
		running + "BIOS": {"Name": "BIOS", "Version": b.biosVersion()},
		spare + "BIOS":   {"Name": "BIOS", "Version": "0.1"},
		running + "BMC":  {"Name": "BMC", "Version": b.bmcVersion()},
		running + "PSU1": {"Name": "Power Supply", "Version": "1.02"},
		running + "PSU2": {"Name": "Power Supply", "Version": either(b.has("old-firmware"), "1.00", "1.02")},
	}
	if len(b.config.MACs) > 0 {
		images[running+"NIC"] = object{"Name": "Ethernet Adapter - " + b.config.MACs[0], "Version": "21.80.9"}
	}
	switch at {
	case updateServicePath:
		return object{"FirmwareInventory": b.link(firmwarePath)}
	case firmwarePath:
		return b.collection(slices.Sorted(maps.Keys(images))...)
	}
	return images[at]
}
