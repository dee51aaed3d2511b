//go:build system

package journey

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r *faultRig) createInterface(advice string) {
	r.connect(r.lan0, r.find(advice, `create it again with the address ([\d./]+)`))
}

// renumber gives the node another address on lan0, and waits until it says so.
func (r *faultRig) renumber(addr string) {
	r.sh("ip address flush dev lan0; ip address add " + addr + "/24 dev lan0")
	r.lan0.server = addr
	r.leased[addr] = true
	r.await("the node serves at "+addr, func(ctx context.Context) error {
		network, err := r.api.Network(ctx)
		hasIt := slices.ContainsFunc(network.Interfaces, func(in types.Interface) bool { return in.Address == addr })
		if err == nil && !hasIt {
			return fmt.Errorf("its interfaces are %+v", network.Interfaces)
		}
		return err
	})
}

// renumberIntoTheRange takes a free address of the range, and lets a client ask for just that one.
func (r *faultRig) renumberIntoTheRange() {
	addr := "10.0.0.150"
	if addr == r.lan0.guestAddr {
		addr = "10.0.0.151"
	}
	r.renumber(addr)
	got, _ := r.awaitLease(r.discover(r.newClient(r.lan0.dhcpLAN, ""), "-r", addr))
	r.wantUnused(got)
}

func (r *faultRig) restoreListenAddress(advice string) {
	r.awaitAlarm(wantedAlarm{service.Listener, "cluster_listen", service.Down, "192.168.7.5"})
	addr := r.find(advice, `bring up the interface or VPN with the address ([\d.]+)`)
	r.sh("ip address add " + addr + "/24 dev office")
	r.w.sh(r.w.wan, "ip address add 192.168.7.2/24 dev sw")
	for _, port := range []string{"8443", "4747"} {
		r.must(r.w.wan.Do(func() error {
			conn, err := net.DialTimeout("tcp", net.JoinHostPort(addr, port), testkit.Patience)
			if err != nil {
				return err
			}
			return conn.Close()
		}))
	}
}

func (r *faultRig) stopAndEdit(right, wrong string) {
	r.must(r.node.stop())
	r.must(r.node.configure(strings.Replace(r.config, right, wrong, 1)))
}

func (r *faultRig) correctTypo(advice string) {
	r.find(advice, `available: .*lan0|ip -br address`)
	r.must(r.node.configure(r.config))
	r.start()
}

const spareMAC = "52:54:00:00:09:09"

func (r *faultRig) plugSecondNIC() {
	testkit.Need(r, "busybox")
	r.w.plug(r.node.network(), r.lan0.Network, "spare")
	r.sh("ip link set spare address " + spareMAC + "; ip address add 192.168.8.5/24 dev spare")
	r.neighbor = r.newClient(r.lan0.dhcpLAN, "")
	r.w.sh(r.neighbor, "ip address add 10.0.0.2/24 dev eth0")
}

func (r *faultRig) silenceSecondNIC(advice string) {
	arping := func() string {
		out, err := r.neighbor.Command("busybox", "arping", "-b", "-c", "3", "-I", "eth0", r.lan0.server).CombinedOutput()
		r.must(err)
		return string(out)
	}
	r.find(arping(), spareMAC)
	r.runAdvice(advice)
	if responses := arping(); strings.Contains(responses, spareMAC) {
		r.Errorf("the second NIC still answers:\n%s", responses)
	}
}

// relayedBranch is a network behind a router that is connected to both lan0 and the office.
type relayedBranch struct {
	relayedRack
	stopRelay func()
	client    *spawned
}

func (b *relayedBranch) startRelay(server string) {
	b.stopRelay = b.background(b.router.Command("dhcrelay", "-4", "-d", "-q", "--no-pid",
		"-id", "rack", "-iu", "core", "-iu", "office", server))
}

func (r *faultRig) addRelayedNetwork(server string) {
	testkit.Need(r, "dhcrelay")
	b := &relayedBranch{relayedRack: newRelayedRack(r.w, r.lan0.dhcpLAN)}
	r.w.plug(b.router, r.w.wan, "office")
	r.w.sh(b.router, "ip address add 192.168.7.1/24 dev office")
	r.lpmos("network", "add", "10.9.0.0/24", "--via", "lan0", "--range", "10.9.0.100-10.9.0.199", "--router", "10.9.0.1", "--yes")
	b.startRelay(server)
	b.client = r.discover(r.newClient(b.lan, ""))
	r.branch = b
}

func (r *faultRig) addRoute(advice string) {
	r.wantUnanswered(r.branch.client)
	r.runAdvice(advice)
	r.wantBranchServed()
}

func (r *faultRig) redirectRelay(advice string) {
	r.wantUnanswered(r.branch.client)
	r.branch.stopRelay()
	r.branch.startRelay(r.find(advice, `ip helper-address ([\d.]+)`))
	r.wantBranchServed()
}

func (r *faultRig) wantBranchServed() {
	addr, _ := r.awaitLease(r.branch.client)
	r.find(addr, `^10\.9\.0\.1\d\d$`)
}
