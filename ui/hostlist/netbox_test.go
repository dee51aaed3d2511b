package hostlist

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const netBoxNICHeader = "Name,Device,Enabled,Type,Management Only,MAC Addresses,Primary MAC,IP Addresses,Tags\n"

var netBoxLists = []listCase{
	{"devices", "Name,Status,Rack,Serial number,Position,Rack face,OOB IP,IPv4 Address\na,Planned,R7 (F.1),S,7,Front,10.9.0.5/24,10.0.0.5/24",
		"a [] 10.0.0.5/24 10.9.0.5 rack=R7 status=planned unit=7", ""},
	{"a BMC's address as the primary IP", "Name,Status,Serial number,Rack face,OOB IP,IPv4 Address\na,Active,S,,10.9.0.5/24,10.9.0.5/24",
		"a [] 10.9.0.5 status=active", "belongs to the BMC"},
	{"a tag without Latin letters", `[{"name": "a", "tags": [{"name": "生产", "slug": "prod"}]}]`, "a [] prod=true", ""},
	{"a position in JSON", `[{"name": "a", "position": 7.0}, {"name": "b", "position": 8.5}]`, "a [] unit=7; b [] unit=8.5", ""},
	{"asset tags and namesakes", netBoxNICHeader + "e1,a (T (1)),True,,False,M1,,,x\ne1,a (T2),True,,False,M2,,,\ne2,a (T (1)),True,,False,M3,,,",
		"a [M1 M3] asset-tag=T (1); a [M2] asset-tag=T2", ""},
	{"a primary MAC", netBoxNICHeader + `e1,a,True,,False,"M1,M2",M2,,`, "a [M2]", ""},
	{"disabled and virtual interfaces", netBoxNICHeader + "e1,a,False,,False,M1,,10.0.0.5/24,\ne2,a,True,,False,M2,,,\nbr,a,True,Bridge,False,M3,,,",
		"a [M2]", ""},
	{"two management interfaces", netBoxNICHeader + "m1,a,True,,True,M1,,10.9.0.5/24,\nm2,a,True,,True,M2,,10.9.0.6/24,\ne,a,True,,False,M3,,,",
		"a [M1 M2 M3] 10.9.0.5/24", "several interfaces are management-only"},
	{"a management NIC beside the BMC", netBoxNICHeader + "m1,a,True,,True,M1,,10.5.0.5/24,\nidrac,a,True,,True,M2,,10.9.0.6/24,",
		"a [M1] 10.5.0.5/24 10.9.0.6", ""},
	{"namesakes at two sites", "Name,Device,Management Only,MAC Addresses,Device Status,Device Site\ne1,a,False,M1,Active,X\ne2,a,False,M2,Planned,Y",
		"a [M1] site=X status=active; a [M2] site=Y status=planned", ""},
	{"interfaces of unnamed devices", netBoxNICHeader + "e1,Dell R650 (2U) (17),True,,False,M1,,,\ne1,Dell R650 (A-1),True,,False,M2,,,",
		"[M1] netbox-device=17; [M2] netbox-device=A-1", ""},
	{"an unnamed device", "Name,Status,ID,Serial number,Rack face,OOB IP\nUnnamed device,Active,17,S,,", "[] netbox-device=17 status=active", ""},
	{"tags with one key", "Name,Status,Serial number,Rack face,OOB IP,Tags\na,Active,S,,,\"team:a,team:b\"", "a [] status=active team=a", `"team:b" was skipped`},
	{"a tag like a column", "Tags,Name,Status,Serial number,Rack face,OOB IP\nstatus:planned,a,Active,S,,", "a [] status=active", `"status:planned" was skipped`},
	{"a tag that is no label", "Name,Status,Serial number,Rack face,OOB IP,Tags\na,Active,S,,,\"gpu,=x\"", "a [] gpu=true status=active", `"=x" was skipped`},
	{"a NAT in JSON", `[{"name": "a", "serial": "S", "status": {"value": "active"},
		"primary_ip": {"address": "203.0.113.5/32", "nat_inside": {"address": "10.0.0.5/24"}},
		"primary_ip4": {"address": "203.0.113.5/32", "nat_inside": {"address": "10.0.0.5/24"}}}]`, "a [] 10.0.0.5/24 status=active", ""},
	{"MAC addresses", "MAC Address,Primary,Parent,Interface\nM1,True,a (T),eno1\nM3,True,a (T),iDRAC\nM2,False,a (T),eno1",
		"a [M1 M2] asset-tag=T", ""},
	{"an unassigned MAC", "MAC Address,Primary,Parent,Interface\nM1,False,,",
		"[M1] the MAC address is not assigned to a device in NetBox; assign it, or remove the row", ""},
}

func TestNetBoxExports(t *testing.T) {
	t.Parallel()
	for _, c := range netBoxLists {
		c.checkAs(t, func(r Row) string {
			return fmt.Sprintln(r.Name, r.MACs, r.Address, r.BMC, r.BondMACs, sortedPairs(r.Labels))
		})
	}
}

const (
	netBoxDeviceJSON = `{"name": "a", "serial": "S", "status": {"value": "active"}, "tags": [{"name": "A b", "slug": "c"}],
		"primary_ip4": {"address": "10.0.0.5/24"}}`
	netBoxInterfaceJSON = `{"name": "e1", "device": {"id": 1, "name": "a"}, "enabled": true, "mgmt_only": false, "lag": {"name": "b"}, "mac_address": null,
		"mac_addresses": [{"mac_address": "52:54:00:00:00:01"}]}`
)

func TestNetBoxDevicesAndInterfacesInOneFileAreRefused(t *testing.T) {
	t.Parallel()
	file := `{"results": [` + netBoxDeviceJSON + `]} {"results": [` + netBoxInterfaceJSON + `]}`
	if list, err := ReadWith([]byte(file), Options{}); err == nil {
		t.Errorf("got %+v, want an error", list.Rows)
	}
}

// Whatever the API returns, a device is one line and one row.
func FuzzNetBoxList(f *testing.F) {
	f.Add(netBoxDeviceJSON, netBoxInterfaceJSON, netBoxInterfaceJSON, "10.1.0.5/24 10.0.0.5/24>10.1.0.5/24 2001:db8::5/64")
	f.Add(netBoxInterfaceJSON, netBoxDeviceJSON, "null", "")
	f.Fuzz(func(t *testing.T, device, first, second, addresses string) {
		var d NetBoxDevice
		interfaces := []NetBoxInterface{{}, {}}
		for address := range strings.FieldsSeq(addresses) {
			a := NetBoxAddress{}
			a.Address, a.NATInside.Address, _ = strings.Cut(address, ">")
			interfaces[1].Addresses = append(interfaces[1].Addresses, a)
		}
		for text, into := range map[*string]any{&device: &d, &first: &interfaces[0], &second: &interfaces[1]} {
			if json.Unmarshal([]byte(*text), into) != nil {
				return
			}
		}
		l := &NetBoxList{}
		if err := l.Add(d, interfaces); err != nil {
			t.Fatal(err)
		}
		list, err := ReadWith(l.Bytes(), Options{})
		if err != nil || len(list.Rows) != 1 || list.Rows[0].Line != 1 || !list.Rows[0].IsFromNetBox() {
			t.Errorf("%s was read as %+v, %v", l.Bytes(), list, err)
		}
	})
}
