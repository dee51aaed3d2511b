//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The networks of the IPv6 tests, each with a bridge of its own. The rack's IPv4 network is connected to neither.
const (
	attachedBridge = "attached0"
	attachedPrefix = "2001:db8:1::"
	relayedBridge  = "relayed0"
	relayedPrefix  = "2001:db8:9::"

	nodeIPv6    = attachedPrefix + "1"
	nodeIPv6MAC = "02:00:00:06:00:01"
	routerMAC   = "02:00:00:06:00:fe"

	// The addresses of the rack's first machine: each network plus the EUI-64 of 52:54:00:77:00:01.
	attachedGuest = "2001:db8:1:0:5054:ff:fe77:1"
	relayedGuest  = "2001:db8:9:0:5054:ff:fe77:1"
)

// ipv6Rack has one UEFI machine, which is powered off, on a link without IPv4. The node serves only that link.
type ipv6Rack struct {
	*rack
	guest lab.MachineState
}

func newIPv6Rack(t *testing.T, o lab.Options) *ipv6Rack {
	t.Helper()
	testkit.NeedRoot(t)
	testkit.Need(t, "nsenter")
	o.Firmware = []string{"uefi"}
	o.IPv6PXE = !o.HTTPSBoot
	o.MemoryMB = 1024
	r := &ipv6Rack{rack: emptyRack(t, o)}
	r.silence = patience // nothing is printed during TFTP transfers, which can take minutes on a busy host
	r.guest = r.state().Machines[0]
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("boot timeline:\n%s", r.timeline())
		}
	})

	for _, bridge := range []string{attachedBridge, relayedBridge} {
		r.ip(r.state().PID,
			"link add "+bridge+" type bridge stp_state 0 forward_delay 0 mcast_snooping 0",
			"link set "+bridge+" addrgenmode none", // a switch has no address
			"link set "+bridge+" up")
	}
	r.ip(r.state().PID, "link set "+r.guest.Tap+" master "+attachedBridge)
	node := r.state().Nodes[0]
	r.connect(node.PID, "six", nodeIPv6MAC, attachedBridge)
	r.ip(node.PID, "address add "+nodeIPv6+"/64 dev six")
	r.serveOnlyIPv6(node)
	return r
}

// serveOnlyIPv6 replaces the node's interfaces, and restarts it.
func (r *ipv6Rack) serveOnlyIPv6(node lab.NodeState) {
	r.t.Helper()
	file := filepath.Join(node.Dir, "lpmos.yaml")
	text, err := os.ReadFile(file)
	r.do(err)
	var config map[string]any
	r.do(yaml.Unmarshal(text, &config))
	networks := []string{attachedPrefix + "/64", relayedPrefix + "/64"}
	config["interfaces"] = []any{map[string]any{"name": "six", "mode": "ipv6", "ipv6": networks}}
	text, err = yaml.Marshal(config)
	r.do(err)
	r.do(os.WriteFile(file, text, 0o600))

	r.do(r.c.StopNode(r.ctx, node.Name))
	r.do(r.c.StartNode(r.ctx, node.Name))
	r.await("the node leads again", func() bool { return r.leader() != "" })
	r.awaitDHCPv6(r.state().Nodes[0].PID)
}

// awaitDHCPv6 waits for a server or relay in the network namespace of a process.
func (r *ipv6Rack) awaitDHCPv6(pid int) {
	r.t.Helper()
	r.await("UDP port 547 is open", func() bool {
		sockets, err := r.inNetworkOf(pid, "ss", "-6Hlun", "sport = :547").Output()
		r.do(err)
		return len(sockets) > 0
	})
}

// inNetworkOf is a command in the network namespace of a process. The end of the test kills it.
func (r *ipv6Rack) inNetworkOf(pid int, args ...string) *exec.Cmd {
	return exec.CommandContext(r.t.Context(), "nsenter", slices.Concat([]string{"-t", strconv.Itoa(pid), "-n"}, args)...)
}

// ip runs iproute2 commands in the network namespace of a process.
func (r *ipv6Rack) ip(pid int, lines ...string) {
	r.t.Helper()
	cmd := r.inNetworkOf(pid, "ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%q: %v\n%s", lines, err, out)
	}
}

