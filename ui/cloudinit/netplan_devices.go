package cloudinit

import (
	"cmp"
	"slices"
	"strings"
)

// device is an interface that a file of version 2 defines.
type device struct {
	entry
	section  string // ethernets, bonds and so on
	renderer string
	master   *device // the bond or bridge that it is a member of
	vrf      *device
	members  []*device
	// functions counts the virtual functions of SR-IOV that are linked to it.
	functions uint64
}

func (d *device) get(path ...string) *node {
	n := d.value
	for _, key := range path {
		n = child(n, key)
	}
	return n
}

// read is a plain value as netplan gets it, or "" if there is none.
func read(n *node) string {
	if n == nil {
		return ""
	}
	return n.read
}

// topology holds the devices of a file while the rules between keys and between devices are checked.
type topology struct {
	*verdict
	root   *node
	all    []*device
	byName map[string]*device
}

const longestInterfaceName = 15

// checkNetplan checks version 2, which cloud-init hands to netplan.
func (v *verdict) checkNetplan(root *node) {
	v.fit(root, netplanFile, spot{name: "the file"})
	if v.err != nil || v.isTemplate {
		return
	}
	t := &topology{verdict: v, root: root, byName: map[string]*device{}}
	t.addPatchPorts()
	for _, section := range devices {
		inherited := cmp.Or(read(child(child(root, section), "renderer")), read(child(root, "renderer")))
		for _, e := range entries(child(root, section)) {
			if e.key != "renderer" {
				t.add(&device{entry: e, section: section, renderer: cmp.Or(read(child(e.value, "renderer")), inherited)})
			}
		}
	}
	for _, d := range t.all {
		t.connect(d)
	}
	for _, d := range t.all {
		t.checkDevice(d)
		t.checkRoutes(d)
		t.checkRenderer(d)
		t.checkOpenVSwitch(d)
	}
}

func (t *topology) add(d *device) {
	if !isName(d.key) || strings.ContainsAny(d.key, "*?[]") {
		t.refuse(d.at, `invalid interface name %.60q: use a plain name, and put any pattern under it as match: {name: "en*"}`, d.key)
	}
	if other := t.byName[d.key]; other != nil {
		t.refuse(d.at, "%.60s is also defined under %s on line %d: rename one of them", d.key, other.section, other.at.line)
	}
	t.all = append(t.all, d)
	t.byName[d.key] = d
}

// named returns the device that another refers to, or nil.
func (t *topology) named(name string, at position) *device {
	d := t.byName[name]
	if d == nil {
		t.refuse(at, "%.60s is not defined in this file: correct the name, or add %.60[1]s: {} under ethernets", name)
	}
	return d
}

// connect follows the names of other devices that a device has.
func (t *topology) connect(d *device) {
	known := netplanFile.keys[d.section]
	if known.each == nil { // a patch port
		return
	}
	if link := d.get("link"); link != nil && known.each.holds("link") {
		if parent := t.named(link.read, link.at); parent != nil && d.section == "ethernets" {
			parent.functions++
		}
	}
	if !known.each.holds("interfaces") {
		return
	}
	for _, name := range items(d.get("interfaces")) {
		if member := t.named(name.read, name.at); member != nil {
			t.join(member, d, name.at)
		}
	}
	if primary := d.get("parameters", "primary"); primary != nil {
		t.named(primary.read, primary.at)
	}
	for _, port := range slices.Concat(entries(d.get("parameters", "path-cost")), entries(d.get("parameters", "port-priority"))) {
		t.named(port.key, port.at)
	}
}

func (t *topology) join(member, d *device, at position) {
	owner := &member.master
	if d.section == "vrfs" {
		owner = &member.vrf
	}
	if *owner != nil && *owner != d {
		t.refuse(at, "%.60s is already a member of %.60s: remove it from one of the two interface lists", member.key, (*owner).key)
	}
	*owner = d
	d.members = append(d.members, member)
}

func (t *topology) need(d *device, key, example string) {
	if d.get(key) == nil {
		t.refuse(d.at, "%.60s requires %s, such as %[2]s: %s", d.key, key, example)
	}
}

func (t *topology) checkDevice(d *device) {
	if token := d.get("ipv6-address-token"); token != nil && d.get("ipv6-address-generation") != nil {
		t.refuse(token.at, "ipv6-address-token and ipv6-address-generation are mutually exclusive: remove one")
	}
	switch d.section {
	case "ethernets", "modems":
		t.checkCard(d)
	case "wifis":
		t.checkCard(d)
		t.checkWifi(d)
	case "vlans":
		t.need(d, "link", "eno1")
		t.need(d, "id", "20")
	case "vrfs":
		t.need(d, "table", "10")
	case "tunnels":
		t.need(d, "mode", "gre")
		t.checkTunnel(d)
	case "nm-devices":
		if d.get("networkmanager", "passthrough", "connection.type") == nil {
			t.refuse(d.at, "%.60s requires a connection type: add networkmanager: {passthrough: {connection.type: …}}", d.key)
		}
	}
	isMade := slices.Contains([]string{"bonds", "bridges", "vlans", "vrfs", "tunnels"}, d.section)
	if (isMade && len(d.key) > longestInterfaceName) || len(read(d.get("set-name"))) > longestInterfaceName {
		t.warn(d.at, "Linux limits interface names to %d characters, so %.60s will not be created: shorten the name", longestInterfaceName, d.key)
	}
}

