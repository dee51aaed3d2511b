package planner

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

const agentsCard = "52:54:00:00:00:0a"

func addressesIn(file string) SystemAddresses {
	cards := []wire.NIC{{MAC: agentsCard, Link: true}, {MAC: "52:54:00:00:00:0b", Link: true}}
	return AddressesOf(&wire.Plan{FirstBoot: wire.FirstBoot{NetworkConfig: file}}, cards, agentsCard)
}

var networkFiles = []struct{ file, want string }{
	{`---
network:
  ethernets:
    eno1: # addresses: [10.0.0.9/24]
      nameservers:
        addresses:
        - 10.0.0.1
      addresses:
      - 10.0.0.5/24 # ours
      - "fd00::5/64":
          lifetime: 0
      routes:
        - to: 10.9.0.0/16
          via: 10.0.0.2
      dhcp4: true
`, "{[10.0.0.5 fd00::5] false}"},
	{`version: 1
config:
- type: physical
  name: a
  mac_address: 52:54:00:00:00:0A
- type: bond
  bond_interfaces:
    - a
  subnets:
  - type: dhcp
  - {type: static, address: 10.0.0.6, gateway: 10.0.0.1}
- type: nameserver
  address: 10.0.0.2
`, "{[10.0.0.6] true}"},
	{"{\"ethernets\":{\"a\":{\"addresses\":[\r\n\"10.0.0.7/24\",\r\n\"10.0.0.8/24\"]}}}", "{[10.0.0.7 10.0.0.8] false}"},
	{networkYAML([]wire.Link{{Name: "a", MAC: agentsCard, DHCP: true},
		{Name: "a.5", VLAN: &wire.LinkVLAN{ID: 5, Parent: "a"}, Addresses: []string{"10.5.0.2/24"}}}, forNetplan), "{[10.5.0.2] true}"},
	{"ethernets: {a: &card {addresses: [10.0.0.5/24]}, b: *card}", "{[] false}"},
}

func TestAPlanTellsTheAddressesOfItsSystem(t *testing.T) {
	t.Parallel()
	for _, c := range networkFiles {
		if got := fmt.Sprint(addressesIn(c.file)); got != c.want {
			t.Errorf("%s, want %s, in:\n%s", got, c.want, c.file)
		}
	}
}

func FuzzSystemAddresses(f *testing.F) {
	for _, c := range networkFiles {
		f.Add(c.file)
	}
	f.Fuzz(func(t *testing.T, file string) {
		for _, addr := range addressesIn(file).Static {
			if !addr.IsValid() {
				t.Error("an address is not valid")
			}
		}
	})
}
