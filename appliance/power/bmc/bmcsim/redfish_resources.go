package bmcsim

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
)

func (b *BMC) get(header http.Header, at, query string) answer {
	if refusal, refused := b.refusesToShow(at); refused {
		return refusal
	}
	if at == monitorPath {
		return b.monitor()
	}
	body := b.resource(at)
	if body == nil {
		return notFound()
	}
	b.addVendor(at, body)
	b.addFirmwareVersions(at, body)
	b.addMedia(at, body)
	b.addBIOSLinks(at, body)
	b.addStorageLinks(at, body)
	body["@odata.id"], body["Id"] = at, path.Base(at)
	if body["Name"] == nil {
		body["Name"] = path.Base(at)
	}
	if b.has("paged") {
		keepPage(body, at, query)
	}
	if b.has("media-by-patch") {
		header.Set("Allow", "GET, PATCH")
	}
	header.Set("ETag", b.etag())
	return answer{http.StatusOK, body}
}

func (b *BMC) refusesToShow(at string) (refusal answer, refused bool) {
	unavailable := refuse(http.StatusServiceUnavailable, "ServiceTemporarilyUnavailable", "That part does not answer.")
	switch {
	case at == systemPath && b.has("system-fails"), at == boardPath && !b.config.Host.IsOn(), at == tasksPath && b.has("tasks-fail"):
		return unavailable, true
	case strings.HasPrefix(at, storagePath) && b.has("storage-fails"):
		return unavailable, true
	case isBIOSPath(at) && b.has("bios-no-licence"):
		return refuse(http.StatusForbidden, "OemLicenseNotPassed", "This request needs another license."), true
	case at == tasksPath && b.has("tasks-forbidden"):
		return refuse(http.StatusForbidden, "InsufficientPrivilege", "This account may not see that."), true
	case at == tasksPath && b.has("no-tasks"), at == systemPath && b.has("system-pulled"):
		return notFound(), true
	}
	return answer{}, false
}

// keepPage leaves a collection the one member that the query asks for.
func keepPage(collection object, at, query string) {
	members, _ := collection["Members"].([]object)
	skip, _ := strconv.Atoi(strings.TrimPrefix(query, "$skip="))
	if skip < 0 || skip >= len(members) {
		return
	}
	collection["Members"] = members[skip : skip+1]
	if skip+1 < len(members) {
		collection["Members@odata.nextLink"] = fmt.Sprint(at, "?$skip=", skip+1)
	}
}

func (b *BMC) etag() string { return fmt.Sprintf(`W/"%d"`, b.version) }

func (b *BMC) resource(at string) object {
	switch at {
	case "/redfish":
		return object{"v1": rootPath + "/"}
	case rootPath:
		return object{
			"@odata.type":    "#ServiceRoot.v1_5_0.ServiceRoot",
			"RedfishVersion": "1.6.0",
			"Vendor":         either(b.has("dell-with-ami"), "AMI", ""),
			"Systems":        b.link(rootPath + "/Systems"),
			"Chassis":        b.link(rootPath + "/Chassis"),
			"Managers":       b.link(rootPath + "/Managers"),
			"Tasks":          b.link(rootPath + "/TaskService"),
			"SessionService": b.link(rootPath + "/SessionService"),
			"AccountService": b.link(accountServicePath),
			"Links":          object{"Sessions": object{"@odata.id": sessionsPath}},
		}
	case rootPath + "/SessionService":
		return object{"Sessions": b.link(sessionsPath)}
	case accountServicePath:
		return object{"Accounts": b.link(accountsPath)}
	case accountsPath:
		return b.collection(accountsPath+"/1", accountPath)
	case accountsPath + "/1":
		return object{"UserName": ""}
	case accountPath:
		return b.accountResource()
	case usbLinkPath:
		return b.usbLink()
	case rootPath + "/Systems":
		return b.collection(b.systemPaths()...)
	case neighbourPath, boardPath, dpuPath:
		return b.otherSystem(at)
	case systemPath:
		return b.system()
	case cardsPath:
		var cards []string
		for i := range b.config.MACs {
			cards = append(cards, fmt.Sprint(cardsPath, "/", i))
		}
		return b.collection(cards...)
	case b.bootPath():
		return object{"Boot": b.boot(b.override)}
	case systemPath + "/ResetActionInfo":
		return object{"Parameters": []object{{"Name": "ResetType", "AllowableValues": b.resetTypes()}}}
	case rootPath + "/Chassis":
		return b.collection(chassisPath)
	case chassisPath:
		if b.has("no-light") {
			return object{"ChassisType": "RackMount"}
		}
		return object{"ChassisType": "RackMount", "LocationIndicatorActive": b.light}
	case rootPath + "/Managers":
		return b.collection(managerPath)
	case managerPath:
		return object{"ManagerType": "BMC", "NetworkProtocol": b.link(protocolsPath)}
	case protocolsPath:
		return object{"IPMI": object{"ProtocolEnabled": b.ipmiPort != 0 && !b.ipmiOff.Load(), "Port": b.ipmiPort}}
	case rootPath + "/TaskService":
		return object{"Tasks": b.link(tasksPath)}
	case tasksPath:
		tasks := []string{tasksPath + "/1", tasksPath + "/2", tasksPath + "/3"}
		if b.bios.hasJob {
			tasks = append(tasks, biosJobPath)
		}
		return b.collection(append(tasks, b.raidJobPaths()...)...)
	case biosJobPath:
		return b.biosJob()
	case tasksPath + "/1":
		return object{"Name": "Export logs", "TaskState": "Running"}
	case resetTaskPath:
		return b.task()
	case tasksPath + "/3":
		return object{"Name": "Firmware Update: network card", "TaskState": either(b.has("staged-job"), "Pending", "Completed")}
	case tasksPath + "/2":
		return object{"Name": "Firmware Update: BIOS", "TaskState": either(b.has("firmware-job"), "Running", "Completed")}
	}
	for i, mac := range b.config.MACs {
		if at == fmt.Sprint(cardsPath, "/", i) {
			return object{"MACAddress": strings.ToUpper(mac)}
		}
	}
	if body := b.biosResource(at); body != nil {
		return body
	}
	if body := b.storageResource(at); body != nil {
		return body
	}
	if strings.HasPrefix(at, updateServicePath) {
		return b.firmwareResource(at)
	}
	return b.mediaResource(at)
}

