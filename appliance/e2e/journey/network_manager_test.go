//go:build system

package journey

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
)

// networkState prints what the kernel has, not what NetworkManager was told. A bond whose MAC was set, and not merely
// taken from its first member, has the addr_assign_type 3.
const networkState = `cloud-init status --wait | tail -n 1
ip route show default | cut -d' ' -f1-5
for link in nic1 nic2 bond0; do ip -o address show $link; done
ip -o -4 address show scope global | awk '{print $2, $4}' | sort
cd /sys/class/net/bond0
cat address addr_assign_type mtu ../bond0.20/mtu bonding/slaves bonding/xmit_hash_policy`

// The boot NIC gets a static VLAN, while the node still offers it an untagged lease. The first boot is reported, and
// SSH answers, through that VLAN's gateway. The other NIC is in a bond with a VLAN of its own. That bond cannot use
// 802.3ad, which needs a link speed that virtio does not report.
//
//tier:full-debian
func TestNetworkManagerGetsTheReviewedNetwork(t *testing.T) {
	t.Parallel()
	s, _ := newMirrored(t, lab.Options{Networks: []string{"rack+far"}}, builtImage(t, "nm"), 2<<30)
	s.tagFarNetwork(10)
	s.run(s.lpmos("machine", "set", s.id, "--address", remoteAddress+"/24", "--gateway", remoteGateway,
		"--label", "storage=198.51.100.5/24"))
	bondMAC := strings.Replace(s.mac, ":77:", ":78:", 1)
	id := s.approveBy("install", s.id, "--image", "debian", "--ssh-keys", s.key.file+".pub", "--confirm", "1",
		"--vlan", "10", "--static", "--dns", remoteGateway,
		"--network", "card="+bondMAC+" bond=balance-xor hash=layer3+4 link-mtu=1480 vlan=20 mtu=1400 label=storage")
	s.awaitFirstBoot(id)

	want := strings.Join([]string{
		"status: done",
		"default via " + remoteGateway + " dev nic1.10",
		"bond0.20 198.51.100.5/24", "nic1.10 " + remoteAddress + "/24",
		bondMAC, "3", "1480", "1400", "nic2", "layer3+4 1",
	}, "\n")
	guest := sshTarget{pid: s.state().Nodes[0].PID, address: remoteAddress}
	check := func(when string) {
		t.Helper()
		got := ""
		s.await("one can log in "+when, func() bool {
			var err error
			got, err = guest.run(s.key, networkState+"; true")
			return err == nil
		})
		if got != want {
			log, _ := guest.run(s.key, "sudo journalctl -b -u NetworkManager | tail -n 150")
			t.Errorf("%s, the OS has\n%s\nwant\n%s\n%s", when, got, want, log)
		}
	}
	check("after the first boot")
	// The point of this image is that the profiles were already active when they were repaired.
	out, err := guest.run(s.key, "sudo journalctl -b -u NetworkManager 2>/dev/null | grep -c 'op=.connection-activate.*result=.success'")
	if err != nil || out != "4" {
		t.Errorf("%s profiles were activated again (%v), want 4: both VLANs and their parents", out, err)
	}

	line := s.lines(s.name)
	_, _ = guest.run(s.key, "sudo systemctl reboot") // the connection may end first
	s.waitSerial(s.name, `Linux version`, line)
	s.waitSerial(s.name, ` login:`, line)
	check("after a reboot")
}

// tagFarNetwork moves the far network from the machine's second NIC to a VLAN on the rack's network.
func (s *mirrored) tagFarNetwork(vlan byte) {
	pid := s.state().PID
	namespace := open(s.t, fmt.Sprintf("/proc/%d/ns/net", pid))
	tagged, untagged := s.openTap(namespace, "tagged"), s.openTap(namespace, "untagged")
	s.do(shell(`ip="nsenter -t $1 -n ip"
		$ip link set tagged master "$($ip -o link show "$2" | sed 's/.* master //; s/ .*//')" up
		$ip link set untagged master far0 up
		$ip link set "$2far" nomaster`, strconv.Itoa(pid), s.state().Machines[0].Tap))
	relayVLAN(tagged, untagged, vlan)
}
