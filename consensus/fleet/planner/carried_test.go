package planner

import (
	"cmp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

const mac3, mac4 = "52:54:00:00:00:03", "52:54:00:00:00:04"

// rentedServer has a public NIC that leads to the node and to its owner, a bond with a VLAN, and a NIC with DHCP.
func rentedServer() *planning.Machine {
	network := &wire.HostNetwork{
		Links: []wire.HostLink{
			{Name: "bond0.30", Cards: []string{mac3, mac2}, Bond: "802.3ad", LACPRate: "fast", VLAN: 30, MTU: 9000, NoCarrier: true,
				Addresses: []string{"10.0.0.10/24"}, Routes: []wire.LinkRoute{{To: "10.1.0.0/16", Via: "10.0.0.1", Metric: 5}, {To: "10.2.0.0/24"}}},
			{Name: "eth0", Cards: []string{mac1}, MAC: "02:00:00:00:00:aa", Addresses: []string{"203.0.113.10/26", "203.0.113.20/32", "2001:db8::2/64"},
				Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "203.0.113.1", Source: "203.0.113.10"}, {To: "::/0", Via: "fe80::1"}}},
			{Name: "eth3", Cards: []string{mac4}, DHCP: true, RA: true, Leases: []string{"192.168.0.7/24"}},
		},
		DNS: []string{"10.1.0.53", "2001:db8:53::1"}, Search: []string{"example.org"}, SSHPorts: []int{22},
		Session: &wire.SSHSession{Client: "192.0.2.200", Address: "203.0.113.10", Port: 22, ReplyLink: "eth0"},
	}
	inv := &wire.Inventory{Version: wire.InventoryVersion, Host: &wire.Host{Network: network},
		Uplink: &wire.Uplink{Cards: []string{mac1}, Address: "203.0.113.10/26", Gateway: "203.0.113.1", DNS: []string{"10.1.0.53"}},
		Disks:  []wire.Disk{{Name: "sda", Serial: "DISK", SizeBytes: 100 << 30, LogicalSector: 512}}}
	for _, mac := range []string{mac1, mac2, mac3, mac4} {
		inv.NICs = append(inv.NICs, wire.NIC{MAC: mac, Link: true})
	}
	return &planning.Machine{Name: "web", AgentMAC: mac1, AddressCard: mac1, Inventory: inv}
}

func imageWith(config wire.Configurer) *planning.Image {
	return &planning.Image{Name: "os", OSType: "debian", SizeBytes: 1 << 30, Sector: 512, Facts: &wire.ImageFacts{Table: "gpt", Config: config}}
}

