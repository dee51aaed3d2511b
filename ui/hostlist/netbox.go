package hostlist

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// NetBox's CSV and JSON exports are read as ordinary lists (columns.go, interfaces.go). This file has the rules that
// apply only to NetBox. netbox_api.go applies them to the API's objects.

// netBoxKind is the type of object in a row from NetBox. It is empty for any other row.
type netBoxKind string

const (
	netBoxDevice    netBoxKind = "devices"
	netBoxInterface netBoxKind = "interfaces"
	netBoxMAC       netBoxKind = "MAC addresses"
)

// These keys are only in the entries that NetBoxList writes.
const (
	netBoxStatusKey   = "netbox_status"
	netBoxUnusableKey = "netbox_unusable"
)

// UnnamedDeviceLabel joins the exports of a device without a name. It has the device's asset tag, or else its ID, which
// is all that the list of interfaces says about such a device.
const UnnamedDeviceLabel = "netbox-device"

// netBoxColumns holds the list's names for the columns that need NetBox's rules.
type netBoxColumns struct {
	kind                              netBoxKind
	rack, device, deviceID            string
	nicType, enabled, primaryMAC, ips string
	parent, bridge, deviceText        string
	status, unusable                  string // of the API's entries
}

// netBoxNIC is what NetBox says about an interface, besides its name and LAG.
type netBoxNIC struct {
	device  string          // tells devices of the same name apart
	primary deviceAddresses // those that this interface holds

	isVirtual, isManagement, isDisabled bool
}

// deviceAddresses are a device's primary and out-of-band addresses.
type deviceAddresses struct {
	Address, Address6, BMC string
	MAC                    string // of the NIC that has Address in LPMOS
}

// IsFromNetBox reports whether the row is a NetBox device, or the interfaces of one.
func (r Row) IsFromNetBox() bool { return r.netBox != "" }

// IsFromNetBoxAPI reports whether the row has all that NetBox knows about a device, which no export does.
func (r Row) IsFromNetBoxAPI() bool { return r.isFromAPI }

// NetBoxName is the device's name, or else the value of UnnamedDeviceLabel in parentheses, which no hostname has.
func (h Host) NetBoxName() string {
	if id := h.Labels[UnnamedDeviceLabel]; h.Name == "" && id != "" {
		return "(" + id + ")"
	}
	return h.Name
}

// IsActiveInNetBox reports whether NetBox says that the device is in production.
func (r Row) IsActiveInNetBox() bool { return r.IsFromNetBox() && r.Labels["status"] == "active" }

// MayBeInUse reports whether the host must be assumed to run an OS: a DHCP server has a reservation for it, or NetBox
// does not say that it is unused.
func (r Row) MayBeInUse() bool {
	if r.IsFromNetBox() {
		return !slices.Contains([]string{"planned", "staged", "inventory"}, r.Labels["status"])
	}
	return r.Reservations != nil
}

// findNetBoxColumns recognizes NetBox by its columns, and returns the meanings that differ from the usual ones. find
// returns the list's name for the first of some columns that it has.
func (r *reader) findNetBoxColumns(find func(names ...string) string) map[string]column {
	has := func(names ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return find(name) == "" })
	}
	c := netBoxColumns{device: find("devicename", "device")}
	meanings := map[string]column{}
	switch {
	case has("name", "mgmtonly", "devicename"), has("name", "mgmtonly", "devicedisplay"), has("name", "managementonly", "device"):
		c.kind = netBoxInterface
		c.deviceID = find("deviceid")
		c.nicType = find("typevalue", "type")
		c.enabled = find("enabled")
		c.primaryMAC = find("primarymac", "macaddress")
		c.ips = find("ipaddresses")
		c.parent = find("parentname")
		c.bridge = find("bridgename")
		c.deviceText = find("devicedisplay")
		for _, label := range []string{"status", "site", "location"} {
			meanings[find("device"+label)] = column{field: "label", label: label}
		}
		meanings[find("macaddressesmacaddress")] = knownColumns["macaddresses"]
		// These describe the interface. A nested key without a meaning would not reach applyNetBoxRules.
		for _, name := range []string{find("tags"), find("typevalue"), c.deviceID, c.deviceText, c.parent, c.bridge} {
			meanings[name] = column{isMapped: true}
		}
	case has("macaddress", "parent", "interface"):
		c.kind = netBoxMAC
		c.device = find("parent")
		meanings[find("tags")] = column{isMapped: true}
		meanings[find("comments")] = column{isMapped: true}
	case has("statusvalue"), has(plainName(netBoxStatusKey)),
		has("status", "rackface", "oobip"), has("status", "tenant", "site", "manufacturer"): // All Data, and the default view
		c.kind = netBoxDevice
		c.rack = find("rack")
		c.deviceID = find("id")
		c.status = find(plainName(netBoxStatusKey))
		c.unusable = find(plainName(netBoxUnusableKey))
		meanings[c.unusable] = column{isMapped: true}
		// Since NetBox 4.7, a device's JSON says if one of its addresses is the outside of a NAT.
		for key, field := range map[string]string{"primaryip4": "address", "primaryip6": "address6", "oobip": "bmc"} {
			if inside := find(key + "natinsideaddress"); inside != "" {
				meanings[inside] = column{field: field}
				meanings[find(key+"address")] = column{isMapped: true}
			}
		}
		if inside := find("primaryipnatinsideaddress"); inside != "" { // it repeats one of those
			meanings[inside] = column{isMapped: true}
			meanings[find("primaryipaddress")] = column{isMapped: true}
		}
		meanings[find("statusvalue", "status", plainName(netBoxStatusKey))] = column{field: "label", label: "status"}
	}
	// A column has one meaning in a file, and "name" would need two.
	if c.kind != "" && r.netBox.kind != "" && c.kind != r.netBox.kind {
		r.overLimit = errors.New("the file mixes NetBox's devices and interfaces; import them from separate files")
	}
	r.netBox = c
	delete(meanings, "")
	return meanings
}

