package cloudinit

import "strings"

// This file lists the keys of version 2. Those that are not marked as newer are known to netplan 0.106,
// against which TestNetplanKnowsOurKeys holds them.

// devices are the keys that hold interfaces by their names.
var devices = []string{"ethernets", "bonds", "bridges", "vlans", "wifis", "tunnels", "vrfs", "modems", "dummy-devices", "virtual-ethernets", "nm-devices"}

var netplanFile = mappingOf("version: 2", keys{
	"version":           aNumber,
	"renderer":          aRenderer,
	"openvswitch":       globalSwitchSettings,
	"ethernets":         devicesOf("eno1", "dhcp4: true", anyDevice, physicalDevice, ethernet),
	"wifis":             devicesOf("wlan0", "dhcp4: true", anyDevice, physicalDevice, wifi),
	"modems":            devicesOf("cdc-wdm0", "apn: internet", anyDevice, physicalDevice, modem),
	"bonds":             devicesOf("bond0", "interfaces: [eno1, eno2]", anyDevice, bond),
	"bridges":           devicesOf("br0", "interfaces: [eno1]", anyDevice, bridge),
	"vlans":             devicesOf("vlan20", "id: 20, link: eno1", anyDevice, vlan),
	"tunnels":           devicesOf("gre1", "mode: gre", anyDevice, tunnel, vxlan, wireGuard),
	"vrfs":              devicesOf("blue", "table: 10", newerBut(anyDevice, "renderer networkmanager routes routing-policy"), vrf),
	"nm-devices":        devicesOf("vpn0", "renderer: NetworkManager", anyDevice, physicalDevice, ethernet),
	"dummy-devices":     newer(devicesOf("dummy0", "addresses: [192.0.2.5/32]", anyDevice)),
	"virtual-ethernets": newer(devicesOf("veth0", "peer: veth1", anyDevice, keys{"peer": aName})),
})

func devicesOf(name, settings string, groups ...keys) *shape {
	return &shape{
		want: "a mapping of names to interfaces, such as " + name + ": {" + settings + "}",
		keys: keys{"renderer": aRenderer},
		each: mappingOf("{"+settings+"} or {}", groups...),
	}
}

var (
	aRenderer = oneOf("networkd NetworkManager")
	someNames = listOf(aName, "[eno1, eno2]")
	freeTexts = &shape{want: "a mapping, such as {name: value}", each: aText}
)

var anyDevice = mappingOf("",
	all(aSwitch, "dhcp4 dhcp6 accept-ra critical optional ignore-carrier ipv6-privacy neigh-suppress"),
	all(aNumber, "mtu ipv6-mtu"),
	all(dhcpOverrides, "dhcp4-overrides dhcp6-overrides"),
	all(newer(aSwitch), "hairpin port-mac-learning"),
	keys{
		"renderer":                aRenderer,
		"addresses":               listOf(anAddress, "[192.0.2.5/24]"),
		"gateway4":                anIPv4,
		"gateway6":                anIPv6,
		"nameservers":             nameservers,
		"routes":                  listOf(route, "[{to: default, via: 192.0.2.1}]"),
		"routing-policy":          listOf(rule, "[{from: 192.0.2.0/24, table: 10}]"),
		"macaddress":              aMAC.orLater("permanent random stable stable-ssid preserve"),
		"activation-mode":         oneOf("manual off"),
		"dhcp-identifier":         oneOf("duid mac").anyCase(),
		"link-local":              listOf(oneOf("ipv4 ipv6").anyCase(), "[ipv6] or []"),
		"optional-addresses":      listOf(oneOf("ipv4-ll ipv6-ra dhcp4 dhcp6 static").anyCase(), "[dhcp6]"),
		"ipv6-address-generation": oneOf("eui64 stable-privacy"),
		"ipv6-address-token":      &shape{want: `an IPv6 interface identifier, such as "::2"`, valid: isIPv6},
		"networkmanager":          managerSettings,
		"openvswitch":             switchSettings,
		"ra-overrides":            newer(mappingOf("{use-dns: false}", keys{"use-dns": aSwitch, "use-domains": aText, "table": aNumber})),
	}).keys

var anAddress = &shape{
	want: aPrefix.want, valid: aPrefix.valid, tolerated: aPrefix.tolerated, later: aPrefix.later,
	name: aPrefix,
	each: mappingOf("{label: eno1:1}", keys{
		"label":                       aText,
		"lifetime":                    oneOf("0 forever").anyCase(),
		"duplicate-address-detection": newer(aText),
	}),
}

