package bmcsim

import "strings"

// The values of Config.Vendor.
const (
	Dell       = "dell"
	HPE        = "hpe"
	Lenovo     = "lenovo"
	Supermicro = "supermicro"
)

// Vendors lists the vendors that a BMC can imitate.
func Vendors() []string { return []string{Dell, HPE, Lenovo, Supermicro} }

const usbLinkPath = cardsPath + "/usb"

// addVendor adds the properties by which a vendor's BMC identifies itself.
func (b *BMC) addVendor(at string, body object) {
	c := b.config
	switch {
	case c.Vendor == "":
	case at == rootPath:
		b.addVendorRoot(body)
	case at == systemPath:
		body["Manufacturer"] = map[string]string{Dell: "Dell Inc.", HPE: "HPE", Lenovo: "Lenovo", Supermicro: "Supermicro"}[c.Vendor]
		if c.Vendor == Dell {
			body["SKU"] = c.Serial
		}
	case at == cardsPath && (c.Vendor == Lenovo || c.Vendor == Supermicro):
		nics, _ := body["Members"].([]object)
		body["Members"] = append([]object{b.link(usbLinkPath)}, nics...)
		body["Members@odata.count"] = len(nics) + 1
	}
}

func (b *BMC) addVendorRoot(root object) {
	c := b.config
	switch c.Vendor {
	case Dell:
		root["Vendor"] = "Dell"
		root["Oem"] = object{"Dell": object{"ServiceTag": c.Serial, "ManagerMACAddress": c.BMCMAC}}
	case HPE:
		root["Vendor"] = "HPE"
		root["Oem"] = object{"Hpe": object{"Manager": []object{{"HostName": "ILO" + c.Serial}}}}
	case Lenovo:
		root["Vendor"] = "Lenovo"
		root["UUID"] = strings.ToUpper(c.UUID)
	case Supermicro:
		root["UUID"] = "00000000-0000-0000-0000-" + strings.ToUpper(strings.ReplaceAll(c.BMCMAC, ":", ""))
	}
}

// usbLink is the host's link to its BMC, which has the same MAC in every server.
func (b *BMC) usbLink() object {
	return object{"MACAddress": "02:00:00:00:05:9F", "Links": object{"HostInterface": b.link(managerPath + "/HostInterfaces/1")}}
}
