//go:build system

package journey

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
)

const (
	lookEvery = 200 * time.Millisecond

	faultConfig = `interfaces:
  - {name: lan0, mode: dhcp, range: 10.0.0.100-10.0.0.199, router: 10.0.0.254, permanent_lease_time: 7d}
  - {name: lan1, mode: dhcp, range: 10.0.1.100-10.0.1.199, router: 10.0.1.254, permanent_lease_time: 7d}
`
	// A host's own settings would be inherited, and could hide the faults.
	linuxDefaults = `cd /proc/sys/net/ipv4/conf
		for key in arp_ignore arp_announce arp_filter rp_filter; do echo 0 >all/$key; echo 0 >default/$key; done`
)

// faultRig is a node that serves lan0 and lan1, and has its default route on a third NIC, office.
type faultRig struct {
	*site
	w          *dhcpWorld
	node       nodeRunner
	api        *client.Client
	config     string
	pid        string // of the node's latest start
	lan0, lan1 *servedLAN
	leased     map[string]bool // the addresses of all clients without a record
	note       string          // of the machine on lan0, as last set
	onHold     bool            // clients without a lease or a record have to wait

	// Left by a fault for the step that follows its advice.
	token    string
	neighbor testkit.Network
	branch   *relayedBranch
	install  *heldInstall
}

// servedLAN has a machine with a record, which runs udhcpc, and a guest with a lease, which runs dhclient.
type servedLAN struct {
	dhcpLAN
	device, port string // the node's NIC, and its port on the switch
	server       string // the node's address
	known, guest testkit.Network
	guestAddr    string
}

func (l *servedLAN) knownName() string { return "web-" + l.device }
func (l *servedLAN) knownMAC() string  { return "52:54:00:00:0" + l.device[len("lan"):] + ":21" }
func (l *servedLAN) knownAddr() string { return l.net + ".21" }

func newFaultRig(t *testing.T, node nodeRunner) *faultRig {
	r := &faultRig{site: &site{T: t, began: time.Now()}, w: newDHCPWorld(t), node: node, config: faultConfig,
		api: client.AtTheNode(node.dataDir()), leased: map[string]bool{}}
	r.hosts = []*host{{Client: r.api}}
	r.sh(linuxDefaults)
	r.w.plug(node.network(), r.w.wan, "office")
	r.sh("ip address add 192.168.7.5/24 dev office; ip route add default via 192.168.7.1")
	r.lan0 = r.newLAN("lan0", "10.0.0")
	r.lan1 = r.newLAN("lan1", "10.0.1")
	r.w.write("dhclient.conf", "initial-interval 1; backoff-cutoff 2; reboot 600; timeout 600;\n")
	return r
}

func (r *faultRig) newLAN(device, net string) *servedLAN {
	l := &servedLAN{dhcpLAN: r.w.lan(net), device: device, server: net + ".5"}
	r.connect(l, l.server+"/24")
	l.known = r.newClient(l.dhcpLAN, l.knownMAC())
	l.guest = r.newClient(l.dhcpLAN, "")
	return l
}

// connect creates the node's NIC on a LAN.
func (r *faultRig) connect(l *servedLAN, address string) {
	l.port = r.w.plug(r.node.network(), l.Network, l.device)
	r.sh("ip address add " + address + " dev " + l.device)
}

// newClient plugs in a host. Without a MAC address, it gets a random one.
func (r *faultRig) newClient(l dhcpLAN, mac string) testkit.Network {
	host := testkit.NewNetwork(r.T)
	r.w.plug(host, l.Network, "eth0")
	if mac != "" {
		r.w.sh(host, "ip link set eth0 address %s", mac)
	}
	return host
}

// sh runs a script in the node's network.
func (r *faultRig) sh(script string) {
	r.Helper()
	r.w.sh(r.node.network(), "%s", script)
}

// plain returns the node of a fault that does not run under systemd.
func (r *faultRig) plain() *plainNode { return r.node.(*plainNode) }