func TestTheHostsNetworkIsCarriedOver(t *testing.T) {
	t.Parallel()
	const want = `version: 2
ethernets:
  nic1:
    match: {macaddress: "52:54:00:00:00:01"}
    set-name: nic1
    macaddress: "02:00:00:00:00:aa"
    addresses: ["203.0.113.10/26","203.0.113.20/32","2001:db8::2/64"]
    routes:
      - {to: 0.0.0.0/0, via: "203.0.113.1", from: "203.0.113.10"}
      - {to: "::/0", via: "fe80::1"}
    nameservers: {addresses: ["2001:db8:53::1"], search: ["example.org"]}
  nic2:
    match: {macaddress: "52:54:00:00:00:03"}
    set-name: nic2
    mtu: 9000
  nic3:
    match: {macaddress: "52:54:00:00:00:02"}
    set-name: nic3
    mtu: 9000
  nic4:
    match: {macaddress: "52:54:00:00:00:04"}
    set-name: nic4
    dhcp4: true
    dhcp-identifier: mac
    dhcp4-overrides: {route-metric: 2002}
    accept-ra: true
bonds:
  bond0:
    interfaces: [nic2, nic3]
    macaddress: "52:54:00:00:00:03"
    parameters: {mode: 802.3ad, mii-monitor-interval: 100, lacp-rate: fast}
    mtu: 9000
vlans:
  bond0.30:
    id: 30
    link: bond0
    optional: true
    mtu: 9000
    addresses: ["10.0.0.10/24"]
    routes:
      - {to: 10.2.0.0/24, via: "0.0.0.0", scope: link}
      - {to: 10.1.0.0/16, via: "10.0.0.1", metric: 5}
    nameservers: {addresses: ["10.1.0.53"], search: ["example.org"]}
`
	m := rentedServer()
	p, err := Make(planning.Input{Machine: m, Image: imageWith(wire.ConfigCloudInit)})
	if err != nil || p.FirstBoot.NetworkConfig != want {
		t.Fatalf("got error %v and\n%s\nwant\n%s", err, p.FirstBoot.NetworkConfig, want)
	}

	// The booted agent has other names and link states, and may report through another NIC.
	m.AgentMAC, m.AddressCard = mac2, mac2
	for i := range m.Inventory.NICs {
		m.Inventory.NICs[i].Name, m.Inventory.NICs[i].Link = "other", false
	}
	booted, err := Make(planning.Input{Machine: m, Image: imageWith(wire.ConfigCloudInit)})
	if err != nil || booted.Hash() != p.Hash() {
		t.Errorf("after the kexec, got error %v and\n%s\nwant the same plan", err, booted.FirstBoot.NetworkConfig)
	}
}

