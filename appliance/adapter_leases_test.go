package appliance

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootfile"
)

// leaseRack is a node's log and DHCP server, and ISC's clients, all on a clock that the test moves.
type leaseRack struct {
	t     *testing.T
	dir   string
	ahead atomic.Int64
	node  *consensus.Node
}

func (r *leaseRack) do(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *leaseRack) now() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }

func (r *leaseRack) pass(d time.Duration) {
	ahead := time.Duration(r.ahead.Add(int64(d)))
	r.do(os.WriteFile(r.dir+"/next", fmt.Appendf(nil, "+%.0f\n", ahead.Seconds()), 0o600))
	r.do(os.Rename(r.dir+"/next", r.dir+"/clock"))
}

func (r *leaseRack) startNode() (stop func()) {
	cfg := consensustest.Config(r.dir + "/raft")
	cfg.Now = r.now
	r.node = consensustest.Open(r.t, cfg)
	// Without the probe, only the node's memory keeps an address from being given twice.
	in, err := config.Interface{Name: "br0", Mode: "dhcp", Range: "10.77.0.100-10.77.0.101", NoProbe: true, BesideOtherServer: true}.Netboot()
	r.do(err)
	server, err := netboot.New(netboot.Config{Interfaces: []netboot.Interface{in}, DataDir: r.dir, BootPort: 80, Files: &bootfile.Files{},
		Fleet: fleetAdapter{r.node, r.now}, LongLeases: &longLeases{cluster: r.node, now: r.now}, Now: r.now,
		Log: slog.New(slog.NewTextHandler(r.t.Output(), nil)), Pin: "pin", PathKey: [32]byte{1}, Claim: func(string, netip.Addr) (string, error) { return "", nil }})
	r.do(err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		r.do(<-ended)
		r.do(r.node.Close())
	})
	r.t.Cleanup(stop)
	return stop
}

func (r *leaseRack) propose(bodies ...fleet.Body) {
	r.t.Helper()
	for _, body := range bodies {
		_, err := r.node.Propose(r.t.Context(), body)
		r.do(err)
	}
}

func clientMAC(n int) string { return fmt.Sprintf("52:54:00:00:00:%02d", n) }

// startClient returns the file in which dhclient says what it does.
func (r *leaseRack) startClient(n int) string {
	host, dir := testkit.NewNetwork(r.t), r.t.TempDir()
	r.do(exec.Command("sh", "-ec", fmt.Sprintf("ip link add v%d master br0 up type veth peer eth0 address %s netns %s", n, clientMAC(n), host.PID)).Run())
	r.do(host.Command("ip", "link", "set", "eth0", "up").Run())
	r.do(os.WriteFile(dir+"/script", []byte(`#!/bin/sh
case $reason in BOUND) ip address add $new_ip_address/24 dev eth0;; EXPIRE) ip address flush dev eth0;; esac
echo "$reason $new_ip_address $new_dhcp_lease_time"`), 0o700))
	r.do(os.WriteFile(dir+"/conf", []byte("initial-interval 1; backoff-cutoff 1; retry 1;"), 0o600))
	library, _ := filepath.Glob("/usr/lib/*/faketime/libfaketime.so.1")
	cmd := host.Command("env", "LD_PRELOAD="+library[0], "FAKETIME_TIMESTAMP_FILE="+r.dir+"/clock", "FAKETIME_NO_CACHE=1",
		"dhclient", "-d", "--no-pid", "-cf", dir+"/conf", "-lf", dir+"/leases", "-sf", dir+"/script", "eth0")
	said, err := os.OpenFile(dir+"/said", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	r.do(err)
	cmd.Stdout, cmd.Stderr = said, said
	r.do(cmd.Start())
	r.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = said.Close()
	})
	return said.Name()
}

// hears waits until a client says something, and returns all that it has said since the last time.
func (r *leaseRack) hears(client, words string) (said string) {
	r.t.Helper()
	everyone, err := net.Dial("udp", "10.77.0.255:68")
	r.do(err)
	defer func() { _ = everyone.Close() }()
	testkit.Wait{Every: 50 * time.Millisecond, Explain: func() string { return said }}.Until(r.t, "dhclient says "+words, func() bool {
		_, _ = everyone.Write([]byte("wake up, and look at the clock"))
		text, _ := os.ReadFile(client)
		said = string(text)
		return strings.Contains(said, words)
	})
	r.do(os.Truncate(client, 0))
	return said
}

func TestAMachineKeepsItsAddressThroughThreeDaysWithoutANode(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	testkit.Need(t, "dhclient", "faketime", "ip", "nsenter", "/etc/debian_version") // for the path of libfaketime
	if testkit.RanApart(t) {
		return
	}
	r := &leaseRack{t: t, dir: t.TempDir()}
	r.pass(0)
	r.do(exec.Command("sh", "-ec", "ip link set lo up; ip link add br0 address 02:00:00:00:00:01 up type bridge; ip address add 10.77.0.1/24 dev br0").Run())
	stop := r.startNode()
	r.propose(fleet.PutNode{Node: fleet.Node{ID: r.node.ID(), Name: "n1", Level: fleet.Level}}, fleet.RaiseLevel{Level: fleet.Level},
		fleet.ReportMachine{NewID: "m-1", BootID: "b", SessionHash: "s", MAC: clientMAC(1), IP: "10.77.0.100", Inventory: wire.Inventory{NICs: []wire.NIC{{Name: "eth0", MAC: clientMAC(1)}}}})
	server, visitor := r.startClient(1), r.startClient(2)
	r.hears(server, "BOUND 10.77.0.100 604800\nbound to")
	r.hears(visitor, "BOUND 10.77.0.101 3600\nbound to")

	stop()
	r.pass(72 * time.Hour)
	r.hears(visitor, "EXPIRE")
	said := r.hears(server, "DHCPREQUEST for 10.77.0.100 on eth0 to 255.255.255.255")
	stop = r.startNode()
	said += r.hears(server, " 10.77.0.100 604800\nbound to")
	if strings.Contains(said, "EXPIRE") || strings.Contains(said, "DHCPDISCOVER") {
		t.Errorf("it has lost its address:\n%s", said)
	}
	r.hears(visitor, "BOUND 10.77.0.101 3600\nbound to")

	// Even a forgotten machine's address stays its own, across a restart.
	r.propose(fleet.DeleteMachine{MachineID: "m-1"})
	stop()
	r.startNode()
	r.pass(40 * time.Minute)
	r.hears(server, "RENEW 10.77.0.100 604800\nbound to")
	r.hears(visitor, "RENEW 10.77.0.101 3600\nbound to")
	newcomer := r.startClient(3)
	for range 3 {
		if strings.Contains(r.hears(newcomer, "DHCPDISCOVER"), "DHCPOFFER") {
			t.Fatal("an address is given twice")
		}
	}

	// It is free once that machine has moved to another.
	r.propose(fleet.ClaimPool{NodeID: r.node.ID(), Network: "10.77.0.0/24", First: "10.77.0.100", Last: "10.77.0.101"},
		fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m-2", MACs: []string{clientMAC(1)}, Address: new("10.77.0.20")}}})
	r.pass(40 * time.Minute)
	r.hears(server, "BOUND 10.77.0.20 604800")
	r.hears(newcomer, "BOUND 10.77.0.100 3600")
}