var nameservers = mappingOf("{addresses: [192.0.2.53]}", keys{
	"addresses": listOf(anIP, "[192.0.2.53]"),
	"search":    listOf(aText, "[example.com]"),
})

var dhcpOverrides = mappingOf("{use-dns: false}",
	all(aSwitch, "use-dns use-ntp use-mtu use-routes use-hostname send-hostname"),
	keys{"hostname": aText, "use-domains": aText, "route-metric": aNumber})

var route = mappingOf("{to: default, via: 192.0.2.1}",
	all(aNumber, "metric table mtu congestion-window advertised-receive-window"),
	keys{
		"to":             aTarget,
		"via":            aRouter,
		"from":           aNetwork,
		"on-link":        aSwitch,
		"scope":          oneOf("global link host").anyCase(),
		"type":           oneOf("unicast anycast blackhole broadcast local multicast nat prohibit throw unreachable xresolve").anyCase(),
		"advertised-mss": newer(aNumber),
	})

var rule = mappingOf("{from: 192.0.2.0/24, table: 10}",
	all(aNetwork, "from to"),
	all(aNumber, "table priority mark"),
	keys{"type-of-service": upTo(255)})

var physicalDevice = mappingOf("",
	all(aSwitch, `wakeonlan emit-lldp receive-checksum-offload transmit-checksum-offload tcp-segmentation-offload
		tcp6-segmentation-offload generic-segmentation-offload generic-receive-offload large-receive-offload`),
	keys{
		"set-name": aText,
		"match": mappingOf(`{macaddress: "52:54:00:12:34:56"}`, keys{
			"name":       aName,
			"macaddress": aMAC,
			"driver":     &shape{want: "a name without spaces, or a list of names", valid: hasNoSpace, item: &shape{want: aName.want, valid: hasNoSpace}},
		}),
		"wakeonwlan": listOf(oneOf("default any disconnect magic_pkt gtk_rekey_failure eap_identity_req four_way_handshake rfkill_release tcp").anyCase(), "[magic_pkt]"),
	}).keys

func hasNoSpace(s string) bool { return !strings.Contains(s, " ") }

var ethernet = keys{
	"auth":                           authentication,
	"link":                           aName,
	"virtual-function-count":         aNumber,
	"embedded-switch-mode":           oneOf("switchdev legacy"),
	"delay-virtual-functions-rebind": aSwitch,
	"infiniband-mode":                oneOf("datagram connected"),
}

var authentication = mappingOf("{key-management: 802.1x, method: tls}",
	all(aText, "identity anonymous-identity ca-certificate client-certificate client-key phase2-auth"),
	all(aSecret, "password client-key-password"),
	keys{
		"key-management": oneOf("none psk eap 802.1x").orLater("sae psk-sha256 eap-sha256 eap-suite-b-192"),
		"method":         oneOf("tls peap ttls").orLater("leap pwd"),
	})

var wifi = keys{
	"auth":              authentication,
	"regulatory-domain": aText,
	"access-points": &shape{
		want: "a mapping of SSIDs to settings, such as office: {password: …}",
		each: mappingOf("{password: …} or {}", keys{
			"password":       aSecret,
			"auth":           authentication,
			"mode":           oneOf("infrastructure adhoc ap"),
			"band":           oneOf("2.4GHz 5GHz 2.4G 5G").orLater("6GHz 6G"),
			"channel":        aNumber,
			"bssid":          aMAC,
			"hidden":         aSwitch,
			"networkmanager": managerSettings,
		}),
	},
}

var modem = mappingOf("",
	all(aText, "apn device-id network-id number sim-id sim-operator-id username"),
	all(aSecret, "password pin"),
	keys{"auto-config": aSwitch}).keys

var bond = keys{
	"interfaces": someNames,
	"parameters": mappingOf("{mode: 802.3ad}",
		all(aTime, "mii-monitor-interval arp-interval up-delay down-delay learn-packet-interval"),
		all(aNumber, "min-links gratuitous-arp gratuitious-arp packets-per-member packets-per-slave resend-igmp"),
		all(aSwitch, "all-members-active all-slaves-active"),
		keys{
			"mode":                    oneOf("802.3ad active-backup balance-rr balance-xor balance-tlb balance-alb broadcast balance-tcp balance-slb"),
			"lacp-rate":               oneOf("slow fast").unchecked(),
			"transmit-hash-policy":    oneOf("layer2 layer2+3 layer3+4 encap2+3 encap3+4").unchecked(),
			"ad-select":               oneOf("stable bandwidth count").unchecked(),
			"arp-validate":            oneOf("none active backup all").unchecked(),
			"arp-all-targets":         oneOf("any all").unchecked(),
			"fail-over-mac-policy":    oneOf("none active follow").unchecked(),
			"primary-reselect-policy": oneOf("always better failure").unchecked(),
			"primary":                 aName,
			"arp-ip-targets":          listOf(anIPv4, "[192.0.2.1]"),
			"arp-ip-target":           newer(&shape{want: "an IP address or a list of IP addresses", valid: isAnything, item: aText}),
		}),
}

