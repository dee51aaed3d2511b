package bmcsim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	storagePath = systemPath + "/Storage"
	onboardPath = storagePath + "/Onboard"
)

// storageModel is how a vendor presents a RAID controller.
type storageModel struct {
	id, name             string
	bmcModel, bmcVersion string
	drivePath, bayLabel  string // formats that take the bay
	volumeID             func(n int) string
}

var storageModels = map[string]storageModel{
	Dell: {
		id: "RAID.SL.3-1", name: "PERC H755 Front", bmcModel: "15G Monolithic", bmcVersion: "7.00.00.00",
		drivePath: storagePath + "/RAID.SL.3-1/Drives/Disk.Bay.%d:Enclosure.Internal.0-1:RAID.SL.3-1",
		volumeID:  func(n int) string { return fmt.Sprintf("Disk.Virtual.%d:RAID.SL.3-1", 239-n) },
	},
	HPE: {
		id: "DE00B000", name: "HPE MR416i-o Gen11", bmcModel: "iLO 6", bmcVersion: "iLO 6 v1.66",
		drivePath: rootPath + "/Chassis/DE00B000/Drives/%d", bayLabel: "Slot=3:Port=1:Box=1:Bay=%d",
		volumeID: func(n int) string { return fmt.Sprint(239 - n) },
	},
	Lenovo: {
		id: "RAID_Slot3", name: "ThinkSystem RAID 940-8i", bmcModel: "Lenovo XClarity Controller 2",
		bmcVersion: "ESX330M 5.10 2024-11-20",
		drivePath:  storagePath + "/RAID_Slot3/Drives/Disk.%d", bayLabel: "Drive %d",
		volumeID: func(n int) string { return fmt.Sprint(n) },
	},
}

var raidTypes = []string{"RAID0", "RAID1", "RAID5", "RAID6", "RAID10"}

// volumeTypes has the older names of the levels. RAID 6 has none of its own.
var volumeTypes = map[string]string{"0": "NonRedundant", "1": "Mirrored", "5": "StripedWithParity", "10": "SpannedMirrors"}

// The callers of the methods in this file hold b.mu.

func (b *BMC) storageModel() storageModel {
	m := storageModels[b.config.Vendor]
	m.bmcModel = cmp.Or(b.config.RAID.BMCModel, m.bmcModel)
	m.bmcVersion = cmp.Or(b.config.RAID.BMCVersion, m.bmcVersion)
	return m
}

func (b *BMC) controllerPath() string   { return storagePath + "/" + b.storageModel().id }
func (b *BMC) volumesPath() string      { return b.controllerPath() + "/Volumes" }
func (b *BMC) drivePath(bay int) string { return fmt.Sprintf(b.storageModel().drivePath, bay) }

func (b *BMC) addStorageLinks(at string, body object) {
	if b.config.RAID == nil {
		return
	}
	switch at {
	case systemPath:
		body["Storage"] = b.link(storagePath)
		body["Status"] = object{"Health": cmp.Or(b.config.Health, b.storageHealth())}
		if b.config.Vendor == HPE {
			discovery := object{"DeviceDiscovery": either(b.controllerIsUp(), "vMainDeviceDiscoveryComplete", "Busy")}
			body["Oem"] = object{"Hpe": object{"DeviceDiscoveryComplete": discovery}}
		}
	case managerPath:
		body["Model"] = b.storageModel().bmcModel
		body["FirmwareVersion"] = b.storageModel().bmcVersion
		if b.config.Vendor == Dell && b.storageModel().bmcModel >= "14G" {
			body["Links"] = object{"Oem": object{"Dell": object{"DellJobService": b.link(jobServicePath)}}}
		}
	}
}

func (b *BMC) storageHealth() string {
	switch b.storage.controller {
	case ControllerFailed:
		return "Warning"
	case ControllerMissing:
		return "OK"
	}
	for bay := range b.storage.drives {
		d := b.drive(bay)
		if d.Failed || d.Failing {
			return "Warning"
		}
	}
	return "OK"
}

func (b *BMC) storageResource(at string) object {
	if b.config.RAID == nil {
		return nil
	}
	switch {
	case at == storagePath:
		return b.storageCollection()
	case at == onboardPath && b.config.RAID.Onboard:
		controller := object{"Name": "Onboard SATA", "SupportedRAIDTypes": []string{"RAID0", "RAID1"}}
		return object{"StorageControllers": []object{controller}}
	case b.storage.controller == ControllerMissing:
		return b.raidJobResource(at)
	}
	switch at {
	case b.controllerPath():
		return b.subsystem()
	case b.controllerPath() + "/Controllers":
		return b.collection(at + "/0")
	case b.controllerPath() + "/Controllers/0":
		return b.raidController()
	case b.volumesPath():
		return b.volumeCollection()
	case b.volumesPath() + "/Capabilities":
		return object{"RAIDType@Redfish.AllowableValues": raidTypes, "DisplayName@Redfish.OptionalOnCreate": true}
	}
	for bay := range b.storage.drives {
		if at == b.drivePath(bay) {
			return b.driveResource(bay)
		}
	}
	for _, v := range b.storage.volumes {
		if at == b.volumesPath()+"/"+v.ID {
			return b.volumeResource(v)
		}
	}
	return b.raidJobResource(at)
}

