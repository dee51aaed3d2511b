package bmcsim

import "slices"

// biosSetting is an enumeration if it has choices. Otherwise, its value gives its type, and nil means a password.
type biosSetting struct {
	name    string
	value   any
	choices []string
}

// choice is an enumeration that has the first value.
func choice(name string, values ...string) biosSetting { return biosSetting{name, values[0], values} }

func (s biosSetting) accepts(value any) bool {
	text, isText := value.(string)
	_, isBool := value.(bool)
	_, isNumber := value.(float64)
	switch s.value.(type) {
	case bool:
		return isBool
	case int:
		return isNumber
	}
	return isText && (s.choices == nil || slices.Contains(s.choices, text))
}

// biosModel is how a vendor presents BIOS settings.
type biosModel struct {
	pendingPath string
	registryID  string // as it is listed, which may differ from biosRegistryName
	applyTimes  []string
	listsAll    bool // the pending resource also has the unchanged settings
	takesEarly  bool // the pending values disappear as the POST begins
	pxeEntry    string
	settings    []biosSetting // the first enables PXE on the cabled NIC
}

const biosRegistryName = "BiosAttributeRegistry.v1_0_3"

var biosModels = map[string]biosModel{
	Dell: {
		pendingPath: biosPath + "/Settings", registryID: "BiosAttributeRegistry.v1_0_0", applyTimes: []string{"OnReset"},
		pxeEntry: "PXE Device 1: NIC in Slot 5 Port 1",
		settings: []biosSetting{
			choice("PxeDev1EnDis", "Enabled", "Disabled"),
			choice("PxeDev1Interface", dellCabledNIC, "NIC.Embedded.1-1-1"),
			choice("SriovGlobalEnable", "Disabled", "Enabled"),
			choice("TpmSecurity", "On", "Off"),
			choice("Tpm2Hierarchy", "Enabled", "Disabled", "Clear"),
			{name: "PxeDev1VlanId", value: 1},
			{name: "AssetTag", value: ""},
			{name: "SetupPassword"},
			{name: "SHA256SetupPassword", value: "simulated-hash"},
			{name: "SHA256SetupPasswordSalt", value: "simulated-salt"},
			{name: "IscsiDev1Con1ChapSecret", value: "simulated-chap"},
		},
	},
	HPE: {
		pendingPath: biosPath + "/settings", registryID: biosRegistryName, listsAll: true,
		pxeEntry: "Slot 1 Port 2 (PXE IPv4)",
		settings: []biosSetting{
			choice("Slot1NicBoot2", "NetworkBoot", "Disabled"),
			choice("Sriov", "Enabled", "Disabled"),
			choice("TpmVisibility", "Visible", "Hidden"),
			choice("Tpm2Operation", "NoAction", "Clear"),
			choice("RestoreManufacturingDefaults", "No", "Yes"),
		},
	},
	Lenovo: {
		pendingPath: biosPath + "/Pending", registryID: biosRegistryName, applyTimes: []string{"OnReset"}, listsAll: true,
		pxeEntry: "Network", takesEarly: true,
		settings: []biosSetting{
			choice("NetworkStackSettings_IPv4PXESupport", "Enabled", "Disabled"),
			choice("Processors_HyperThreading", "Enabled", "Disabled"),
			choice("TrustedComputingGroup_DeviceOperation", "None", "Clear"),
		},
	},
	Supermicro: {
		pendingPath: biosPath + "/SD", registryID: "BiosAttributeRegistry",
		pxeEntry: "UEFI PXE IPv4 Ethernet Controller",
		settings: []biosSetting{
			choice("IPv4PXESupport_00F4", "Enabled", "Disabled"),
			choice("RestoreonACPowerLoss_0035", "Last State", "Power On", "Stay Off"),
			choice("PendingOperation_0069", "None", "TPM Clear"),
			{name: "QuietBoot_002E", value: true},
		},
	},
}

const dellCabledNIC = "NIC.Slot.5-1"