const cardsPath = systemPath + "/EthernetInterfaces"

func (b *BMC) system() object {
	reset := object{"target": b.url(resetPath)}
	if b.has("button-only") {
		reset["@Redfish.ActionInfo"] = systemPath + "/ResetActionInfo"
	} else {
		reset["ResetType@Redfish.AllowableValues"] = b.resetTypes()
	}
	system := object{
		"@odata.type":  "#ComputerSystem.v1_13_0.ComputerSystem",
		"UUID":         b.config.UUID,
		"SerialNumber": b.config.Serial,
		"Model":        b.config.Model,
		"Status":       object{"Health": cmp.Or(b.config.Health, "OK")},
		"PowerState":   either(b.config.Host.IsOn(), "On", "Off"),
		"Boot":         b.boot(b.override),
		"Actions":      object{"#ComputerSystem.Reset": reset},
		"Links":        object{"Chassis": []object{b.link(chassisPath)}, "ManagedBy": []object{b.link(managerPath)}},
	}
	if len(b.config.MACs) > 0 {
		system["EthernetInterfaces"] = b.link(cardsPath)
	}
	if b.has("powering-off") && b.config.Host.IsOn() {
		system["PowerState"] = "PoweringOff"
	}
	for fault, state := range map[string]any{"power-unknown": "Unknown", "power-reset": "Reset", "power-null": nil} {
		if b.everyOther(fault) || b.has("power-stuck") {
			system["PowerState"] = state
		}
	}
	if b.has("mode-is-a-job") || b.has("media-dell") || b.has("dell-with-ami") {
		system["Manufacturer"], system["SKU"] = "Dell Inc.", b.config.Serial
	}
	if b.has("insists-on-mode") || b.has("media-usb-cd") {
		system["Manufacturer"] = "Supermicro"
	}
	if !b.has("chassis-light") && !b.has("no-light") {
		system["IndicatorLED"] = either(b.light, "Lit", "Off")
	}
	if b.bootPath() != systemPath { // what is pending does not show here
		system["Boot"] = b.boot(override{uefi: b.config.UEFI})
	}
	if b.has("boot-at-settings") {
		system["@Redfish.Settings"] = object{"SettingsObject": b.link(b.bootPath())}
	}
	if b.has("huge-answer") {
		system["Description"] = strings.Repeat("x", 2<<20)
	}
	return system
}

func (b *BMC) boot(o override) object {
	boot := object{"BootSourceOverrideEnabled": "Disabled", "BootSourceOverrideTarget": "None"}
	boot["BootSourceOverrideTarget@Redfish.AllowableValues"] = b.bootTargets()
	if o.target != "" && o.target != dellTarget {
		boot["BootSourceOverrideEnabled"], boot["BootSourceOverrideTarget"] = "Once", o.target
	}
	if o.network {
		boot["BootSourceOverrideEnabled"] = either(o.persistent || b.has("shows-continuous"), "Continuous", "Once")
		boot["BootSourceOverrideTarget"] = either(b.has("uefi-target"), "UefiTarget", either(b.has("boot-next"), "UefiBootNext", "Pxe"))
	}
	if !b.has("no-mode") {
		boot["BootSourceOverrideMode"] = either(o.uefi, "UEFI", "Legacy")
	}
	return boot
}

func (b *BMC) collection(paths ...string) object {
	var members []object
	for _, at := range paths {
		members = append(members, b.link(at))
	}
	return object{"Members": members, "Members@odata.count": len(members)}
}

func (b *BMC) link(at string) object { return object{"@odata.id": b.url(at)} }

func (b *BMC) url(at string) string { return either(b.has("links-away"), b.elsewhere()+at, at) }

func either(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}
