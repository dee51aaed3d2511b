//go:build system

package journey

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// A machine netboots behind a relay that none of three nodes knows. An admin sees the relay on a follower's
// dashboard and adds its network, and the machine boots the agent. Then the admin changes the network's DNS servers,
// and every node serves them without a restart.
func TestAddingARelayedNetworkInTheBrowser(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	testkit.Need(t, "dhcrelay", "qemu-system-x86_64")
	binary := thisBuild(t)
	testkit.Guests(t, 1)

	w := newDHCPWorld(t)
	lan := w.lan("10.1.0")
	first := w.node(binary, 1, lan, 1, "").start(nil)
	second := w.node(binary, 2, lan, 2, "").start(first)
	third := w.node(binary, 3, lan, 3, "").start(first)
	servers := []string{"10.1.0.1", "10.1.0.2", "10.1.0.3"}
	rack := newRelayedRack(w, lan, first, second, third)

	const mac = "52:54:00:09:00:01"
	stopRelay := rack.relayTo(servers...)
	rack.powerOn(mac)
	second.browse("relay.mjs", "add", mac)
	stopRelay()

	rack.checkDNS(servers, "10.1.0.53")
	third.browse("relay.mjs", "dns", "10.1.0.54, 10.1.0.55")
	rack.checkDNS(servers, "10.1.0.54 10.1.0.55")
	if audit := first.must("audit"); !strings.Contains(audit, "10.1.0.55") {
		t.Errorf("got this audit log, want the new DNS servers in it:\n%s", audit)
	}
}

// relayedRack is the network 10.9.0.0/24, behind a router.
type relayedRack struct {
	w      *dhcpWorld
	lan    dhcpLAN
	router testkit.Network
}

func newRelayedRack(w *dhcpWorld, upstream dhcpLAN, nodes ...*dhcpNode) relayedRack {
	r := relayedRack{w: w, lan: w.lan("10.9.0"), router: testkit.NewNetwork(w.t)}
	w.plug(r.router, upstream.Network, "core")
	w.plug(r.router, r.lan.Network, "rack")
	w.sh(r.router, "ip addr add %s.254/24 dev core; ip addr add 10.9.0.1/24 dev rack", upstream.net)
	w.sh(r.router, "cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 1 >conf/all/arp_ignore")
	for _, node := range nodes {
		w.sh(node.host, "ip route add 10.9.0.0/24 via %s.254", upstream.net)
	}
	return r
}

// background runs a program until stop is called or the test ends.
func (r relayedRack) background(cmd *exec.Cmd) (stop func()) {
	r.w.t.Helper()
	cmd.Stderr = r.w.t.Output()
	if err := cmd.Start(); err != nil {
		r.w.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	r.w.t.Cleanup(stop)
	return stop
}

// relayTo runs ISC's DHCP relay on the router.
func (r relayedRack) relayTo(servers ...string) (stop func()) {
	args := append([]string{"-4", "-d", "-q", "-a", "--no-pid", "-id", "rack", "-iu", "core"}, servers...)
	return r.background(r.router.Command("dhcrelay", args...))
}

// powerOn starts a machine whose BIOS retries PXE until it gets a response.
func (r relayedRack) powerOn(mac string) {
	r.w.sh(r.lan.Network, "ip tuntap add dev tap0 mode tap; ip link set tap0 master sw up")
	console := r.w.write("console.log", "")
	r.w.t.Cleanup(func() {
		if r.w.t.Failed() {
			text, _ := os.ReadFile(console) // write has created it
			r.w.t.Logf("the machine's console:\n%s", printable(text))
		}
	})
	r.background(r.lan.Command("qemu-system-x86_64",
		"-nodefaults", "-no-user-config", "-display", "none", "-machine", "q35,graphics=off", "-accel", "tcg",
		"-m", "512", "-serial", "file:"+console, "-device", "virtio-rng-pci", "-boot", "reboot-timeout=1000",
		"-netdev", "tap,id=net0,ifname=tap0,script=no,downscript=no",
		"-device", "virtio-net-pci,netdev=net0,bootindex=1,mac="+mac))
}

// checkDNS points the relay at one server at a time, and checks the lease that a new client gets from that server.
func (r relayedRack) checkDNS(servers []string, dns string) {
	r.w.t.Helper()
	script := r.w.write("print-lease", "#!/bin/sh\n[ $1 != bound ] || echo server $serverid router $router dns $dns\n")
	for _, server := range servers {
		stopRelay := r.relayTo(server)
		host := testkit.NewNetwork(r.w.t)
		r.w.plug(host, r.lan.Network, "eth0")
		client := host.Command("sh", "-c", "exec udhcpc -f -q -n -i eth0 -T 1 -t 60 -s "+script)
		client.Stderr = r.w.t.Output()
		out, err := client.Output()
		stopRelay()
		got := strings.TrimSpace(string(out))
		want := "server " + server + " router 10.9.0.1 dns " + dns
		if err != nil || got != want {
			r.w.t.Errorf("got the lease %q (%v), want %q", got, err, want)
		}
	}
}

// browse runs a script of ui/e2e on the node's host. Its first arguments are a login link and a screenshot folder.
func (d *dhcpNode) browse(script string, args ...string) {
	t := d.w.t
	t.Helper()
	shots := filepath.Join(repository(t), "build/screenshots")
	link := regexp.MustCompile(`http\S+#login=\S+`).FindString(d.must("login-link"))
	browser := d.host.Command("node", append([]string{script, link, shots}, args...)...)
	browser.Dir = filepath.Join(repository(t), "ui/e2e")
	browser.Stdout = t.Output()
	browser.Stderr = browser.Stdout
	if err := browser.Run(); err != nil {
		t.Fatalf("%s %q: %v", script, args, err)
	}
}
