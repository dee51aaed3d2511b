package hostlist

import (
	"fmt"
	"testing"
)

var nicLists = []listCase{
	{"dnsmasq's bond", "dhcp-host=M1,M2,10.0.0.5,a\ndhcp-host=M3,10.1.0.5,a", "a [M1 M2 M3] 10.0.0.5 M1 M2 M3=10.1.0.5", "lines 1, 2"},
	{"blocks with one name", `host x { hardware ethernet M1; option host-name "a"; }
		host y { hardware ethernet M2; fixed-address 10.0.0.5; option host-name "a"; }`, "a [M2 M1] 10.0.0.5", "the same machine"},
	{"blocks with one address", `host x { hardware ethernet M1; fixed-address 10.0.0.5; }
		host y { hardware ethernet M2; fixed-address 10.0.0.5; option host-name "a"; }
		host z { hardware ethernet M3; fixed-address 10.0.0.5; option host-name "b"; }`,
		"a [M1 M2] 10.0.0.5 M1 M2; b [M3] 10.0.0.5", "the same machine"},
	{"consecutive rows", "name,mac,ip\na,M1,10.0.0.5\na,M2,10.1.0.5", "a [M1 M2] 10.0.0.5 M2=10.1.0.5", "the same machine"},
	{"a name that comes again", "name,mac\na,M1\nb,M2\na,M3", "a [M1]; b [M2]; a [M3]", ""},
	{"a column of interfaces", "name,interface,mac,ip\na,idrac,M3,10.9.0.5\nb,ipmi,M2,10.0.0.6\na,eth0,M1,10.0.0.5",
		"a [M1] 10.0.0.5 10.9.0.5; b [M2] 10.0.0.6", "lines 2, 4"},
	{"two serials", "name,mac,serial\na,M1,S1\na,M2,S2", "a [M1]; a [M2]", ""},
	{"NetBox's interfaces", `Name,Device,Label,LAG,Management only,MAC address,IP Addresses
bond0,a,,,False,M2,"2001:db8::5/64,10.0.0.5/24"
eno1,a,left,bond0,False,M1,
eno2,a,,bond0,False,M2,
mgmt,a,,,True,M3,10.9.0.5/24
vlan7,a,,,False,,10.7.0.5/24`, "a [M2 M1] 10.0.0.5/24 2001:db8::5/64 10.9.0.5 M2 M1", `only one: "10.7.0.5/24"`},
	{"NetBox's interfaces in JSON", `{"results": [{"name": "x", "device": {"name": "a"}, "lag": {"name": "b0"}, "mac_address": "M1"},
		{"name": "x", "device": {"name": "b"}, "lag": null, "mac_address": "M3"},
		{"name": "y", "device": {"name": "a"}, "lag": {"name": "b0"}, "mac_address": "M2"}]}`, "a [M1 M2] M1 M2; b [M3]", "lines 1, 3"},
	{"a VLAN and a bridge before their bond", "device,name,lag,mac,ip\na,br0.7,,M1,10.7.0.5\na,br0,,M1,10.0.0.5\na,e2,b,M2,\na,e1,b,M1,",
		"a [M1 M2] 10.0.0.5 M1 M2", `only one: "10.7.0.5"`},
	{"a device that is a model", "name,device,mac\na,R640,M1\nb,R640,M2", "a [M1]; b [M2]", ""},
	{"NetBox's devices", `[{"name": "a", "serial": "S", "primary_ip": {"address": "2001:db8::5/64"},
		"primary_ip4": {"address": "10.0.0.5/24"}, "primary_ip6": {"address": "2001:db8::5/64"}}]`, "a [] 10.0.0.5/24 2001:db8::5/64", ""},
	{"IPv6 columns", "name,IP Address,IPv6,IPv6 Gateway\na,2001:db8::5/64,,fe80::1\nb,,2001:db8::6,\nc,,SLAAC,",
		"a [] 2001:db8::5/64 fe80::1; b [] 2001:db8::6; c []", "skipped values"},
	{"MAAS's addresses", `[{"hostname": "a", "ip_addresses": ["2001:db8::5", "10.0.0.5"], "boot_interface": {"mac_address": "M1"}}]`,
		"a [M1] 10.0.0.5 2001:db8::5", ""},
	{"MAAS's bridge on a bond", `[{"hostname": "a", "ip_addresses": ["10.1.0.5", "10.0.0.5"],
		"boot_interface": {"name": "e2", "mac_address": "M2", "links": []}, "interface_set": [
		{"name": "e3", "type": "physical", "mac_address": "M3", "links": [{"mode": "dhcp"}], "discovered": [{"ip_address": "10.1.0.5"}]},
		{"name": "v", "type": "vlan", "mac_address": "M1", "parents": ["b"], "links": [{"ip_address": "10.7.0.5"}]},
		{"name": "e1", "type": "physical", "mac_address": "M1"}, {"name": "e2", "type": "physical", "mac_address": "M2"},
		{"name": "b", "type": "bond", "mac_address": "M1", "parents": ["e1", "e2"]},
		{"name": "br", "type": "bridge", "mac_address": "M1", "parents": ["b"], "links": [
			{"ip_address": "2001:db8::5", "subnet": {"cidr": "2001:db8::/64"}},
			{"ip_address": "10.0.0.5", "subnet": {"cidr": "10.0.0.0/24", "gateway_ip": "10.0.0.1"}}]}]}]`,
		"a [M2 M1 M3] 10.0.0.5/24 10.0.0.1 2001:db8::5/64 M2 M1 M3=10.1.0.5", `only one: "10.7.0.5"`},
	{"our CSV", "mac;Bond MACs;Other Addresses;DHCP Options\nM1 M2 M3;M1 M2;M3=10.1.0.5;dns@M3=none,option.224=text:a",
		"[M1 M2 M3] M1 M2 M3=10.1.0.5 dns@M3=none option.224=text:a", ""},
	{"our YAML", "- macs: [M1, M3]\n  other_addresses: {M3: 10.1.0.5}\n  dhcp_options: {hostname: a, option.224: 'text:a'}",
		"[M1 M3] M3=10.1.0.5 hostname=a option.224=text:a", ""},
}

func TestNICsAndAddresses(t *testing.T) {
	t.Parallel()
	for _, c := range nicLists {
		c.checkAs(t, func(r Row) string {
			return fmt.Sprintln(r.Name, r.MACs, r.Address, r.Gateway, r.Address6, r.Gateway6, r.BMC, r.BondMACs,
				sortedPairs(r.OtherAddresses), sortedPairs(r.DHCP))
		})
	}
}

func TestKnownMachinesAreNotJoined(t *testing.T) {
	t.Parallel()
	file := withMACs.Replace("dhcp-host=M1,a\ndhcp-host=M2,a")
	list, err := ReadWith([]byte(file), Options{MachineOf: func(mac string) string { return mac }})
	if err != nil || len(list.Rows) != 2 {
		t.Errorf("got %+v, %v; want two rows", list, err)
	}
}