// lpmos runs a command that has to succeed.
func (r *faultRig) lpmos(args ...string) string {
	r.Helper()
	out, err := r.node.lpmos(args...).CombinedOutput()
	if err != nil {
		r.Fatalf("lpmos %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// find returns the last group of a pattern's first match, or the whole match if there is no group.
func (r *faultRig) find(text, pattern string) string {
	r.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		r.Fatalf("%q is not in:\n%s", pattern, text)
	}
	return match[len(match)-1]
}

func (r *faultRig) startWithRecords() {
	r.must(r.node.configure(r.config))
	r.start()
	r.Cleanup(func() {
		if r.Failed() {
			r.Logf("the node's log:\n%s", r.node.log())
		}
	})
	for _, l := range []*servedLAN{r.lan0, r.lan1} {
		r.lpmos("machine", "add", l.knownName(), "--mac", l.knownMAC(), "--address", l.knownAddr()+"/24")
		l.guestAddr = r.bootGuest(l)
		r.wantUnused(l.guestAddr)
	}
	r.setNote("before the fault")
	r.must(r.checkHealthy())
}

func (r *faultRig) start() {
	r.Helper()
	r.must(r.node.start())
	r.pid = r.processField("Pid")
}

func (r *faultRig) whileStopped(do func()) {
	r.Helper()
	r.must(r.node.stop())
	do()
	r.start()
}

func (r *faultRig) restart() { r.whileStopped(func() {}) }

func (r *faultRig) processField(name string) string {
	r.Helper()
	status, err := r.node.processStatus()
	r.must(err)
	return r.find(status, `(?m)^`+name+`:\s+(\S+)`)
}

func (r *faultRig) wantSameUnprivilegedProcess() {
	const bindAndRaw = "0000000000002400" // CAP_NET_BIND_SERVICE and CAP_NET_RAW
	pid, user, capabilities := r.processField("Pid"), r.processField("Uid"), r.processField("CapPrm")
	if pid != r.pid || user == "0" || capabilities != bindAndRaw {
		r.Errorf("the node is process %s of user %s with capabilities %s, want process %s without root and with %s",
			pid, user, capabilities, r.pid, bindAndRaw)
	}
}

func (r *faultRig) setNote(note string) {
	r.lpmos("machine", "set", r.lan0.knownName(), "--note", note)
	r.note = note
}

// wantRecords checks that nothing is lost, and that the node accepts changes.
func (r *faultRig) wantRecords() {
	for l, note := range map[*servedLAN]string{r.lan0: r.note, r.lan1: ""} {
		m, err := r.api.Machine(r.Context(), l.knownName())
		r.must(err)
		if m.Note != note {
			r.Errorf("the note of %s is %q, want %q", m.Name, m.Note, note)
		}
	}
	r.setNote("after the fault")
}

// wantServed checks a known machine, a guest that asks for its address again, and a new client.
func (r *faultRig) wantServed(l *servedLAN) {
	r.Helper()
	known := r.discover(l.known)
	if !r.onHold {
		addr, _ := r.awaitLease(r.discover(r.newClient(l.dhcpLAN, "")))
		r.wantUnused(addr)
	}
	if addr := r.bootGuest(l); addr != l.guestAddr {
		r.Errorf("the guest on %s got %s, want %s again", l.device, addr, l.guestAddr)
	}
	if addr, server := r.awaitLease(known); addr != l.knownAddr() || server != l.server {
		r.Errorf("%s got %s from %s, want %s from %s", l.knownName(), addr, server, l.knownAddr(), l.server)
	}
	r.say("%s is served", l.device)
}

func (r *faultRig) wantUnused(addr string) {
	r.Helper()
	if r.leased[addr] {
		r.Errorf("%s was given twice", addr)
	}
	r.leased[addr] = true
}

// discover starts udhcpc, which ends once it has a lease.
func (r *faultRig) discover(host testkit.Network, flags ...string) *spawned {
	flags = append(flags, "-f", "-q", "-i", "eth0", "-T", "1", "-A", "1", "-t", "600", "-s", "/bin/true")
	return spawn(r.T, host.Command("udhcpc", flags...))
}

func (r *faultRig) awaitLease(udhcpc *spawned) (addr, server string) {
	r.Helper()
	testkit.Wait{Every: lookEvery, Explain: udhcpc.output}.Until(r, "udhcpc has a lease", udhcpc.hasEnded)
	return r.find(udhcpc.output(), `lease of (\S+) obtained`), r.find(udhcpc.output(), `obtained from ([\d.]+)`)
}

// bootGuest runs dhclient, which asks for the address in its lease file, if it has one.
func (r *faultRig) bootGuest(l *servedLAN) string {
	r.Helper()
	dhclient := spawn(r.T, l.guest.Command("dhclient", "-d", "-v", "--no-pid", "-sf", "/bin/true",
		"-cf", r.w.dir+"/dhclient.conf", "-lf", fmt.Sprintf("%s/%s.leases", r.w.dir, l.device), "eth0"))
	defer dhclient.kill()
	testkit.Wait{Every: lookEvery, Explain: dhclient.output}.Until(r, "dhclient has a lease on "+l.device, func() bool {
		return strings.Contains(dhclient.output(), "renewal in")
	})
	if strings.Contains(dhclient.output(), "DHCPNAK") {
		r.Errorf("the guest on %s lost its lease:\n%s", l.device, dhclient.output())
	}
	return r.find(dhclient.output(), `bound to (\S+)`)
}

// wantUnanswered waits until udhcpc has repeated its request a few times in vain.
func (r *faultRig) wantUnanswered(udhcpc *spawned) {
	r.Helper()
	requests := func() int { return strings.Count(udhcpc.output(), "discover") }
	enough := requests() + 4
	testkit.Wait{Every: lookEvery, Explain: udhcpc.output}.Until(r, "udhcpc has repeated its request", func() bool {
		return udhcpc.hasEnded() || requests() >= enough
	})
	if udhcpc.hasEnded() {
		r.Fatalf("a client that cannot be served has ended:\n%s", udhcpc.output())
	}
}