func TestSettingsAmendTheNetworkOrLockTheOwnerOut(t *testing.T) {
	t.Parallel()
	type form = settings.NetworkForm
	type options = settings.NetworkOptions
	const ownFile = "network:\n  version: 2\n  ethernets:\n    eth0:\n      addresses: [203.0.113.10/26]\n"
	const publicNIC = "NIC " + mac1 + ": 203.0.113.10/26, 203.0.113.20/32, 2001:db8::2/64"
	for name, c := range map[string]struct {
		form           *form
		file, userData string
		config         wire.Configurer
		change         func(*planning.Machine, *wire.HostNetwork)
		want, lockout  string
	}{
		"DNS":           {form: &form{DNS: []string{"192.0.2.54"}}, want: "DNS: 192.0.2.54; search example.org"},
		"MTU":           {form: &form{NetworkOptions: options{MTU: 1400}}, want: publicNIC + ", MAC 02:00:00:00:00:aa, MTU 1400"},
		"static":        {form: &form{Static: true, Prefix: 24}, want: publicNIC},
		"gateway":       {form: &form{Static: true, Gateway: "203.0.113.2"}, want: "aa, route default via fe80::1, route default via 203.0.113.2\n"},
		"wrong gateway": {form: &form{Static: true, Gateway: "198.51.100.1"}, want: "gateway 198.51.100.1 is outside"},
		"route": {form: &form{NetworkOptions: options{Routes: []settings.FormRoute{{To: "10.5.0.0/16", Via: "10.0.0.2"}}}},
			want: "metric 5, route 10.5.0.0/16 via 10.0.0.2\n"},
		"IPv6 gateway": {form: &form{NetworkOptions: options{IPv6: &settings.FormIPv6{Gateway: "2001:db8::1"}}}, want: "route default via 2001:db8::1\n"},
		"further network": {form: &form{More: []settings.FormNetwork{{Cards: []string{"2", "3"}, VLAN: 40, DHCP: true}}},
			want: "VLAN 40 on bond (802.3ad) of " + mac3 + " + " + mac2 + ": DHCP"},
		"a lease made static": {form: &form{Cards: []string{"4"}, Static: true}, want: mac4 + ": 192.168.0.7/24, IPv6 router"},
		"a bond that needs no switch": {form: &form{Cards: []string{"4", "1"}, Bond: "active-backup"},
			want: "bond (active-backup) of " + mac1 + " + " + mac4 + ": 203.0.113.10/26"},
		"a subnet behind the gateway": {want: "route 203.0.113.0/27 via 203.0.113.1, route 203.0.113.32/27 via 203.0.113.1",
			change: func(_ *planning.Machine, n *wire.HostNetwork) {
				n.Links[1].Routes = append(n.Links[1].Routes, wire.LinkRoute{To: "203.0.113.0/26", Via: "203.0.113.1"})
			}},
		"two equal default routes": {want: "route default via 10.0.0.1 metric 1",
			change: func(_ *planning.Machine, n *wire.HostNetwork) {
				n.Links[0].Routes[0] = wire.LinkRoute{To: "0.0.0.0/0", Via: "10.0.0.1"}
			}},
		"after a boot ISO": {form: &form{DNS: []string{"192.0.2.54"}}, want: mac1 + ": 203.0.113.10/26, route default via 203.0.113.1\nDNS: 192.0.2.54",
			change: func(m *planning.Machine, _ *wire.HostNetwork) { m.Inventory.Host = nil }},
		"another VLAN after a boot ISO": {form: &form{VLAN: 7}, want: "VLAN 7 on NIC " + mac1 + ": DHCP", lockout: "currently reached at 203.0.113.10",
			change: func(m *planning.Machine, _ *wire.HostNetwork) { m.Inventory.Host = nil }},

		"DHCP":           {form: &form{DHCP: true, DNS: []string{"192.0.2.54"}}, want: "network settings): 203.0.113.10/26", lockout: "would lose 203.0.113.10"},
		"an empty form":  {form: &form{}, lockout: "would lose 203.0.113.10"},
		"LACP":           {form: &form{Cards: []string{"1", "4"}, Bond: "802.3ad"}, lockout: "would move from NIC"},
		"static in VLAN": {form: &form{VLAN: 7, Static: true}, lockout: "to VLAN 7 on NIC"},
		"another address": {form: &form{Static: true}, lockout: "would lose 203.0.113.10",
			change: func(m *planning.Machine, _ *wire.HostNetwork) { m.Address = "203.0.113.11/26" }},
		"a login through a VPN": {lockout: "is not carried over",
			change: func(_ *planning.Machine, n *wire.HostNetwork) { n.Session.Address = "10.9.0.2" }},
		"replies by a routing rule": {lockout: "back to the SSH client 192.0.2.200, currently via bond0.30",
			change: func(_ *planning.Machine, n *wire.HostNetwork) {
				n.Session.Address, n.Session.ReplyLink = "10.0.0.10", "bond0.30"
			}},
		"a login at a lease": {change: func(_ *planning.Machine, n *wire.HostNetwork) {
			n.Session = &wire.SSHSession{Client: "192.168.0.1", Address: "192.168.0.7", Port: 22, ReplyLink: "eth3"}
		}},

		"a file":                   {file: ownFile + "      routes: [{to: default, via: 203.0.113.1}]\n", want: "203.0.113.20/32"},
		"a file without a gateway": {file: ownFile, lockout: "back to the SSH client"},
		"a file for another NIC":   {file: ownFile + "      match: {macaddress: '" + mac4 + "'}\n      gateway4: 203.0.113.1\n", lockout: "would move"},
		"a file with DHCP":         {file: "version: 2\nethernets: {eth0: {dhcp4: true}}", lockout: "would lose 203.0.113.10"},
		"a file with an anchor":    {file: "version: 2\nethernets: &all {}", lockout: "no address was found"},
		"a file of version 1": {want: "203.0.113.10/26, route default via 203.0.113.1", file: "version: 1\nconfig:\n- type: physical\n  name: eth0\n" +
			"  subnets: [{type: static, address: 203.0.113.10, netmask: 255.255.255.192, gateway: 203.0.113.1}]\n"},

		"port 2222": {want: "SSH: port 2222, 22", userData: "#!/bin/sh\necho Port 23 >>/etc/ssh/sshd_config",
			change: func(_ *planning.Machine, n *wire.HostNetwork) { n.Session.Port, n.SSHPorts = 2222, []int{2222, 22} }},
		"an encoded part that moves sshd": {lockout: "moves sshd to port 2200", // echo Port 2200 >>/etc/ssh/sshd_config
			userData: "MIME-Version: 1.0\nContent-Transfer-Encoding: base64\n\nIyEvYmluL3NoCmVjaG8gUG9ydCAyMjAwID4+L2V0Yy9zc2gvc3NoZF9jb25maWc=\n"},
		"user data that moves sshd": {userData: "#!/bin/sh\nsed -i 's/#Port 22/Port 2200/' /etc/ssh/sshd_config", lockout: "moves sshd to port 2200"},
		"Talos": {config: wire.ConfigTalos, want: publicNIC,
			change: func(_ *planning.Machine, n *wire.HostNetwork) { n.Session.Port, n.SSHPorts = 2222, []int{2222} }},
		"an image without cloud-init": {config: wire.ConfigNone, lockout: "would lose 203.0.113.10"},
	} {
		m := rentedServer()
		if c.change != nil {
			c.change(m, m.Inventory.HostNetwork())
		}
		before := plain.JSON(m.Inventory)
		set := settings.Settings{Network: c.form, NetworkConfig: c.file, UserData: c.userData}
		p, err := Make(planning.Input{Machine: m, Settings: set, Image: imageWith(cmp.Or(c.config, wire.ConfigCloudInit))})
		worded := finding.WordedPlan(&p)
		got := strings.Join(append(worded.Notes, worded.Warnings...), "\n")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (err != nil && c.want == "") {
			t.Errorf("%s: got\n%s\nwant %q", name, got, c.want)
		}
		lockout := strings.Join(finding.Lockouts(&p), "\n")
		if !strings.Contains(lockout, c.lockout) || (lockout != "" && c.lockout == "") {
			t.Errorf("%s: got the lockout %q, want %q", name, lockout, c.lockout)
		}
		if after := plain.JSON(m.Inventory); after != before {
			t.Errorf("%s: the planner changed the inventory to\n%s\nfrom\n%s", name, after, before)
		}
	}
}

