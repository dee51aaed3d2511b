package hostlist

import "testing"

// Lists in the shapes that other programs keep them in.
var nestedLists = []listCase{
	{"one list for each role", "masters:\n  - {name: a, mac: M1}\nnodes:\n  - {name: b, mac: M2}\nworkers:\n  - {name: c, mac: M3}", "2 a M1; 4 b M2; 6 c M3", `"masters", "workers" have MAC addresses`},
	{"roles in JSON", `{"name":"prod","masters":[{"name":"a","mac":"M1"}],"workers":[{"name":"b","serial":"S2"}]}`, "1 a M1; 1 b S2", `"masters", "workers"`},
	{"roles by name", "compute:\n  a: {mac: M1}\nstorage:\n  b: {mac: M2}\n  c: {ip: 10.0.0.7}\nnetwork:\n- {name: d, mac: M3}", "2 a M1; 4 b M2; 5 c 10.0.0.7; 7 d M3", `"network"`},
	{"roles under nodes", "nodes:\n  masters:\n  - {name: a, mac: M1}\n  workers:\n    b: {mac: M2}", "3 a M1; 5 b M2", "nodes.masters"},
	{"racks", "racks:\n- name: r1\n  hosts:\n  - {name: a, mac: M1}\n- name: r2\n  servers: [{name: b, mac: M2}]", "4 a M1; 6 b M2", ""},
	{"switches", "switches:\n- {name: sw, mac: M3}\nnodes:\n- {name: a, mac: M1}\nntp: {servers: [a, b]}", "4 a M1", `sections were skipped: "switches", "ntp"`},
	{"a role without MACs", "masters:\n- {name: a, mac: M1}\nworkers:\n- {name: b}", "2 a M1", `sections were skipped: "workers"`},
	{"a broken host in a role", "workers:\n- {name: a, mac: M1}\n- name: \"b\n- {name: c, mac: M3}", "", "line 3"},
	{"a site with a name", "name: prod\ngpu:\n- {name: a, mac: M1}", "3 a M1", `"gpu"`},
	{"roles of MACs", "masters: [M1]\nworkers: [M2]", "1 M1; 2 M2", `"workers"`},
	{"by MAC", "M1: {name: a}\nM2:\n  name: b", "1 a M1; 2 b M2", ""},
	{"peers in a host's settings", "- name: a\n  context: {hosts: [{name: b, mac: M2}]}", "1 a", `"context"`},
	{"a document that is no host", `{"mac":"M1"}` + "\n" + `{"x":1}`, "1 M1", `"line 2"`},
	{"a pasted manifest", "apiVersion:\u00a0v1\nspec:\n  bootMACAddress:\u00a0M1", "", "non-breaking space"},
	{"a card for management", "- name: a\n  nics: [{name: mgmt, mac: M2, ip: 10.9.0.1}, {mac: M1, ip: 10.0.0.5}]", "1 a M1 M2 10.0.0.5", "rename it to bmc"},
	{"a bond", "- name: a\n  nics: [{name: IPMI1, mac: M3}, {mac: M1}, {name: bond0, ip: 10.0.0.5}]", "1 a M1 10.0.0.5", "(BMC)"},
	{"presets", "presets:\n- {name: p, network: {eth0: {mac: M3}}}\nmachines:\n- {mac: M1}", "4 M1", `sections were skipped: "presets"`},
	{"numbered names", "host1: {mac: M1}\nhost2: {mac: M2}", "1 host1 M1; 2 host2 M2", ""},
	{"parts of a host", "- name: a\n  uplinks: [{name: x, mac: M3}]\n  disks: [{name: sda, serial: S9}]", "1 a", `"uplinks.mac" contains MAC addresses`},

	{"Ironic", `{"nodes":[{"name":"a","driver_info":{"ipmi_address":"10.9.0.1","ipmi_port":6230,"ipmi_username":"admin","ipmi_password":"hunter2","deploy_kernel":"k"},
		"ports":[{"address":"M2","local_link_connection":{"switch_id":"M3"}},{"address":"M1","pxe_enabled":true}]}]}`, "1 a M1 M2 ipmi://10.9.0.1:6230 admin", `"ports.local_link_connection"`},
	{"Ironic with Redfish", "nodes:\n- name: a\n  driver_info: {redfish_address: 'https://10.9.0.1:8000', redfish_system_id: /redfish/v1/Systems/2}\n  ports: [{address: M1}]", "2 a M1 redfish://10.9.0.1:8000/redfish/v1/Systems/2", ""},
	{"Bifrost", "---\n  a:\n    driver_info:\n      power:\n        ipmi_address: 10.9.0.1\n        ipmi_target_address: 1\n    nics:\n      -\n        mac: M1\n    ipv4_address: 10.0.0.5\n    properties: {cpus: 1}\n    name: a\n  b:\n    nics: [{mac: M2}]", "2 a M1 10.0.0.5 10.9.0.1; 13 b M2", `"properties"`},
	{"TripleO", `{"nodes":[{"name":"a","mac":["M1"],"pm_addr":"10.9.0.1","pm_user":"admin","pm_password":"hunter2"}]}`, "1 a M1 10.9.0.1 admin", "only an admin"},
	{"Warewulf", `WW_INTERNAL: 45
nodeprofiles:
  default:
    network devices: {default: {netmask: 255.0.0.0}}
nodes:
  a:
    primary network: net1
    ipmi: {ipaddr: 10.9.0.1, username: root, netmask: 255.255.0.0}
    network devices:
      ib: {type: infiniband, hwaddr: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:0a:0b:0c", ipaddr: 10.2.0.5}
      net0: {hwaddr: M2, ipaddr: 10.1.0.5}
      net1: {hwaddr: M1, ipaddr: 10.0.0.5, netmask: 255.255.255.0, gateway: 10.0.0.1}`, "6 a M1 M2 10.0.0.5/24 10.0.0.1 primary-network=net1 10.9.0.1 root", "net0.ipaddr (other)"},
	{"BlueBanquise", `mg_computes:
  children:
    type_c:
      hosts:
        a:
          bmc: {name: ba, ip4: 10.9.0.1, mac: M3}
          network_interfaces:
            - {interface: ib0, ip4: 10.2.0.5}
            - {interface: eth1, ip4: 10.0.0.5, mac: M1}`, "5 a M1 10.0.0.5 10.9.0.1", `"bmc.mac"`},
	{"Grendel", `[{"name":"a","interfaces":[{"ifname":"x","bmc":true,"mac":"M3","ip":"10.9.0.1/24"},{"ifname":"eno1","mac":"M1","ip":"10.0.0.5/24"}]}]`, "1 a M1 10.0.0.5/24 10.9.0.1", `"interfaces.mac (BMC)"`},
	{"a BMC among cards by name", "- name: a\n  interfaces: {idrac: M3, eth0: M1}", "1 a M1", "interfaces.idrac (BMC)"},
	{"the address of another card", "- name: a\n  mac: M1\n  interfaces: [{mac: M2, ip: 10.1.0.5}]", "1 a M1 M2", "interfaces.ip (other)"},
	{"MAAS without a boot card", `[{"hostname":"a","interface_set":[{"name":"eth0","mac_address":"M1","vlan":{"name":"x"}},{"type":"bridge","mac_address":"M3"}],"blockdevice_set":[{"serial":"S9"}]}]`, "1 a M1", `"blockdevice_set"`},
	{"MAAS with one", `[{"hostname":"a","boot_interface":{"mac_address":"M1"},"interface_set":[{"mac_address":"M2"}]}]`, "1 a M1", "interface_set"},
	{"Metal3", `apiVersion: v1
kind: Secret
metadata: {name: a-bmc}
data: {password: hunter2}
---
apiVersion: metal3.io/v1alpha1
kind: BareMetalHost
metadata:
  name: a
  labels: {rack: r7}
spec:
  bootMACAddress: M1
  bmc: {address: "idrac-virtualmedia://10.9.0.1/redfish/v1/Systems/1"}
  rootDeviceHints: {serialNumber: S9}`, "6 a M1 rack=r7 redfish://10.9.0.1/redfish/v1/Systems/1", `sections were skipped: "Secret a-bmc"`},
	{"a list of manifests", `{"apiVersion":"v1","kind":"List","metadata":{},"items":[{"apiVersion":"v1","kind":"Secret","metadata":{"name":"s"},"data":{"a":"b"}},
		{"apiVersion":"x/v1","kind":"Host","metadata":{"name":"a"},"spec":{"bootMACAddress":"M1"}}]}`, "2 a M1", `"Secret s"`},
	{"an unknown manifest", "apiVersion: x/v1\nkind: Box\nmetadata:\n  name: a\nspec:\n  wiring:\n    left: {mac: M1}", "", `"spec.wiring.left.mac"`},
	{"OpenShift", "apiVersion: v1\nmetadata:\n  name: prod\ncompute:\n- name: worker\nplatform:\n  baremetal:\n    hosts:\n    - {name: a, bootMACAddress: M1}", "9 a M1", `"compute"`},
	{"Tinkerbell", `apiVersion: tinkerbell.org/v1alpha1
kind: Hardware
metadata:
  name: a
spec:
  disks: [{device: /dev/sda}]
  metadata: {instance: {hostname: a, id: M1}}
  interfaces:
  - dhcp:
      hostname: a
      ip: {address: 10.0.0.5, gateway: 10.0.0.1, netmask: 255.255.255.0}
      mac: M1
      name_servers: [10.0.0.2, 10.0.0.3]
    netboot: {allowPXE: true}`, "1 a M1 10.0.0.5/24 10.0.0.1 10.0.0.2 10.0.0.3", `"spec.disks"`},
	{"Tinkerbell's JSON", `{"metadata":{"state":""},"network":{"interfaces":[{"dhcp":{"hostname":"a","mac":"M1","ip":{"address":"10.0.0.5"}}}]}}`, "1 a M1 10.0.0.5", ""},
	{"Ansible", `all:
  vars: {ansible_user: ann}
  children:
    db:
      hosts:
        a:
        b: {ansible_host: b.example.org, mac: M2}
    web:
      hosts:
        a: {ansible_host: 10.0.0.5, mac: M1}
        b: {mac: M2, rack: r7}
        c: {ansible_host: 10.1.0.7, ip: 10.0.0.7, mac: M3}`, "7 b M2 rack=r7; 10 a M1 10.0.0.5; 12 c M3 10.0.0.7", `sections were skipped: "all.vars"`},
	{"Ansible's JSON", `{"_meta":{"hostvars":{"a":{"mac":"M1","note":{"__ansible_unsafe":"{{ x }}"}}}},"web":{"hosts":["a"]}}`, "1 a M1 {{ x }}", `"web"`},
	{"Ansible's INI", "[web]\na ansible_host=10.0.0.5 mac=M1", "", "ansible-inventory -i"},
	{"Ansible's INI with names", "[web]\na\nb", "", "ansible-inventory -i"},
	{"xCAT's stanzas", "# <xCAT data object stanza file>\n\na:\n    objtype=node\n    mac=M1", "", "tabdump mac"},
	{"xCAT's table", "#node,interface,mac,comments,disable\n\"a\",,\"M1\",,", "2 a M1", ""},
	{"no key that is known", `[{"id":"a","hw":"M1"}]`, "", `map one of "id", "hw"`},

	{"Kea's numbers", `{"Dhcp4":{"t1-percent":.5,"reservations":[{"hw-address":"M1"}]}}`, "1 M1", ""},
	{"dhcpd's names", "host a { hardware ethernet M1; fixed-address a.example.org; }\nhost b { hardware ethernet M2; fixed-address 10.0.0.300; }", "1 !; 2 !fixed-address", "is a hostname"},
	{"a host that dhcpd ignores", "host a { hardware ethernet M1; deny booting; }\nhost b { hardware ethernet M2; }", "1 !; 2 b M2", "ignore a host"},
}

func TestNestedLists(t *testing.T) {
	t.Parallel()
	for _, c := range nestedLists {
		t.Run(c.name, c.check)
	}
}
