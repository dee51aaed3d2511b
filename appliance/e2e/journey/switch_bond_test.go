//go:build system

package journey

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
)

const bondState = `ip -o -4 address show scope global | awk '{print $2, $4}'
cd /sys/class/net/bond0/bonding
cat mode ad_partner_mac`

// The machine boots and is installed over one member of the bond. Its static address exists only on the tagged VLAN, so
// the first-boot report and the logins prove both LACP and the VLAN.
//
//tier:full-debian
func TestAnImageNegotiatesLACPWithASwitch(t *testing.T) {
	t.Parallel()
	r := emptyRack(t, lab.Options{Networks: []string{"rack+far"}, NIC: "e1000", Disks: 1, DiskBytes: 2 << 30, MemoryMB: 1024})
	m, key := r.state().Machines[0], newKey(t)
	sw := r.plugIntoSwitch(20)
	r.powerOn(m.Name)
	r.importImage("debian", quickDebian(t))
	s := &mirrored{rack: r, name: m.Name, mac: m.MAC, id: r.machineOf(m.MAC).ID, key: key}

	s.run(s.lpmos("machine", "set", s.id, "--address", remoteAddress+"/24", "--gateway", remoteGateway))
	s.awaitFirstBoot(s.approveBy("install", s.id, "--image", "debian", "--ssh-keys", key.file+".pub", "--confirm", "1",
		"--nic", "1,2", "--bond", "802.3ad", "--vlan", "20", "--static", "--dns", remoteGateway))

	guest := sshTarget{pid: s.state().Nodes[0].PID, address: remoteAddress}
	check := func(when string, links int) {
		t.Helper()
		sw.awaitAggregated(links)
		var got string
		s.await("one can log in "+when, func() bool {
			var err error
			got, err = guest.run(key, "sudo sh -ec '"+strings.ReplaceAll(bondState, "'", `'\''`)+"'")
			return err == nil
		})
		for _, want := range []string{"bond0.20 " + remoteAddress + "/24\n802.3ad", switchMAC} {
			if !strings.Contains(got, want) {
				t.Errorf("%s, the OS has\n%s\nwant %s", when, got, want)
			}
		}
	}
	check("after the first boot", 2)
	for member := range 2 {
		sw.setCable(member, false)
		check(fmt.Sprint("without NIC ", member+1), 1)
		sw.setCable(member, true)
		check(fmt.Sprint("with NIC ", member+1, " again"), 2)
	}
}