// cutSuffix splits the text that a CSV export has for a related object. A device is "NAME (ASSET TAG)", and a rack is
// "NAME (FACILITY ID)".
func cutSuffix(text string) (name, suffix string) {
	name, suffix, found := strings.Cut(text, " (")
	if !found || !strings.HasSuffix(suffix, ")") {
		return text, ""
	}
	return name, strings.TrimSuffix(suffix, ")")
}

// applyNetBoxRules corrects a row that has been read like any other.
func (r *reader) applyNetBoxRules(row *Row, cells []cell) {
	value := func(name string) string {
		i := slices.IndexFunc(cells, func(c cell) bool { return c.name == name })
		if name == "" || i < 0 {
			return ""
		}
		return trim(cells[i].value)
	}
	c := r.netBox
	row.netBox = c.kind
	if status := row.Labels["status"]; status != "" {
		row.Labels["status"] = strings.ToLower(status)
	}
	if c.kind == netBoxDevice {
		row.isFromAPI = c.status != ""
		row.Unusable = splitList(value(c.unusable))
		if row.Name == "Unnamed device" {
			row.Name = ""
		}
		if id := cmp.Or(row.Labels["asset-tag"], value(c.deviceID)); row.Name == "" && id != "" && !row.isFromAPI {
			row.label(UnnamedDeviceLabel, id)
		}
		if r.isTable() && same(row.Labels["rack"], value(c.rack)) {
			row.Labels["rack"], _ = cutSuffix(row.Labels["rack"])
		}
		row.dropBMCAsAddress()
		return
	}

	row.nic.device = cmp.Or(value(c.deviceID), value(c.device))
	if site := row.Labels["site"]; site != "" { // a name is unique only within a site
		row.nic.device += " at " + site
	}
	if r.isTable() {
		row.readDeviceText(row.Name)
	} else if row.Name == "" {
		row.readDeviceText(value(c.deviceText))
	}
	if c.kind == netBoxMAC {
		row.nic.name += " " + strings.Join(row.MACs, " ") // several MACs of one interface are not a bond
		if row.nic.device == "" {
			row.Problem = "the MAC address is not assigned to a device in NetBox; assign it, or remove the row"
		}
		return
	}

	row.nic.isVirtual = isVirtualType(value(c.nicType))
	row.nic.bond = cmp.Or(row.nic.bond, strings.ToLower(cmp.Or(value(c.parent), value(c.bridge))))
	primaryMAC, err := parseMAC(value(c.primaryMAC))
	if err == nil && slices.Contains(row.MACs, primaryMAC) {
		row.MACs = []string{primaryMAC}
	}
	row.nic.isDisabled = isNo(value(c.enabled))
	if row.nic.isDisabled {
		row.MACs, row.Address, row.Address6 = nil, "", ""
	}
	if r.hostNamed == nil || r.meaning(c.ips).field != "address" {
		return
	}
	device, addresses := r.hostNamed(row.NetBoxName()), splitList(value(c.ips))
	if row.nic.isDisabled {
		row.noteOutOfBandIP(device, addresses)
	} else {
		row.preferAddresses(device, addresses)
	}
}

// readDeviceText reads "NAME" or "NAME (ASSET TAG)". A device without a name is "MANUFACTURER MODEL (ASSET TAG)", or
// has its ID there.
func (r *Row) readDeviceText(text string) {
	name, suffix := cutSuffix(text)
	switch {
	case suffix == "":
		r.Name = name
	case strings.Contains(name, " "):
		r.Name = ""
		r.label(UnnamedDeviceLabel, strings.TrimSuffix(text[strings.LastIndex(text, " (")+2:], ")")) // models have parentheses too
	default:
		r.Name = name
		r.label("asset-tag", suffix)
	}
}