var bridge = keys{
	"interfaces": someNames,
	"parameters": mappingOf("{stp: false}",
		all(aTime, "ageing-time aging-time forward-delay hello-time max-age"),
		keys{
			"stp":           aSwitch,
			"priority":      aNumber,
			"path-cost":     &shape{want: "a mapping, such as {eno1: 100}", each: aNumber},
			"port-priority": &shape{want: "a mapping, such as {eno1: 32}", each: upTo(63)},
		}),
}

var vlan = keys{"id": upTo(4094), "link": aName, "renderer": oneOf("networkd NetworkManager sriov")}

var vrf = keys{"interfaces": someNames, "table": aNumber}

var tunnel = keys{
	"mode":   oneOf("gre gretap ipip sit isatap vti ip6gre ip6gretap ip6ip6 ipip6 vti6 vxlan wireguard"),
	"local":  anIP,
	"remote": anIP,
	"ttl":    aNumber,
	"key":    tunnelKeys,
	"keys":   tunnelKeys,
}

var tunnelKeys = &shape{
	want: "a key, or a mapping such as {input: 1, output: 2}", valid: isAnything, secret: true,
	keys: keys{"input": aSecret, "output": aSecret, "private": aSecret, "private-key-flags": newer(listOf(aText, "[agent-owned]"))},
}

var vxlan = mappingOf("",
	all(aNumber, "id ageing aging limit type-of-service flow-label"),
	all(aSwitch, "mac-learning arp-proxy short-circuit do-not-fragment"),
	keys{
		"link":          aName,
		"port-range":    listOf(aNumber, "[4000, 4100]"),
		"notifications": listOf(oneOf("l2-miss l3-miss").anyCase(), "[l2-miss]"),
		"checksums":     listOf(oneOf("udp zero-udp6-tx zero-udp6-rx remote-tx remote-rx").anyCase(), "[udp]"),
		"extensions":    listOf(oneOf("group-policy generic-protocol").anyCase(), "[group-policy]"),
	}).keys

var wireGuard = keys{
	"port": aNumber,
	"mark": aNumber,
	"peers": listOf(mappingOf("{keys: {public: …}, allowed-ips: [192.0.2.0/24]}", keys{
		"keys":        mappingOf("{public: …}", all(aSecret, "public shared")),
		"allowed-ips": listOf(anAllowedPrefix, "[192.0.2.0/24]"),
		"endpoint":    anEndpoint,
		"keepalive":   upTo(65535),
	}), "[{keys: {public: …}, allowed-ips: [192.0.2.0/24]}]"),
}

var managerSettings = mappingOf("{name: office}", all(aText, "name uuid stable-id device"), keys{"passthrough": freeTexts})

var (
	switchProtocols = listOf(oneOf("OpenFlow10 OpenFlow11 OpenFlow12 OpenFlow13 OpenFlow14 OpenFlow15 OpenFlow16"), "[OpenFlow13]")
	aController     = &shape{want: "a target, such as tcp:192.0.2.1:6653 or unix:/run/socket", valid: isController}

	switchSettings = mappingOf("{}",
		all(freeTexts, "external-ids other-config"),
		all(aSwitch, "mcast-snooping rstp"),
		keys{
			"lacp":      oneOf("active passive off"),
			"fail-mode": oneOf("standalone secure"),
			"protocols": switchProtocols,
			"controller": mappingOf(`{addresses: ["tcp:192.0.2.1:6653"]}`, keys{
				"addresses":       listOf(aController, `["tcp:192.0.2.1:6653"]`),
				"connection-mode": oneOf("in-band out-of-band"),
			}),
		})

	globalSwitchSettings = mappingOf("{protocols: [OpenFlow13]}",
		all(freeTexts, "external-ids other-config"),
		keys{
			"protocols": switchProtocols,
			"ports":     listOf(listOf(aText, "[patch0, patch1]"), "[[patch0, patch1]]"),
			"ssl":       mappingOf("{ca-cert: /etc/ca.pem}", all(aText, "ca-cert certificate private-key")),
		})
)
