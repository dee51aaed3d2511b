package planner

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// labelledMachine is a machine that booted from the first of six cards, and has an address on further networks.
func labelledMachine() *planning.Machine {
	m := rackedMachine(wire.InventoryVersion)
	m.Inventory.NICs, m.MACs = nil, nil
	for i := 1; i <= 6; i++ {
		mac := fmt.Sprint("52:54:00:00:00:0", i)
		m.Inventory.NICs = append(m.Inventory.NICs, wire.NIC{MAC: mac, Bus: fmt.Sprintf("0000:0%d:00.0", i), Link: true})
		m.MACs = append(m.MACs, mac)
	}
	m.Address = "10.0.0.5/24"
	m.Gateway = "10.0.0.1"
	m.DNS = []string{"10.0.0.53"}
	m.Labels = map[string]string{
		"storage": "10.1.0.5", "public": "203.0.113.5/32", "same": "10.0.0.5/16", "end": "10.1.0.255/24", "six": "2001:db8::5/64", "rack": "r7"}
	return m
}

func formOf(t *testing.T, text string) *settings.NetworkForm {
	t.Helper()
	var form settings.NetworkForm
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&form); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return &form
}

const twoBonds = `{"cards":["1","2"],"bond":"802.3ad","lacp_rate":"fast","hash":"layer3+4","vlan":10,"mtu":1500,"link_mtu":9000,"static":true,"metric":100,"more":[
	{"vlan":20,"label":"storage","prefix":24,"routes":[{"to":"10.2.0.0/16","via":"10.1.0.1","metric":5}]},
	{"cards":["3","4"],"bond":"active-backup","label":"public","gateway":"198.51.100.1"},
	{"vlan":30,"dhcp":true},
	{"cards":["2","1"],"vlan":40}]}`

func TestTwoBondsWithVLANs(t *testing.T) {
	t.Parallel()
	const want = `bonds:
  bond0:
    interfaces: [nic1, nic2]
    macaddress: "52:54:00:00:00:01"
    parameters: {mode: 802.3ad, mii-monitor-interval: 100, lacp-rate: fast, transmit-hash-policy: layer3+4}
    mtu: 9000
  bond1:
    interfaces: [nic3, nic4]
    macaddress: "52:54:00:00:00:03"
    parameters: {mode: active-backup, mii-monitor-interval: 100}
    addresses: ["203.0.113.5/32"]
    routes:
      - {to: 198.51.100.1/32, via: "0.0.0.0", scope: link}
      - {to: 0.0.0.0/0, via: "198.51.100.1", on-link: true}
vlans:
  bond0.10:
    id: 10
    link: bond0
    mtu: 1500
    addresses: ["10.0.0.5/24"]
    routes: [{to: 0.0.0.0/0, via: "10.0.0.1", metric: 100}]
    nameservers: {addresses: ["10.0.0.53"]}
  bond0.20:
    id: 20
    link: bond0
    mtu: 1500
    addresses: ["10.1.0.5/24"]
    routes: [{to: 10.2.0.0/16, via: "10.1.0.1", metric: 5}]
  bond0.40:
    id: 40
    link: bond0
    mtu: 1500
  bond1.30:
    id: 30
    link: bond1
    dhcp4: true
    dhcp-identifier: mac
    dhcp4-overrides: {route-metric: 2003}
`
	set := settings.Settings{Network: formOf(t, twoBonds)}
	if err := set.Check(); err != nil {
		t.Fatal(err)
	}
	for _, system := range []wire.Configurer{wire.ConfigCloudInit, wire.ConfigTalos, wire.ConfigCoreOS, wire.ConfigFlatcar} {
		p, err := planFor(labelledMachine(), set, imageOf(system))
		if err != nil || !strings.HasSuffix(p.FirstBoot.NetworkConfig, want) {
			t.Errorf("%s: %v, and the network is\n%s", system, err, p.FirstBoot.NetworkConfig)
		}
		if hasLinks := len(p.FirstBoot.Links) == 10; hasLinks != system.Ignition() {
			t.Errorf("%s gets the links %s", system, plain.JSON(p.FirstBoot.Links))
		}
	}
}

