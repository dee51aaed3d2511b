package installcmd

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestNetworkFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--mtu|9000|--lacp-rate|fast|--hash|layer3+4":                                                                  `{"mtu":9000,"lacp_rate":"fast","hash":"layer3+4","more":[{"vlan":7}]}`,
		"--route|10.2.0.0/16 via 10.0.0.9 metric 5|--route|to=default,via=10.9.0.1,onlink|--network|":                  `{"routes":[{"to":"10.2.0.0/16","via":"10.0.0.9","metric":5},{"to":"default","via":"10.9.0.1","on_link":true}]}`,
		"--network|card=3,4 bond=802.3ad lacp_rate=fast label=ip route=10.2.0.0/16,via=10.1.0.1|--network|vlan=9 dhcp": `{"more":[{"cards":["3","4"],"bond":"802.3ad","label":"ip","lacp_rate":"fast","routes":[{"to":"10.2.0.0/16","via":"10.1.0.1"}]},{"vlan":9,"dhcp":true}]}`,
		"--route|10.2.0.0/16":        "invalid route",
		"--network|vlan=x":           `vlan "x" is not a number`,
		"--network|vlan 5":           "vlan requires a value",
		"--network|vlan=5 vlan=6":    "specified twice",
		"--network|vlan=5,label=ip":  "with spaces",
		"--network|dhcp=false":       "does not accept a value",
		"--network|address=10.0.0.5": "use label=KEY",
		"--network|speed=10":         "valid options: nic, bond",
	} {
		var flags settingsFlags
		cmd := &cobra.Command{}
		flags.add(cmd)
		if err := cmd.ParseFlags(strings.Split(args, "|")); err != nil {
			t.Fatal(err)
		}
		set := fleet.Settings{Network: &fleet.NetworkForm{More: []fleet.FormNetwork{{VLAN: 7}}}}
		err := flags.apply(cmd, &set)
		got, _ := json.Marshal(set.Network)
		if string(got) != want && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %s, %v; want %s", args, got, err, want)
		}
	}
}

func FuzzNetworkFlag(f *testing.F) {
	f.Add("card=3,4 bond=802.3ad hash=layer3+4 vlan=20 mtu=9000 label=ip prefix=24 gateway=10.1.0.1 on-link metric=5")
	f.Add("vlan=5 dhcp route=10.2.0.0/16,via=10.1.0.1,metric=5 route=to=default,via")
	f.Fuzz(func(t *testing.T, text string) {
		n, err := parseNetwork(text)
		if err != nil {
			return
		}
		for _, r := range n.Routes {
			if r.To == "" || r.Via == "" {
				t.Errorf("%q gives the route %+v", text, r)
			}
		}
		_ = fleet.Settings{Network: &fleet.NetworkForm{More: []fleet.FormNetwork{n}}}.Check() // it must not panic
	})
}
