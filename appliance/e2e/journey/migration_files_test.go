//go:build system

package journey

import (
	"fmt"
	"strings"
)

// The files of the servers that LPMOS replaces. Each has 50 hosts, whose features vary with different periods so
// that they meet in many combinations. Every seventh host is behind a relay, and every tenth has a second NIC.

// oldHost is a host's number, from 0 to oldHosts-1.
type oldHost int

const oldHosts oldHost = 50

func (h oldHost) mac(nic int) string { return fmt.Sprintf("52:54:00:77:%02x:%02x", nic, int(h)) }
func (h oldHost) isRelayed() bool    { return h%7 == 6 }
func (h oldHost) isBond() bool       { return h%20 == 1 }

func (h oldHost) nics() int {
	if h%10 == 1 {
		return 2
	}
	return 1
}

func (h oldHost) net() string {
	if h.isRelayed() {
		return "10.9.0"
	}
	return "10.2.0"
}

// ip is inside the node's range for the last hosts.
func (h oldHost) ip(nic int) string {
	if h.isBond() {
		nic = 0
	}
	return fmt.Sprintf("%s.%d", h.net(), 60+int(h)+100*nic)
}

// pick cycles through the choices, in which NET and NAME are replaced.
func (h oldHost) pick(choices ...string) string {
	return strings.NewReplacer("NET", h.net(), "NAME", fmt.Sprint("Srv-", h)).Replace(choices[int(h)%len(choices)])
}

func iscFile() string {
	var inSubnet, global strings.Builder
	for h := range oldHosts {
		out := &global
		if h%8 == 2 && !h.isRelayed() {
			out = &inSubnet
		}
		text := "group { " + h.pick("", "use-host-decl-names on;", "option domain-name-servers 10.5.0.1, 10.5.0.2;",
			`option domain-name "group.test"; use-host-decl-names on;`, "option routers NET.253; option interface-mtu 9000;", "")
		for nic := range h.nics() {
			text += fmt.Sprintf("\n  host decl-%d-%d { hardware ethernet %s; fixed-address %s; %s %s }", h, nic, h.mac(nic), h.ip(nic),
				h.pick("", `option host-name "NAME";`, `supersede host-name = "NAME.lab.test";`, "", "option host-name = host-decl-name;"),
				h.pick("", "option routers NET.254, NET.252;", "supersede domain-name-servers = 0a:06:00:01:0a:06:00:02;", "",
					`option rack "NAME";`, "default-lease-time 100000;", "", `option domain-name "own.test";`, "", "", ""))
		}
		out.WriteString(text + "\n}\n")
	}
	return `authoritative; default-lease-time 20; min-lease-time 10;
option rack code 224 = text;
option domain-name "global.test"; option ntp-servers 10.2.0.123;
class "pxe" { match if substring(option vendor-class-identifier, 0, 9) = "PXEClient"; filename "pxelinux.0"; }
subnet 10.9.0.0 netmask 255.255.255.0 { option routers 10.9.0.1; option time-offset 3600; }
shared-network lan {
  option domain-name-servers 10.2.0.53; option domain-name "lab.test";
  subnet 10.2.0.0 netmask 255.255.255.0 {
    option routers 10.2.0.1; option domain-search "lab.test", "corp.test";
    pool { range 10.2.0.230 10.2.0.240; option domain-name-servers 10.7.7.7; }
` + inSubnet.String() + "}}\n" + global.String()
}