// newHost returns the ID of a process that holds an empty network namespace.
func (r *ipv6Rack) newHost() (pid int) {
	holder := exec.CommandContext(r.t.Context(), "sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	r.inBackground(holder)
	return holder.Process.Pid
}

// connect gives a host a NIC on a bridge, and waits for its link-local address. The NIC ignores router advertisements.
func (r *ipv6Rack) connect(host int, nic, mac, bridge string) {
	r.t.Helper()
	port := "to-" + nic
	r.ip(r.state().PID,
		fmt.Sprintf("link add %s type veth peer name %s address %s netns %d", port, nic, mac, host),
		"link set "+port+" master "+bridge+" up")
	settings := "net.ipv6.conf." + nic
	r.run(r.inNetworkOf(host, "sysctl", "-q", settings+".accept_dad=0", settings+".accept_ra=0"))
	r.ip(host, "link set "+nic+" up")
	r.await(nic+" has a link-local address", func() bool {
		addresses, err := r.inNetworkOf(host, "ip", "-6", "address", "show", "dev", nic, "scope", "link", "-tentative").Output()
		r.do(err)
		return len(addresses) > 0
	})
}

// newRouter is a host that forwards IPv6, on the attached network.
func (r *ipv6Rack) newRouter() (pid int) {
	router := r.newHost()
	r.run(r.inNetworkOf(router, "sysctl", "-q", "net.ipv6.conf.all.forwarding=1"))
	r.connect(router, "uplink", routerMAC, attachedBridge)
	r.ip(router, "address add "+attachedPrefix+"fe/64 dev uplink")
	return router
}

// startDnsmasq sends router advertisements. It knows no boot file.
func (r *ipv6Rack) startDnsmasq(router int, options ...string) {
	common := []string{"dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--enable-ra", "--quiet-ra",
		"--dhcp-leasefile=" + filepath.Join(r.dir, "dnsmasq6.leases")}
	r.inBackground(r.inNetworkOf(router, slices.Concat(common, options)...))
	r.awaitDHCPv6(router)
}

// besideDnsmasq gives the attached network a router with SLAAC and a DHCPv6 server, whose range is ::100 to ::1ff.
func (r *ipv6Rack) besideDnsmasq() {
	r.startDnsmasq(r.newRouter(), "--dhcp-range="+attachedPrefix+"100,"+attachedPrefix+"1ff,slaac,64")
}

// behindRelay moves the machine behind a router, on which dnsmasq is the DHCPv6 relay.
func (r *ipv6Rack) behindRelay() {
	router := r.newRouter()
	r.connect(router, "downlink", "02:00:00:06:09:fe", relayedBridge)
	r.ip(router, "address add "+relayedPrefix+"fe/64 dev downlink")
	r.ip(r.state().PID, "link set "+r.guest.Tap+" master "+relayedBridge)
	r.ip(r.state().Nodes[0].PID, "route add "+relayedPrefix+"/64 via "+attachedPrefix+"fe")
	r.startDnsmasq(router, "--dhcp-range="+relayedPrefix+",ra-only", "--dhcp-relay="+relayedPrefix+"fe,"+nodeIPv6)
}

// awaitAgent waits for the agent's report, which must come from this address, and returns the machine's ID.
func (r *ipv6Rack) awaitAgent(address string) (id string) {
	r.t.Helper()
	m := r.machineNamed(r.machineOf(r.guest.MAC).ID)
	if m.AgentIP != address || len(m.Addresses) > 0 {
		r.t.Errorf("got agent address %q and IPv4 addresses %v, want only %s", m.AgentIP, m.Addresses, address)
	}
	r.expect(r.lpmos("machine", "show", m.ID), 0, r.guest.Serial, r.guest.Disks[0].Serial)
	return m.ID
}

// timeline is the machine's boot timeline, or why there is none.
func (r *ipv6Rack) timeline() string {
	var wire types.Wire
	code, body := r.call("GET", "/api/v1/wire/"+r.guest.MAC, nil, &wire)
	if code != 200 {
		return body
	}
	var text strings.Builder
	for _, moment := range wire.Timeline {
		text.WriteString(moment.At.Format("15:04:05.0  ") + moment.Text + "\n")
	}
	return text.String()
}

// wantTimeline checks that the boot timeline has these texts, in this order.
func (r *ipv6Rack) wantTimeline(texts ...string) {
	r.t.Helper()
	rest := r.timeline()
	r.t.Logf("boot timeline:\n%s", rest)
	for _, text := range texts {
		_, after, found := strings.Cut(rest, text)
		if !found {
			r.t.Errorf("the timeline lacks %q, in the order %q", text, texts)
			return
		}
		rest = after
	}
}