// chooseBMC reads one of a device's interfaces as that of its BMC. "Management only" alone proves little, because NetBox
// means any management traffic by it, including that of the OS.
func chooseBMC(rows []Row) {
	holdsPrimary := func(r Row) bool { return r.nic.primary.Address != "" || r.nic.primary.Address6 != "" }
	if at := slices.IndexFunc(rows, func(r Row) bool { return r.nic.primary.BMC != "" }); at >= 0 {
		port := &rows[at]
		if holdsPrimary(*port) && !bmcCard.MatchString(port.nic.name) { // the BMC shares it with the OS
			port.Address, port.Address6 = port.nic.primary.Address, port.nic.primary.Address6
		} else {
			port.readAsBMC()
		}
		return
	}
	var named, management []int
	for i, r := range rows {
		isOfOS := r.nic.isVirtual || r.nic.bond != "" || holdsPrimary(r)
		switch {
		case r.nic.isDisabled:
		case bmcCard.MatchString(r.nic.name) && r.Address != "":
			rows[i].readAsBMC()
			return
		case bmcCard.MatchString(r.nic.name):
			named = append(named, i)
		case r.nic.isManagement && !isOfOS:
			management = append(management, i)
		}
	}
	switch {
	case len(named) > 0:
		for _, i := range named { // the list of MAC addresses has a row for each of an interface's
			if rows[i].netBox == netBoxMAC || i == named[0] {
				rows[i].readAsBMC()
			}
		}
	case len(management) == 1:
		rows[management[0]].readAsBMC()
	case len(management) > 1:
		rows[0].warn("several interfaces are management-only, so none was taken for the BMC's; assign the device's out-of-band IP to one")
	}
}

func isVirtualType(nicType string) bool {
	return slices.Contains([]string{"virtual", "bridge", "lag", "link aggregation group (lag)"}, strings.ToLower(nicType))
}

// netBoxTag returns the text of a tag's label. The name comes first, because CSV exports have no slug. A name in
// another script than Latin would make an invalid label.
func netBoxTag(name, slug string) string {
	if labelKey(name) == "" {
		return slug
	}
	return name
}

// preferAddresses finds a device's primary and out-of-band addresses among those of an interface. Only the list of
// devices says which they are.
func (r *Row) preferAddresses(device Host, addresses []string) {
	for _, address := range addresses {
		switch ip := ipOf(address); {
		case same(ip, device.BMC):
			r.BMC, r.nic.primary.BMC = ip, ip
		case same(ip, device.IP()):
			r.Address, r.nic.primary.Address = address, address
			r.nic.primary.MAC = cmp.Or(device.MACs...)
		case same(ip, ipOf(device.Address6)):
			r.Address6, r.nic.primary.Address6 = address, address
		}
	}
}

// noteOutOfBandIP is for a disabled interface. If it is the BMC's, no other interface must be taken for that.
func (r *Row) noteOutOfBandIP(device Host, addresses []string) {
	if slices.ContainsFunc(addresses, func(address string) bool { return same(ipOf(address), device.BMC) }) {
		r.nic.primary.BMC = device.BMC
	}
}

// dropBMCAsAddress handles the sites that make the BMC's address a device's primary IP. The OS must not get it.
func (r *Row) dropBMCAsAddress() {
	for _, address := range []*string{&r.Address, &r.Address6} {
		if same(Host{Address: *address}.IP(), r.BMC) {
			r.warn("the primary IP address was skipped because it belongs to the BMC")
			*address = ""
		}
	}
}

// dropVirtualMACs removes the MACs that only virtual interfaces have, unless the device has no others. A LAG keeps a
// member's MAC, because nothing else connects the two in a CSV export.
func dropVirtualMACs(rows []Row) {
	isPhysical := map[string]bool{}
	for _, row := range rows {
		for _, mac := range row.MACs {
			if !row.nic.isVirtual {
				isPhysical[mac] = true
			}
		}
	}
	if len(isPhysical) == 0 {
		return
	}
	for i := range rows {
		rows[i].MACs = slices.DeleteFunc(rows[i].MACs, func(mac string) bool { return !isPhysical[mac] })
	}
}

// primaryAddresses collects what preferAddresses has found in a device's rows.
func primaryAddresses(rows []Row) (primary deviceAddresses) {
	for _, row := range rows {
		primary.Address = cmp.Or(primary.Address, row.nic.primary.Address)
		primary.Address6 = cmp.Or(primary.Address6, row.nic.primary.Address6)
		primary.MAC = cmp.Or(primary.MAC, row.nic.primary.MAC)
		primary.BMC = cmp.Or(primary.BMC, row.nic.primary.BMC)
	}
	return primary
}
