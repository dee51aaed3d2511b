package netboot

// dropReason explains why a request gets no response. The placeholders in text and fix are filled in by
// describe.
type dropReason struct {
	kind     string // permanent: the API shows it
	problem  bool   // false if it is part of normal operation
	timeline bool   // the client's timeline gets an event
	logged   bool   // the caller logs it, with details
	text     string
	fix      string
}

// dropReasons has every reason, by the name that the code drops a request with. In mode dhcp, most names are
// also the end of a released counter ("dhcp.drop.NAME"), so they must not change.
//
// After a change, go test ./netboot -run DropReason -update-drops rewrites docs/reference/drops.md.
var dropReasons = map[string]*dropReason{
	// Networks and relays.
	"unknown relay": {
		kind: "unknown-relay", problem: true, timeline: true,
		text: "relay {relay} forwards requests to {interface} from a network that is not served, probably {subnet}",
		fix:  "check the subnet size and gateway, then run: lpmos network add {subnet} {flags}",
	},
	"relay not listed": {
		kind: "relay-not-listed", problem: true, timeline: true,
		text: "relay {relay} forwards requests for {network}, but is not in that network's relays setting",
		fix:  "if the relay is yours, run: lpmos network set {network} --relays {relays}",
	},
	"invalid relay": {
		kind: "invalid-relay", problem: true, timeline: true,
		text: "cannot respond to relay {relay} on {interface}: its address belongs to this node or is not a host address, " +
			"or its link selection option points to a directly attached network",
		fix: "configure the relay to use its own address in the clients' network as the gateway address (giaddr)",
	},
	"foreign client": {
		kind: "foreign-client", timeline: true,
		text: "a client on {interface} uses an address outside the networks that are served there",
		fix:  "check the client's VLAN and static IP, or serve its network with lpmos network add SUBNET",
	},
	"unserved source": {
		kind: "unserved-source", problem: true, timeline: true,
		text: "{source} sends TFTP or proxyDHCP requests to {interface} from a network that is not served",
		fix: "serve its network with lpmos network add SUBNET. " +
			"If {source} is a NAT address, exempt traffic to this node from NAT",
	},
	"wrong TFTP server": {
		kind: "wrong-tftp-server", problem: true, timeline: true,
		text: "a client in {network} sends TFTP requests to this node's address for a different network",
		fix:  "set the next server (option 66) in the client's DHCP server to this node's address for {network}",
	},
	"behind NAT": {
		kind: "behind-nat", problem: true, timeline: true,
		text: "boot requests arrive from {source} instead of the machine's own address: the machine is behind NAT",
		fix:  "exempt traffic to this node from NAT on {source}, or run a node in the machine's network",
	},
	"other interface": {
		kind: "other-interface",
		text: "a request for {interface} arrived through a different interface",
		fix:  "to serve that interface, add it to interfaces in the configuration file",
	},

	// Addresses.
	"no range": {
		kind: "no-range", timeline: true,
		text: "{network} has no DHCP range, so only clients with a reservation or a static IP are served",
		fix: "to serve this client, run lpmos machine set MACHINE --address IP; " +
			"to serve all clients, run lpmos network set {network} --range FIRST-LAST",
	},
	"settings changed": {
		kind: "settings-changed", timeline: true,
		text: "the settings of {network} changed while the request was in progress; the client will retry",
	},
	"no address left": { // noAddress records the event, which becomes a stall
		kind: "range-full", problem: true, logged: true,
		text: "the DHCP range of {network} has no free addresses",
		fix:  "expand the range with lpmos network set {network} --range FIRST-LAST, or run lpmos lease release ADDRESS",
	},
	"beside another server": {
		kind: "paused", problem: true, timeline: true,
		text: "new clients are not assigned addresses on {interface} while another DHCP server is running there",
		fix: "stop the server shown in lpmos status, or set mode: proxy or beside_other_server: true " +
			"for the interface",
	},
	"looking for other servers": { // dropPaused records the event
		kind: "checking-for-servers",
		text: "the node is checking for other DHCP servers on {interface} before serving new clients; clients will retry",
	},
	"lease not stored": {
		kind: "lease-not-stored", problem: true, logged: true, timeline: true,
		text: "a lease in {network} could not be written to disk",
		fix:  "free up space in the data directory or repair its disk; see the node log for the error",
	},
	"decline of a kept address": {
		kind: "reservation-in-use", problem: true, timeline: true,
		text: "a machine in {network} declined its reserved address because another host is using it",
		fix:  "remove the address from the other host, or run lpmos machine set MACHINE --address IP",
	},
	"unknown client": {
		kind: "unknown-lease", timeline: true,
		text: "a client in {network} tried to renew a lease that this node did not issue",
		fix:  "to take over another server's clients, run lpmos machine import FILE --adopt",
	},

	// Other nodes and servers. Where they respond, the timeline shows that instead.
	"left to another node": {
		kind: "left-to-another-node",
		text: "another node handles the client's first request in {network}; this node responds if the client retries",
	},
	"not this node's to lend": {
		kind: "address-not-leasable", timeline: true,
		text: "a client in {network} tried to renew an address outside the DHCP range or in another node's share of the range",
		fix:  "if the client must keep the address, reserve it with lpmos machine set MACHINE --address IP",
	},
	"listening for other nodes": {
		kind: "starting", timeline: true,
		text: "the node just started and is discovering other nodes in {network}; the client will retry",
	},
	"node probe": {
		kind: "node-probe",
		text: "an LPMOS node checked for other DHCP servers on {interface}",
	},
	"other server": {
		kind: "took-another-offer",
		text: "a client in {network} accepted an offer from another node or DHCP server",
	},
	"decline not ours": {
		kind: "foreign-decline",
		text: "a client in {network} declined an address that this node did not offer to it",
	},
	"release not ours": {
		kind: "foreign-release",
		text: "a client in {network} released an address that this node did not lease to it",
	},

	// What to boot.
	"not a netboot": {
		kind: "not-a-netboot",
		text: "{interface} is in proxy mode and responds only to network boot requests",
		fix:  "to assign addresses too, set mode: dhcp for the interface",
	},
	"next server": {
		kind: "next-server", timeline: true,
		text: "a client in {network} boots from the server set in next_server",
		fix:  "to boot the client from LPMOS, remove next_server from the machine, its reservation or the network",
	},
	"not listed": { // proxyReply records the event, as for the next reason
		kind: "not-listed",
		text: "{network} has only_listed set, and the client is not a listed machine",
		fix:  "to boot the client, run lpmos machine add NAME --mac MAC, or lpmos network set {network} --only-listed=false",
	},
	"no boot file": {
		kind: "no-boot-file",
		text: "a client in {network} has nothing to boot, or there is no bootloader for its firmware",
		fix:  "run lpmos watch MAC to see the cause; if the firmware is unsupported, select another boot mode in the firmware setup",
	},
	"wrong address": {
		kind: "wrong-address", problem: true, timeline: true,
		text: "{source} requested the boot script of a machine that has a different address",
		fix: "if this is the machine's address, run lpmos machine set MACHINE --address {source}. " +
			"If it is a NAT address, exempt traffic to this node from NAT",
	},
	"invalid script URL": {
		kind: "invalid-script-url", problem: true, logged: true, timeline: true,
		text: "{source} requested a boot script with a URL that has expired or was issued to another client",
		fix:  "reboot the machine. If it happens again, check the nodes' clocks and look for NAT or an HTTP proxy",
	},

	// IPv6.
	"unserved IPv6 network": {
		kind: "unserved-ipv6-network", problem: true, timeline: true,
		text: "relay {source} forwards DHCPv6 boot requests to {interface} from {subnet}, which is not served",
		fix:  "add {subnet} to the interface's ipv6 setting in the configuration file, and restart the node",
	},
	"no MAC over IPv6": {
		kind: "no-mac-over-ipv6", problem: true,
		text: "the MAC address of a client in {network} is unknown, because its link-local address is not made from it",
		fix:  "enable DHCPv6 option 79 (client link-layer address) on the relay",
	},
	"wrong IPv6 address": {
		kind: "wrong-ipv6-address", problem: true, timeline: true,
		text: "{source} requested a boot script, but is not the address of that MAC in a served IPv6 network",
		fix: "remove the boot file from any other DHCPv6 server on that network, exempt traffic to this node from NAT, " +
			"and list the network in the interface's ipv6 setting",
	},
	"not booted over IPv6": {
		kind: "not-booted-over-ipv6", timeline: true,
		text: "a client in {network} is left to other servers, because of only_listed or next_server",
		fix:  "to boot the client, run lpmos machine add NAME --mac MAC, and remove its next_server if it has one",
	},
	"iPXE over IPv6": {
		kind: "ipxe-over-ipv6",
		text: "a client in {network} runs iPXE, which is answered only over IPv4",
	},
	"iPXE without IPv4": {
		kind: "ipxe-without-ipv4", timeline: true,
		text: "a client in {network} runs iPXE, which is answered only over IPv4, and {interface} serves only IPv6",
		fix:  "select the firmware's own IPv6 PXE or HTTP boot entry instead of the NIC's iPXE ROM",
	},
	"BIOS without IPv4": {
		kind: "bios-without-ipv4", timeline: true,
		text: "a client boots in BIOS mode, which has no PXE over IPv6, and {interface} serves only IPv6",
		fix:  "select UEFI mode in the firmware setup, or serve IPv4 too with mode: dhcp or mode: proxy",
	},
	"UEFI without IPv4": {
		kind: "uefi-without-ipv4", timeline: true,
		text: "a client tries to boot over IPv4, and {interface} serves only IPv6",
		fix:  "if it does not try IPv6 next, enable IPv6 PXE in the firmware setup. It boots faster if IPv6 comes first",
	},

	// Load.
	"too many strangers": {
		kind: "rate-limited", problem: true, timeline: true,
		text: "requests from unknown clients in {network} exceed the rate limit",
		fix:  "clients will retry. If this persists, look for a switching loop or a host that is flooding the network",
	},
	"busy": {
		kind: "overloaded", problem: true, timeline: true,
		text: "too many requests are in progress on {interface}",
		fix:  "clients will retry. If this persists, move data_dir to a faster disk or add a node",
	},
	"probes busy": {
		kind: "probes-busy", problem: true, timeline: true,
		text: "too many address conflict checks are in progress in {network}",
		fix:  "clients will retry. If this persists and no host has a static IP in the DHCP range, set no_probe: true for the interface",
	},
	"asks again while it waits": {
		kind: "duplicate",
		text: "a client in {network} repeated a request that is still in progress",
	},
	"send failed": {
		kind: "send-failed", problem: true, logged: true, timeline: true,
		text: "a response could not be sent on {interface}",
		fix:  "add a route from the node to the relay through that interface and check the firewall; see the node log for the error",
	},
	"panic": {
		kind: "internal-error", problem: true, logged: true,
		text: "a request on {interface} triggered a bug in LPMOS",
		fix:  "report the bug and attach a support bundle (sudo lpmos support)",
	},

	// Packets that cannot be served.
	"malformed": {
		kind: "malformed",
		text: "a packet on {interface} is not valid DHCP",
		fix:  "if a machine does not boot, update its NIC firmware",
	},
	"not a request": {
		kind: "not-a-request",
		text: "another server's response arrived at the server port on {interface}",
	},
	"too many hops": {
		kind: "relay-loop", problem: true, timeline: true,
		text: "a request on {interface} passed through more than 16 relays",
		fix:  "point each relay (ip helper-address) at the nodes, not at another relay",
	},
	"bootp": {
		kind: "bootp", timeline: true,
		text: "a client on {interface} uses BOOTP, which is not supported",
		fix:  "set the client's boot protocol to DHCP or PXE",
	},
	dropInfiniBand: {
		kind: "infiniband", problem: true, logged: true,
		text: "a client on {interface} uses InfiniBand, which is not supported",
		fix:  "boot the client from an Ethernet NIC",
	},
	dropCard: {
		kind: "invalid-mac", problem: true, logged: true,
		text: "a client on {interface} has no valid Ethernet address",
		fix:  "restore the NIC's MAC address with the vendor's tool",
	},
	"message type": {
		kind: "unsupported-message", timeline: true,
		text: "a client in {network} sent a DHCP message type that is not supported, such as a lease query",
	},
	"request without address": {
		kind: "request-without-address", timeline: true,
		text: "a client in {network} sent a DHCPREQUEST without a requested address",
		fix:  "update the client's firmware or DHCP software",
	},
	"inform without address": {
		kind: "inform-without-address", timeline: true,
		text: "a client in {network} sent a DHCPINFORM without its own address",
		fix:  "update the client's firmware or DHCP software",
	},
}
