package cloudinit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// device is an interface that a file of version 2 defines.
type device struct {
	pyyaml.Entry
	section  string // ethernets, bonds and so on
	renderer string
	master   *device // the bond or bridge that it is a member of
	vrf      *device
	members  []*device
	// functions counts the virtual functions of SR-IOV that are linked to it.
	functions uint64
}

func (d *device) get(path ...string) *pyyaml.Node {
	n := d.Value
	for _, key := range path {
		n = pyyaml.Child(n, key)
	}
	return n
}

// read is a plain value as netplan gets it, or "" if there is none.
func read(n *pyyaml.Node) string {
	if n == nil {
		return ""
	}
	return n.Read
}

// topology holds the devices of a file while the rules between keys and between devices are checked.
type topology struct {
	*verdict
	root   *pyyaml.Node
	all    []*device
	byName map[string]*device
}

const longestInterfaceName = 15

// checkNetplan checks version 2, which cloud-init hands to netplan.
func (v *verdict) checkNetplan(root *pyyaml.Node) {
	v.fit(root, netplanFile, spot{name: "the file"})
	if v.err != nil || v.isTemplate {
		return
	}
	t := &topology{verdict: v, root: root, byName: map[string]*device{}}
	t.addPatchPorts()
	for _, section := range devices {
		inherited := cmp.Or(read(pyyaml.Child(pyyaml.Child(root, section), "renderer")), read(pyyaml.Child(root, "renderer")))
		for _, e := range pyyaml.Entries(pyyaml.Child(root, section)) {
			if e.Key != "renderer" {
				t.add(&device{Entry: e, section: section, renderer: cmp.Or(read(pyyaml.Child(e.Value, "renderer")), inherited)})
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
	if !isName(d.Key) || strings.ContainsAny(d.Key, "*?[]") {
		t.refuse(d.At, `invalid interface name %.60q: use a plain name, and put any pattern under it as match: {name: "en*"}`, d.Key)
	}
	if other := t.byName[d.Key]; other != nil {
		t.refuse(d.At, "%.60s is also defined under %s on line %d: rename one of them", d.Key, other.section, other.At.Line)
	}
	t.all = append(t.all, d)
	t.byName[d.Key] = d
}

// named returns the device that another refers to, or nil.
func (t *topology) named(name string, at pyyaml.Position) *device {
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
		if parent := t.named(link.Read, link.At); parent != nil && d.section == "ethernets" {
			parent.functions++
		}
	}
	if !known.each.holds("interfaces") {
		return
	}
	for _, name := range pyyaml.Items(d.get("interfaces")) {
		if member := t.named(name.Read, name.At); member != nil {
			t.join(member, d, name.At)
		}
	}
	if primary := d.get("parameters", "primary"); primary != nil {
		t.named(primary.Read, primary.At)
	}
	for _, port := range slices.Concat(pyyaml.Entries(d.get("parameters", "path-cost")), pyyaml.Entries(d.get("parameters", "port-priority"))) {
		t.named(port.Key, port.At)
	}
}

func (t *topology) join(member, d *device, at pyyaml.Position) {
	owner := &member.master
	if d.section == "vrfs" {
		owner = &member.vrf
	}
	if *owner != nil && *owner != d {
		t.refuse(at, "%.60s is already a member of %.60s: remove it from one of the two interface lists", member.Key, (*owner).Key)
	}
	*owner = d
	d.members = append(d.members, member)
}

func (t *topology) need(d *device, key, example string) {
	if d.get(key) == nil {
		t.refuse(d.At, "%.60s requires %s, such as %[2]s: %s", d.Key, key, example)
	}
}

func (t *topology) checkDevice(d *device) {
	if token := d.get("ipv6-address-token"); token != nil && d.get("ipv6-address-generation") != nil {
		t.refuse(token.At, "ipv6-address-token and ipv6-address-generation are mutually exclusive: remove one")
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
			t.refuse(d.At, "%.60s requires a connection type: add networkmanager: {passthrough: {connection.type: …}}", d.Key)
		}
	}
	if slices.Contains([]string{"bonds", "bridges", "vlans", "vrfs", "tunnels"}, d.section) {
		t.checkNameLength(d.At, d.Key)
	}
	t.checkNameLength(d.At, read(d.get("set-name")))
}

func (t *topology) checkCard(d *device) {
	if name := d.get("set-name"); name != nil && d.get("match") == nil {
		t.refuse(name.At, `set-name requires a match for the NIC to rename: add match: {macaddress: "…"}`)
	}
	if driver := d.get("match", "driver"); pyyaml.KindOf(driver) == pyyaml.IsList && len(driver.Items) == 0 {
		t.refuse(driver.At, "the driver list is empty: add a driver, or remove the key")
	}
	wakers := pyyaml.Items(d.get("wakeonwlan"))
	hasOthers := slices.ContainsFunc(wakers, func(n *pyyaml.Node) bool { return n.Read != "default" })
	for _, waker := range wakers {
		if waker.Read == "default" && hasOthers {
			t.refuse(waker.At, "default cannot be combined with other wakeonwlan values: remove it")
		}
	}
	count := d.get("virtual-function-count")
	if count != nil && number(count.Read) > 0 && number(count.Read) < d.functions {
		t.refuse(count.At, "%d interfaces use %.60s as their link: increase virtual-function-count to match", d.functions, d.Key)
	}
	isSwitch := d.get("embedded-switch-mode") != nil || isOn(read(d.get("delay-virtual-functions-rebind")))
	if isSwitch && count == nil && d.functions == 0 {
		t.warnOfOlder(d.At, "%.60s has SR-IOV settings but no virtual-function-count", d.Key)
	}
}

func (t *topology) checkWifi(d *device) {
	if len(pyyaml.Entries(d.get("access-points"))) == 0 {
		t.refuse(d.At, "%.60s requires an access point, such as access-points: {office: {password: …}}", d.Key)
	}
	for _, point := range pyyaml.Entries(d.get("access-points")) {
		band, channel := read(pyyaml.Child(point.Value, "band")), pyyaml.Child(point.Value, "channel")
		if channel != nil && band != "" && !isChannel(band, number(channel.Read)) {
			t.warnOfOlder(channel.At, "the %s band has no channel %s", band, channel.Read)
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
	routes, rules := pyyaml.Items(d.get("routes")), pyyaml.Items(d.get("routing-policy"))
	for _, r := range routes {
		isUnicast := strings.EqualFold(cmp.Or(read(pyyaml.Child(r, "type")), "unicast"), "unicast")
		switch {
		case pyyaml.Child(r, "to") == nil:
			t.refuse(r.At, "a route requires a destination, such as to: default; if this line continues the route above, remove its dash")
		case pyyaml.Child(r, "via") != nil:
		case isUnicast && strings.EqualFold(read(pyyaml.Child(r, "scope")), "global"):
			t.refuse(r.At, "a route with scope: global requires a gateway, such as via: 192.0.2.1")
		case read(pyyaml.Child(r, "to")) == "default" && pyyaml.Child(r, "from") == nil:
			t.warn(r.At, `netplan cannot determine whether this default route is IPv4 or IPv6 and may reject the file: add via, or use to: 0.0.0.0/0 or to: "::/0"`)
		}
	}
	for _, r := range rules {
		if pyyaml.Child(r, "from") == nil && pyyaml.Child(r, "to") == nil {
			t.warnOfOlder(r.At, `a routing policy rule requires "from" or "to", such as from: 0.0.0.0/0`)
		}
	}
	for _, r := range slices.Concat(routes, rules) {
		t.checkOneFamily(pyyaml.Child(r, "to"), pyyaml.Child(r, "from"), pyyaml.Child(r, "via"))
		table := pyyaml.Child(r, "table")
		if d.section == "vrfs" && table != nil && number(table.Read) != number(read(d.get("table"))) {
			t.refuse(table.At, "routes and rules in a VRF must use the VRF's table: remove this table key")
		}
	}
}

func (t *topology) checkOneFamily(addresses ...*pyyaml.Node) {
	first := 0
	for _, a := range addresses {
		family := familyOf(read(a))
		first = cmp.Or(first, family)
		if family != 0 && family != first {
			t.refuse(a.At, "this address is IPv%d, but the other address is IPv%d: use the same address family for both", family, first)
		}
	}
}