func (t *topology) checkCard(d *device) {
	if name := d.get("set-name"); name != nil && d.get("match") == nil {
		t.refuse(name.at, `set-name requires a match for the NIC to rename: add match: {macaddress: "…"}`)
	}
	if driver := d.get("match", "driver"); kindOf(driver) == isList && len(driver.items) == 0 {
		t.refuse(driver.at, "the driver list is empty: add a driver, or remove the key")
	}
	wakers := items(d.get("wakeonwlan"))
	hasOthers := slices.ContainsFunc(wakers, func(n *node) bool { return n.read != "default" })
	for _, waker := range wakers {
		if waker.read == "default" && hasOthers {
			t.refuse(waker.at, "default cannot be combined with other wakeonwlan values: remove it")
		}
	}
	count := d.get("virtual-function-count")
	if count != nil && number(count.read) > 0 && number(count.read) < d.functions {
		t.refuse(count.at, "%d interfaces use %.60s as their link: increase virtual-function-count to match", d.functions, d.key)
	}
	isSwitch := d.get("embedded-switch-mode") != nil || isOn(read(d.get("delay-virtual-functions-rebind")))
	if isSwitch && count == nil && d.functions == 0 {
		t.warnOfOlder(d.at, "%.60s has SR-IOV settings but no virtual-function-count", d.key)
	}
}

func (t *topology) checkWifi(d *device) {
	if len(entries(d.get("access-points"))) == 0 {
		t.refuse(d.at, "%.60s requires an access point, such as access-points: {office: {password: …}}", d.key)
	}
	for _, point := range entries(d.get("access-points")) {
		band, channel := read(child(point.value, "band")), child(point.value, "channel")
		if channel != nil && band != "" && !isChannel(band, number(channel.read)) {
			t.warnOfOlder(channel.at, "the %s band has no channel %s", band, channel.read)
		}
	}
}

func isChannel(band string, channel uint64) bool {
	if strings.HasPrefix(band, "2.4") {
		return channel <= 14
	}
	isLow := channel >= 32 && channel <= 64 && channel%2 == 0
	isMiddle := channel >= 100 && channel <= 144 && channel%2 == 0 && channel != 130
	isHigh := channel >= 149 && channel <= 161 && channel%2 == 1
	return isLow || isMiddle || isHigh || slices.Contains([]uint64{0, 7, 8, 9, 11, 12, 16, 68, 96, 165, 169, 173}, channel)
}

func (t *topology) checkRoutes(d *device) {
	routes, rules := items(d.get("routes")), items(d.get("routing-policy"))
	for _, r := range routes {
		isUnicast := strings.EqualFold(cmp.Or(read(child(r, "type")), "unicast"), "unicast")
		switch {
		case child(r, "to") == nil:
			t.refuse(r.at, "a route requires a destination, such as to: default; if this line continues the route above, remove its dash")
		case child(r, "via") != nil:
		case isUnicast && strings.EqualFold(read(child(r, "scope")), "global"):
			t.refuse(r.at, "a route with scope: global requires a gateway, such as via: 192.0.2.1")
		case read(child(r, "to")) == "default" && child(r, "from") == nil:
			t.warn(r.at, `netplan cannot determine whether this default route is IPv4 or IPv6 and may reject the file: add via, or use to: 0.0.0.0/0 or to: "::/0"`)
		}
	}
	for _, r := range rules {
		if child(r, "from") == nil && child(r, "to") == nil {
			t.warnOfOlder(r.at, `a routing policy rule requires "from" or "to", such as from: 0.0.0.0/0`)
		}
	}
	for _, r := range slices.Concat(routes, rules) {
		t.checkOneFamily(child(r, "to"), child(r, "from"), child(r, "via"))
		table := child(r, "table")
		if d.section == "vrfs" && table != nil && number(table.read) != number(read(d.get("table"))) {
			t.refuse(table.at, "routes and rules in a VRF must use the VRF's table: remove this table key")
		}
	}
}

func (t *topology) checkOneFamily(addresses ...*node) {
	first := 0
	for _, a := range addresses {
		family := familyOf(read(a))
		first = cmp.Or(first, family)
		if family != 0 && family != first {
			t.refuse(a.at, "this address is IPv%d, but the other address is IPv%d: use the same address family for both", family, first)
		}
	}
}
