package cloudinit

import (
	"fmt"
	"strings"
	"testing"
)

var onOneCard = map[string]string{
	"ethernets: {eno1: {dhcp4: true}}":                                            "[] <nil>",
	"ethernets: {eth7: {match: {macaddress: '52:54:00:00:00:AA'}}}":               "[] <nil>",
	"ethernets: {eth7: {optional: true}}":                                         "[] <nil>",
	"ethernets: {a: {match: {name: 'e*'}}, b: {match: {driver: igb}}}":            "[] <nil>",
	"ethernets: {eth0: {}, eth1: {}}":                                             `[line 1: the machine has no NIC "eth1"`,
	"ethernets: {eno1: {}, eno2: {}}":                                             "[line 1: the file configures 2 NICs",
	"network:\n  ethernets: {eth7: {}, eth8: {}}":                                 `[] line 2: the machine has no NIC "eth7"`,
	"config: [{type: physical, name: a, mac_address: '52:54:00:00:00:bb'}, null]": "[] line 1: the machine has no NIC",
}

func TestCardsAreComparedWithTheMachine(t *testing.T) {
	t.Parallel()
	for text, want := range onOneCard {
		if got := fmt.Sprint(NeedsOf(text).Check([]string{"52:54:00:00:00:aa"})); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func FuzzNeeds(f *testing.F) {
	for text := range onOneCard {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		Bonds(text)
		if _, err := NeedsOf(text).Check(nil); err != nil && !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("no line is named: %v", err)
		}
	})
}