func dnsmasqFile() string {
	var hosts strings.Builder
	for h := range oldHosts {
		rest := h.pick(",NAME", ",NAME", ",NAME.lab.test", "", ",NAME.other.test") +
			h.pick("", ",set:edge", ",set:db", ",set:db,set:edge", ",set:isolated", ",set:self") + h.pick("", "", ",infinite", ",45m")
		if h.isBond() {
			hosts.WriteString("dhcp-host=" + h.mac(0) + "," + h.mac(1) + "," + h.ip(0) + rest + "\n")
			continue
		}
		for nic := range h.nics() {
			hosts.WriteString("dhcp-host=" + h.mac(nic) + "," + h.ip(nic) + rest + "\n")
		}
	}
	return hosts.String() + `no-resolv
no-hosts
listen-address=10.2.0.2
dhcp-authoritative
domain=lab.test
domain=Far.test,10.9.0.0/24
dhcp-range=set:near,10.2.0.230,10.2.0.240,2m
dhcp-range=set:far,10.9.0.0,static,255.255.255.0,12h
tag-if=set:both,tag:db,tag:edge
dhcp-option=option:T1,10
dhcp-option=option:T2,15
dhcp-option=tag:db,option:dns-server,10.5.0.1,10.5.0.2
dhcp-option=tag:both,6,10.2.0.53 # the later line wins
dhcp-option=tag:edge,tag:!far,option:router,10.2.0.254
dhcp-option=tag:isolated,3
dhcp-option=tag:self,tag:near,6,0.0.0.0,10.5.0.9
dhcp-option=tag:far,option:router,10.9.0.1
dhcp-option=far,6,10.9.0.53
dhcp-option=tag:db,option:domain-name,"db.test"
dhcp-option=tag:known,option:ntp-server,10.2.0.123
dhcp-option=tag:edge,224,"rack #7"
dhcp-match=set:efi,option:client-arch,7
dhcp-boot=tag:efi,ipxe.efi
`
}

func keaFile() string {
	reservations := map[string][]string{}
	for h := range oldHosts {
		place := h.net()
		if h%9 == 4 && h.nics() == 1 {
			place = "global"
		}
		for nic := range h.nics() {
			reservations[place] = append(reservations[place], fmt.Sprintf(
				`{"hw-address": %q, "ip-address": %q, "hostname": %q, "client-classes": [%s], "option-data": [%s]}`,
				h.mac(nic), h.ip(nic), h.pick("NAME.lab.test.", "NAME", "NAME.far.test", "", "NAME.lab.test"), h.pick("", `"db"`, "", ""),
				h.pick("", `{"name": "routers", "data": "NET.254, NET.252"}`, `{"code": 6, "csv-format": false, "data": "0A060001"}`, "",
					`{"name": "host-name", "data": "option-NAME"}`, `{"name": "rack", "data": "r7"}`, "", `{"code": 15, "data": "own.test"}`,
					"", "", "")))
		}
	}
	list := func(place string) string { return `"reservations": [` + strings.Join(reservations[place], ",\n") + "]" }
	return `{"Dhcp4": {"interfaces-config": {"interfaces": ["lan"]}, "lease-database": {"type": "memfile", "persist": false},
"valid-lifetime": 20, "reservations-global": true, "ip-reservations-unique": false,
"option-def": [{"name": "rack", "code": 224, "type": "string"}],
"option-data": [{"name": "domain-name-servers", "data": "10.4.0.1"}, {"name": "domain-name", "data": "global.test"}],
"client-classes": [{"name": "db", "option-data": [{"code": 6, "data": "10.5.0.1"}, {"code": 15, "data": "db.test"}]}],
"shared-networks": [{"name": "lan", "option-data": [{"code": 6, "data": "10.2.0.53"}], "subnet4": [{"id": 1, "subnet": "10.2.0.0/24",
  "pools": [{"pool": "10.2.0.90 - 10.2.0.99", "option-data": [{"code": 6, "data": "10.7.7.7"}]}],
  "option-data": [{"name": "routers", "data": "10.2.0.1"}, {"name": "ntp-servers", "data": "10.2.0.123"}], ` + list("10.2.0") + `}]}],
"subnet4": [{"id": 2, "subnet": "10.9.0.0/24", "ddns-qualifying-suffix": "far.test", "valid-lifetime": 3600,
  "option-data": [{"name": "routers", "data": "10.9.0.1"}], ` + list("10.9.0") + "}],\n" + list("global") + "}}\n"
}
