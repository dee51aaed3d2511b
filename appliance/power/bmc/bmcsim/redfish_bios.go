package bmcsim

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	biosPath        = systemPath + "/Bios"
	bootOptionsPath = systemPath + "/BootOptions"
	registriesPath  = rootPath + "/Registries"
	registryPath    = biosPath + "/Registry"
)

// biosState is the firmware's settings. Only a BMC with a vendor has any.
type biosState struct {
	biosModel
	current, pending object
	writes           int
	hasJob           bool // an iDRAC applies settings only in a job

	taken               object // the values that the POST in progress will apply; nil outside a POST
	jobStarts, postEnds time.Time
}

func newBIOS(config Config) biosState {
	s := biosState{biosModel: biosModels[config.Vendor], current: object{}, pending: object{}}
	for i, setting := range s.settings {
		s.current[setting.name] = setting.value
		if i == 0 && config.PXEOff {
			s.current[setting.name] = "Disabled"
		}
		if i == 0 && config.PXEPending {
			s.pending[setting.name] = setting.value
		}
	}
	return s
}

// BIOSWrites counts the requests to change BIOS settings, including the refused ones.
func (b *BMC) BIOSWrites() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.bios.writes
}

// The callers of the methods below hold b.mu.

// pxeWorks goes by the values that the boot after the POST will have.
func (b *BMC) pxeWorks() bool {
	s := &b.bios
	value := func(name string) any { return cmp.Or(s.taken[name], s.current[name]) }
	if b.config.Vendor == Dell && value("PxeDev1Interface") != dellCabledNIC {
		return false
	}
	return b.config.Vendor == "" || value(s.settings[0].name) != "Disabled"
}

func (s *biosState) pxeEnabled() bool { return s.current[s.settings[0].name] != "Disabled" }

func (b *BMC) addBIOSLinks(at string, body object) {
	switch {
	case b.config.Vendor == "":
	case at == rootPath:
		body["Registries"] = b.link(registriesPath)
	case at == systemPath:
		body["Bios"] = b.link(biosPath)
		body["Boot"].(object)["BootOptions"] = b.link(bootOptionsPath)
	}
}

// biosResource returns copies, because a response is encoded after b.mu is released.
func (b *BMC) biosResource(at string) object {
	s := &b.bios
	if b.config.Vendor == "" || (at == registryPath && b.has("bios-no-registry")) {
		return nil
	}
	switch at {
	case biosPath:
		values := maps.Clone(s.current)
		if s.jobRuns() { // an iDRAC shows them before its job has ended
			maps.Copy(values, s.taken)
		}
		body := object{"Attributes": values, "AttributeRegistry": biosRegistryName}
		if !b.has("bios-no-settings") {
			settings := object{"SettingsObject": b.link(s.pendingPath)}
			if s.applyTimes != nil {
				settings["SupportedApplyTimes"] = s.applyTimes
			}
			body["@Redfish.Settings"] = settings
		}
		return body
	case s.pendingPath:
		return object{"Attributes": s.readPending()}
	case registriesPath:
		return b.collection(registriesPath + "/" + s.registryID)
	case registriesPath + "/" + s.registryID:
		return object{"Registry": s.registryID, "Languages": []string{"en"}, "Location": []object{{"Language": "en", "Uri": registryPath}}}
	case registryPath:
		return object{"RegistryEntries": object{"Attributes": b.registryEntries()}}
	case bootOptionsPath:
		if s.pxeEnabled() || b.config.Vendor == Lenovo { // Lenovo's entry is always there
			return b.collection(bootOptionsPath+"/disk", bootOptionsPath+"/pxe")
		}
		return b.collection(bootOptionsPath + "/disk")
	case bootOptionsPath + "/disk":
		return object{"DisplayName": "Hard Disk"}
	case bootOptionsPath + "/pxe":
		return object{"DisplayName": s.pxeEntry}
	}
	return nil
}

func (s *biosState) readPending() object {
	values := object{}
	if s.listsAll {
		maps.Copy(values, s.current)
	}
	maps.Copy(values, s.pending)
	return values
}

func (b *BMC) registryEntries() (entries []object) {
	for _, s := range b.bios.settings {
		entry := object{"AttributeName": s.name, "Type": "String", "ReadOnly": s.name == "PxeDev1Interface" && !b.bios.pxeEnabled()}
		switch s.value.(type) {
		case nil:
			entry["Type"] = "Password"
		case bool:
			entry["Type"] = "Boolean"
		case int:
			maps.Copy(entry, object{"Type": "Integer", "LowerBound": 1, "UpperBound": 4094})
		}
		var values []object
		for i, text := range s.choices {
			values = append(values, object{"ValueName": either(b.config.Vendor == Supermicro, fmt.Sprint(i), text), "ValueDisplayName": text})
		}
		if values != nil {
			maps.Copy(entry, object{"Type": "Enumeration", "Value": values})
		}
		entries = append(entries, entry)
	}
	return entries
}

func isBIOSPath(path string) bool { return strings.HasPrefix(path, biosPath) }

func (b *BMC) patchBIOS(path string, body object) answer {
	s := &b.bios
	s.writes++
	values, _ := body["Attributes"].(object)
	_, hasApplyTime := body["@Redfish.SettingsApplyTime"]
	switch {
	case path != either(b.config.Vendor == Supermicro, biosPath, s.pendingPath):
		return refuse(http.StatusMethodNotAllowed, "OperationNotAllowed", "This resource cannot be changed.")
	case hasApplyTime && s.applyTimes == nil:
		return refuse(http.StatusBadRequest, "PropertyUnknown", "There are no apply times.")
	case s.hasJob:
		return refuse(http.StatusBadRequest, "SYS011", "A job for the pending settings already exists.")
	}
	for name, value := range values {
		if !slices.ContainsFunc(s.settings, func(known biosSetting) bool { return known.name == name && known.accepts(value) }) {
			return refuse(http.StatusBadRequest, "PropertyValueNotInList", "The value for "+name+" is not acceptable.")
		}
	}
	if !b.has("bios-drops") {
		maps.Copy(s.pending, values)
		s.hasJob = b.config.Vendor == Dell && hasApplyTime
	}
	b.version++
	return done()
}