func (b *BMC) storageCollection() object {
	var paths []string
	if b.storage.controller != ControllerMissing {
		paths = append(paths, b.controllerPath())
	}
	if b.config.RAID.Onboard {
		paths = append(paths, onboardPath)
	}
	return b.collection(paths...)
}

func (b *BMC) controllerHealth() string {
	return either(b.storage.controller == ControllerFailed, "Critical", "OK")
}

func (b *BMC) subsystem() object {
	drives := []object{}
	for bay, d := range b.storage.drives {
		if d.Bytes > 0 || b.config.Vendor == HPE { // only an iLO lists empty bays
			drives = append(drives, b.link(b.drivePath(bay)))
		}
	}
	status := object{"State": "Enabled", "HealthRollup": b.storageHealth()}
	body := object{"Name": b.storageModel().name, "Status": status, "Drives": drives, "Volumes": b.link(b.volumesPath())}
	if b.config.Vendor != Lenovo {
		body["Controllers"] = b.link(b.controllerPath() + "/Controllers")
	}
	if b.config.Vendor != HPE {
		status["Health"] = b.controllerHealth()
		body["StorageControllers"] = []object{b.raidController()}
	}
	return body
}

func (b *BMC) raidController() object {
	name := b.storageModel().name
	return object{
		"Name": name, "Model": name, "FirmwareVersion": "52.28.3-5681", "SupportedRAIDTypes": raidTypes,
		"Status":   object{"State": "Enabled", "Health": b.controllerHealth()},
		"Location": object{"PartLocation": object{"LocationType": "Slot", "LocationOrdinalValue": 3}},
	}
}

func (b *BMC) volumeCollection() object {
	var paths []string
	for _, v := range b.storage.volumes {
		paths = append(paths, b.volumesPath()+"/"+v.ID)
	}
	body := b.collection(paths...)
	if paths == nil {
		body["Members"] = []object{}
	}
	switch b.config.Vendor {
	case Dell:
		body["@Redfish.OperationApplyTimeSupport"] = object{"SupportedValues": b.applyTimes()}
	case HPE:
		capability := object{"UseCase": "VolumeCreation", "CapabilitiesObject": b.link(b.volumesPath() + "/Capabilities")}
		body["@Redfish.CollectionCapabilities"] = object{"Capabilities": []object{capability}}
	}
	return body
}

func (b *BMC) driveResource(bay int) object {
	d := b.drive(bay)
	place := object{"LocationType": either(b.config.Vendor == Dell, "Slot", "Bay"), "LocationOrdinalValue": bay}
	if b.config.Vendor != Dell {
		place["ServiceLabel"] = fmt.Sprintf(b.storageModel().bayLabel, bay)
	}
	status := object{"State": "Enabled", "Health": either(d.Failing, "Warning", "OK")}
	body := object{"Status": status, "PhysicalLocation": object{"PartLocation": place}}
	if d.Bytes == 0 {
		status["State"] = "Absent"
		return body
	}

	volumes := []object{}
	member := b.volumeInBay(bay)
	if member >= 0 {
		volumes = append(volumes, b.link(b.volumesPath()+"/"+b.storage.volumes[member].ID))
	}
	maps.Copy(body, object{
		"SerialNumber": d.Serial, "CapacityBytes": d.Bytes, "Model": either(d.HDD, "SIMHDD", "SIMSSD"),
		"MediaType": either(d.HDD, "HDD", "SSD"), "Protocol": either(d.HDD, "SAS", "SATA"),
		"FailurePredicted": d.Failing, "HotspareType": "None", "Links": object{"Volumes": volumes},
	})
	switch {
	case d.Failed:
		maps.Copy(status, object{"State": "UnavailableOffline", "Health": "Critical"})
		if b.config.Vendor == HPE {
			maps.Copy(body, object{"SerialNumber": nil, "CapacityBytes": nil})
		}
	case member < 0 && b.config.Vendor == HPE:
		status["State"] = "StandbyOffline"
	}
	if b.config.Vendor == Dell {
		raidStatus := either(d.Failed, "Failed", either(member >= 0, "Online", "Ready"))
		body["Oem"] = object{"Dell": object{"DellPhysicalDisk": object{"RaidStatus": raidStatus}}}
	}
	return body
}

func (b *BMC) volumeResource(v Volume) object {
	var drives []object
	for _, bay := range v.Bays {
		if b.drive(bay).Bytes > 0 {
			drives = append(drives, b.link(b.drivePath(bay)))
		}
	}
	lost := len(slices.DeleteFunc(slices.Clone(v.Bays), func(bay int) bool { return b.drive(bay).works() }))
	health := either(lost == 0, "OK", "Warning")
	if lost > len(v.Bays)-dataDrives(v.Level, len(v.Bays)) {
		health = "Critical"
	}
	body := object{
		"Name": v.Name, "RAIDType": "RAID" + v.Level, "CapacityBytes": v.Bytes, "Identifiers": []object{},
		"Status": object{"State": "Enabled", "Health": health}, "Links": object{"Drives": drives},
	}
	switch b.config.Vendor {
	case Dell:
		body["VolumeType"] = cmp.Or(volumeTypes[v.Level], "StripedWithParity")
	case HPE:
		body["DisplayName"] = v.Name
		body["Identifiers"] = []object{{"DurableName": strings.ToUpper(v.WWN), "DurableNameFormat": "NAA"}}
	}
	return body
}
