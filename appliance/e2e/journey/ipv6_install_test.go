//go:build system

package journey

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// The install has no network flags. dnsmasq is the router and the DHCPv6 server, and keeps its other client.
//
//tier:full-debian
func TestIPv6InstallAndReinstallBesideDnsmasq(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "dhclient", "nft", "ssh")
	image := quickDebian(t)
	r := newIPv6Rack(t, lab.Options{DiskBytes: 2 << 30})
	r.besideDnsmasq()
	bystander := r.startBystander()
	r.powerOn(r.guest.Name)
	r.importImage("debian", image)
	s := &mirrored{rack: r.rack, name: r.guest.Name, mac: r.guest.MAC, id: r.awaitAgent(attachedGuest), key: newKey(t)}

	logIn := func(taskID string) (hostKey string) {
		t.Helper()
		s.until(taskID, "completes", completed)
		s.until(taskID, "comes up", cameUp)
		hostKey = s.logInByName()
		r.expect(r.lpmos("machine", "list"), 0, attachedGuest)
		if got := r.ansibleHost("six-01"); got != attachedGuest {
			t.Errorf("ansible_host is %q, want %s", got, attachedGuest)
		}
		// The address is the agent's, the default route is from dnsmasq's advertisements, and there is no IPv4.
		r.expect(r.machineSSH(s.key, "six-01", `ip address; ip -6 route; cloud-init status --wait &&
			echo "reached at $(echo $SSH_CONNECTION | cut -d' ' -f3)" &&
			echo "IPv4 addresses: $(ip -4 -o address show scope global | wc -l)"`),
			0, "reached at "+attachedGuest+"\n", "IPv4 addresses: 0\n", "default via fe80::ff:fe06:fe ")
		return hostKey
	}
	firstKey := logIn(s.approveBy("install", s.id, "--image", "debian", "--names", "six-01",
		"--ssh-keys", s.key.file+".pub", "--confirm", "1"))
	r.run(r.machineSSH(s.key, "six-01", "touch first-install && sync"))
	s.booted("installed over IPv6")

	reinstall := s.approveBy("reinstall", "six-01", "--next-boot", "--erase-data", "--confirm", "1")
	_ = r.machineSSH(s.key, "six-01", "sudo systemctl reboot").Run() // the connection may end first
	if logIn(reinstall) == firstKey {
		t.Error("the host key is unchanged after the reinstall")
	}
	r.run(r.machineSSH(s.key, "six-01", "test ! -e first-install"))
	r.wantTimeline(pxe.LoaderGRUB, pxe.LoaderNone, pxe.LoaderGRUB, pxe.LoaderNone)

	fromRouter, fromNode := r.packetsCounted(bystander, "router"), r.packetsCounted(bystander, "node")
	if fromRouter == "0" || fromNode != "0" {
		t.Errorf("the other DHCPv6 client got %s packets from dnsmasq and %s from the node, want some and 0", fromRouter, fromNode)
	}
}

// ansibleHost is a host's address in the Ansible inventory.
func (r *ipv6Rack) ansibleHost(name string) string {
	r.t.Helper()
	out, err := r.lpmos("inventory", "--list").Output()
	r.do(err)
	var inventory struct {
		Meta struct {
			Hostvars map[string]struct {
				Host string `json:"ansible_host"`
			}
		} `json:"_meta"`
	}
	r.do(json.Unmarshal(out, &inventory))
	return inventory.Meta.Hostvars[name].Host
}

// countBySender counts what a server could send to a client: UDP, and router advertisements.
const countBySender = `table ip6 seen {
	counter router {}
	counter node {}
	chain input {
		type filter hook prerouting priority 0
		ether saddr %[1]s udp dport 546 counter name router
		ether saddr %[2]s meta l4proto udp counter name node
		ether saddr %[2]s icmpv6 type nd-router-advert counter name node
	}
}`

// startBystander runs ISC's DHCPv6 client on the attached network, and waits for its lease from dnsmasq.
func (r *ipv6Rack) startBystander() (host int) {
	host = r.newHost()
	r.run(r.inNetworkOf(host, "nft", fmt.Sprintf(countBySender, routerMAC, nodeIPv6MAC)))
	r.connect(host, "other", "02:00:00:06:00:02", attachedBridge)
	leases := filepath.Join(r.dir, "dhclient6.leases")
	r.do(os.WriteFile(leases, nil, 0o600))
	r.inBackground(r.inNetworkOf(host, "dhclient", "-6", "-d", "-q", "--no-pid", "-cf", "/dev/null", "-sf", "/bin/true",
		"-lf", leases, "other"))
	inDnsmasqsRange := regexp.MustCompile("iaaddr " + attachedPrefix + "1[0-9a-f]{2} ")
	r.await("dhclient has a lease from dnsmasq", func() bool {
		text, err := os.ReadFile(leases)
		return err == nil && inDnsmasqsRange.Match(text)
	})
	return host
}

// packetsCounted reads a counter of countBySender.
func (r *ipv6Rack) packetsCounted(host int, counter string) string {
	r.t.Helper()
	_, rest, _ := strings.Cut(r.run(r.inNetworkOf(host, "nft", "list", "counter", "ip6", "seen", counter)), "packets ")
	packets, _, _ := strings.Cut(rest, " ")
	return packets
}