func TestAFormThatContradictsItselfIsRefused(t *testing.T) {
	t.Parallel()
	for form, want := range map[string]string{
		`{"cards":["1","2"],"bond":"802.3ad","more":[{"cards":["02","3"],"bond":"802.3ad"}]}`:           "network 2: card 2 is already in the bond of network 1",
		`{"cards":["1","2"],"bond":"802.3ad","more":[{"cards":["2"],"vlan":5}]}`:                        "cannot be used alone",
		`{"cards":["1","2"],"bond":"802.3ad","more":[{"cards":["1","2"],"bond":"broadcast","vlan":5}]}`: "give the bond's mode there",
		`{"more":[{"cards":["3","4"]}]}`:                  "requires one of these modes",
		`{"more":[{"cards":["3","3"],"bond":"802.3ad"}]}`: "twice",
		`{"more":[{"cards":["eth1"]}]}`:                   "use boot, a position",
		`{"more":[{"vlan":5,"mtu":9000}]}`:                "VLAN 5 has MTU 9000, which is above the 1500 of its link; give network 1 a link MTU of 9000",
		`{"vlan":5,"mtu":9000,"link_mtu":1500}`:           "above the 1500",
		`{"vlan":5,"mtu":9000,"more":[{"mtu":1500}]}`:     "the MTU is that of the link",
		`{"mtu":90}`: "from 576",
		`{"vlan":5,"more":[{"vlan":6},{"vlan":5}]}`: "network 3: network 1 already has VLAN 5",
		`{"more":[{"dhcp":true}]}`:                  "neither has a VLAN",
		`{"static":true,"gateway":"10.0.0.1","more":[{"vlan":5,"label":"a","gateway":"10.1.0.1"}]}`: "two default routes have metric 0",
		`{"metric":9,"routes":[{"to":"default","via":"10.0.0.2","metric":9}]}`:                      "two default routes have metric 9",
		`{"routes":[{"to":"10.2.0.1","via":"10.0.0.2"},{"to":"10.2.0.1/32","via":"10.0.0.3"}]}`:     "two routes to 10.2.0.1/32",
		`{"routes":[{"to":"10.2.0.1/16","via":"10.0.0.2"}]}`:                                        "use the network address 10.2.0.0/16",
		`{"routes":[{"to":"a\nb","via":"10.0.0.2"}]}`:                                               "specify an IPv4 subnet",
		`{"routes":[{"to":"default","via":""}]}`:                                                    "invalid IPv4 gateway",
		`{"routes":[{"to":"default","via":"10.0.0.2","on_link":true}]}`:                             "requires a static IP address",
		`{"more":[{"vlan":5,"routes":[{"to":"default","via":"10.0.0.2"}]}]}`:                        "requires an IP address",
		`{"lacp_rate":"fast"}`: "needs a bond of mode 802.3ad",
		`{"cards":["1"],"bond":"active-backup","hash":"layer2"}`: "a transmit hash needs",
		`{"cards":["1"],"bond":"802.3ad","hash":"l4"}`:           "use one of",
		`{"more":[{"vlan":5,"dhcp":true,"label":"a"}]}`:          "not both",
		`{"more":[{"vlan":5,"label":"10.1.0.5/24"}]}`:            "specify the name",
		`{"more":[{"vlan":5,"gateway":"10.1.0.1"}]}`:             "specify the label",
		`{"more":[{"vlan":5,"label":"a","metric":5}]}`:           "a metric requires a gateway",
	} {
		if err := formOf(t, form).Check(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v; want %q", form, err, want)
		}
	}
}