func TestALeasedSessionAddressCountsUnlessTheReportShowsANewOne(t *testing.T) {
	t.Parallel()
	m := rentedServer()
	m.Inventory.HostNetwork().Session.Address = "192.168.0.7"
	p, err := Make(planning.Input{Machine: m, Image: imageWith(wire.ConfigCloudInit)})
	if err != nil {
		t.Fatal(err)
	}
	for reportedFrom, want := range map[string]string{"203.0.113.10": "192.168.0.7", "192.168.0.8": ""} {
		if got := SessionAddress(m, &p, reportedFrom); got != want {
			t.Errorf("after a report from %s, got %q, want %q", reportedFrom, got, want)
		}
	}
}

func FuzzOwnFilesOverSSH(f *testing.F) {
	f.Add("version: 2\nbonds: {a: {interfaces: [a, b], dhcp4: true}}\nvlans: {b: {id: 1, link: a}}")
	f.Add("config:\n- {type: route, destination: '::', netmask: x}\n- type: vlan\n  subnets: [{address: 1}]")
	f.Add("#!/bin/sh\necho Port 99999 Port >sshd_config")
	f.Fuzz(func(t *testing.T, text string) {
		present := presentNetwork(rentedServer())
		result := networkOfConfig(text, present)
		describeNetwork(&wire.Plan{}, result, true)
		if lostAccess(present, result) == nil && !strings.Contains(text, "203.0.113.10") {
			t.Errorf("%q passes without the session's address", text)
		}
		for _, port := range sshdPortsIn(text) {
			if !wire.IsPort(port) {
				t.Errorf("%q gives port %d", text, port)
			}
		}
	})
}
