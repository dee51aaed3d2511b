package firstboot

import (
	"fmt"
	"strings"
	"testing"
)

func TestANetworkFileIsCheckedWithoutAMachine(t *testing.T) {
	t.Parallel()
	const nic = "version: 2\nethernets:\n  eno1:\n    "
	const fine = "[] <nil>"
	for file, want := range map[string]string{
		nic + "addresses: [{{address}}/{{prefix}}]\n    mtu: {{labels.mtu}}":                 fine,
		nic + "dhcp4: true\nvlans:\n  vlan{{labels.v}}: {id: {{labels.v}}, link: eno1}":      fine,
		"version: 1\nconfig: [{type: physical, name: a, subnets: [{address: {{address}}}]}]": fine,
		nic + "adresses: [{{address}}/24]":                                                   "line 4, column 5",
		nic + "addresses: {{address}}/24":                                                    "must be",
		nic + "addresses: [{{address}}/24, 10.0.0.300/24]":                                   "10.0.0.300",
		nic + "addresses: [{{adress}}/24]":                                                   `unknown variable "adress"`,
		nic + "addresses: [{{adress}}/{{prefix}}]":                                           `unknown variable "adress"`,
		nic + "mtu: {{ labels.mtu | default(1500) }}":                                        "not Jinja",
		nic + `auth: {password: "{{secret}}"}`:                                               "will not be substituted",
	} {
		got := fmt.Sprint(CheckNetwork(file))
		if !strings.Contains(got, want) {
			t.Errorf("%s\ngot %s, want %s", file, got, want)
		}
	}
}