func TestWhatANetworkMeansForOneMachine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		form, address string
		os            string
		system        wire.Configurer
		want          string
	}{
		{form: `{"more":[{"cards":["7"]}]}`, want: "refused: machine web1 has no NIC 7"},
		{form: `{"more":[{"cards":["1","2"],"bond":"802.3ad"}]}`, want: "refused: invalid network settings for machine web1: network 2: card 52:54:00:00:00:01 is also used"},
		{form: `{"more":[{"cards":["1"],"vlan":5}]}`, want: "link: nic1"},
		{form: `{"more":[{"vlan":5,"label":"ceph"}]}`, want: "lpmos machine set web1 --label ceph=ADDRESS"},
		{form: `{"more":[{"vlan":5,"label":"storage"}]}`, want: "has no prefix length"},
		{form: `{"more":[{"vlan":5,"label":"rack","prefix":24}]}`, want: `is "r7", which is not a valid IPv4 host`},
		{form: `{"more":[{"vlan":5,"label":"six"}]}`, want: "not a valid IPv4 host"},
		{form: `{"more":[{"vlan":5,"label":"end"}]}`, want: "broadcast address"},
		{form: `{"static":true,"more":[{"vlan":5,"label":"same"}]}`, want: "on networks 1 and 2"},
		{form: `{"static":true,"more":[{"vlan":5,"label":"public","gateway":"10.9.0.1"}]}`, want: "refused: invalid network settings for machine web1: network 2: two default routes"},
		{form: `{"static":true}`, address: "203.0.113.7/32", os: "debian", want: `via: "10.0.0.1", on-link: true`},
		{form: `{"static":true}`, address: "203.0.113.7/24", want: "or mark the gateway as on-link"},
		{form: `{"static":true,"on_link":true}`, address: "203.0.113.7/24", os: "debian", want: "on-link: true"},
		{form: `{"static":true}`, address: "203.0.113.7/32", want: `{to: 10.0.0.1/32, via: "0.0.0.0"}`},
		{form: `{"static":true,"routes":[{"to":"10.2.0.0/16","via":"10.1.0.1"}]}`, want: "gateway 10.1.0.1 is outside"},
		{form: `{"static":true,"metric":5}`, os: "alpine", want: "cloud-init may ignore: route metrics"},
		{form: `{"vlan":5}`, system: wire.ConfigTalos, want: "link: bond0"},
		{form: `{"more":[{"cards":["2"],"dhcp":true}]}`, system: wire.ConfigTalos, want: "Talos uses metric 1024 for DHCP routes"},
	} {
		m, form, img := labelledMachine(), formOf(t, c.form), imageOf(c.system)
		img.Facts.Network = &wire.ImageNetwork{Backend: backendOfOS[cmp.Or(c.os, "rocky")]}
		if c.address != "" {
			m.Address = c.address
		}
		if err := form.Check(); err != nil {
			t.Fatalf("%s: %v", c.form, err)
		}
		p, err := planFor(m, settings.Settings{Network: form}, img)
		got := fmt.Sprint(p.FirstBoot.NetworkConfig, p.Warnings)
		if err != nil {
			got = "refused: " + err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s gives\n%s\nwant %q", c.form, got, c.want)
		}
	}
}

func TestOnlyARealUSBAdapterIsCardOne(t *testing.T) {
	t.Parallel()
	const usbMAC = "02:00:00:00:bb:01"
	for _, bootsFromIt := range []bool{false, true} {
		inv := currentInventory(sda())
		inv.NICs[0].Bus = "0000:3b:00.0"
		inv.NICs = append(inv.NICs, wire.NIC{Name: "usb0", MAC: usbMAC, Driver: "cdc_ether", Bus: "0000:00:14.0", Link: true, Boot: bootsFromIt})
		p := mustPlan(t, inv, settings.Settings{Network: &settings.NetworkForm{Cards: []string{"1"}}}, debian())
		if network := p.FirstBoot.NetworkConfig; strings.Contains(network, usbMAC) != bootsFromIt {
			t.Errorf("booting from the USB card: %t, and the network is %s", bootsFromIt, network)
		}
	}
}
