//go:build system

package journey

import (
	"bytes"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A real DHCP server answers 50 hosts, and then LPMOS does, with the import of that server's file.
//
//tier:no-qemu
func TestMigrationKeepsDHCPResponses(t *testing.T) {
	t.Parallel()
	for _, server := range []struct{ program, args, file string }{
		{"dhcpd", "-4 -f -q -cf old.conf -lf old.leases --no-pid lan", iscFile()},
		{"dnsmasq", "--no-daemon --quiet-dhcp -C old.conf -l old.leases", dnsmasqFile()},
		{"kea-dhcp4", "-c old.conf", keaFile()},
	} {
		t.Run(server.program, func(t *testing.T) {
			t.Parallel()
			testkit.Need(t, server.program)
			migrateFrom(t, server.program, strings.Fields(server.args), server.file)
		})
	}
}

func migrateFrom(t *testing.T, program string, args []string, config string) {
	w := newDHCPWorld(t)
	lan := w.lan("10.2.0")
	file := w.write("old.conf", config)
	w.write("old.leases", "")
	oldServer := w.migrationHost(lan, "ip addr add 10.2.0.2/24 dev lan; ip route add 10.9.0.0/24 via 10.2.0.1")
	stopOld := w.runInBackground(oldServer.Command(program, args...), "old.log")
	prober := newDHCPProber(w, lan)
	before := prober.leaseAll()

	// The node is set up while it is unplugged. Its address is not the old server's, so dhclient has to rebind.
	node := w.node(thisBuild(t), 1, lan, 3, ", router: 10.2.0.1, dns: [10.2.0.53], domain: lab.test, mtu: 1500, networks: "+
		"[{network: 10.9.0.0/24, range: 10.9.0.200-10.9.0.231, router: 10.9.0.1, dns: [10.9.0.53]}]")
	port := w.links
	w.sh(lan.Network, "ip link set p%d nomaster", port)
	w.sh(node.host, "ip route add 10.9.0.0/24 via 10.2.0.1")
	node.start(nil)
	var preview types.HostImport
	output := node.must("machine", "import", file, "--adopt", "--dry-run", "--json")
	if err := json.NewDecoder(strings.NewReader(output)).Decode(&preview); err != nil || preview.Added != int(oldHosts) {
		t.Fatalf("the preview: %v, want %d machines\n%s", err, oldHosts, output)
	}
	t.Log(node.must("machine", "import", file, "--adopt"))
	if again := node.must("machine", "import", file, "--adopt"); !strings.Contains(again, " 50 unchanged") {
		t.Errorf("a second import changes machines:\n%s", again)
	}

	const running = oldHost(0)
	client := w.migrationHost(lan, "ip link set lan address "+running.mac(0))
	script := w.write("dhclient.sh", "#!/bin/sh\necho event $reason\n"+
		"[ $reason != BOUND ] || ip addr add $new_ip_address/24 dev lan\n")
	stopClient := w.runInBackground(client.Command("dhclient", "-d", "-sf", script, "-lf", w.write("dhclient.leases", ""),
		"-cf", w.write("dhclient.conf", "initial-interval 1; backoff-cutoff 2;\n"), "--no-pid", "lan"), "dhclient.log")
	w.awaitLog("dhclient.log", "bound to "+running.ip(0))
	stopOld()
	w.sh(lan.Network, "ip link set p%d master sw", port)
	log := w.awaitLog("dhclient.log", "DHCPACK of "+running.ip(0)+" from 10.2.0.3")
	_, sinceBound, _ := strings.Cut(log, "bound to")
	if strings.Contains(log, "DHCPNAK") || strings.Contains(sinceBound, "DHCPDISCOVER") {
		t.Errorf("dhclient lost its lease:\n%s", log)
	}
	stopClient()

	compareResponses(t, before, prober.leaseAll(), preview)
}

// compareResponses wants the preview to list exactly the options that differ, with the right number of hosts.
func compareResponses(t *testing.T, before, after map[string]*dhcpv4.DHCPv4, preview types.HostImport) {
	listed := map[uint8]int{}
	for _, d := range preview.DHCPDifferences {
		listed[uint8(d.Code)] += d.Hosts
	}
	for mac, was := range before {
		if is := after[mac]; !is.YourIPAddr.Equal(was.YourIPAddr) {
			t.Errorf("%s: got address %s, want %s", mac, is.YourIPAddr, was.YourIPAddr)
		}
	}
	mustMatch := map[uint8]bool{1: true, 3: true, 6: true, 12: true, 15: true}
	for code := uint8(1); code < 255; code++ {
		// These are the server's address, the timers that follow the lease time, and the echoed client ID.
		if code == 54 || code == 58 || code == 59 || code == 61 {
			continue
		}
		differing := map[oldHost]bool{}
		for h := range oldHosts {
			for nic := range h.nics() {
				was, is := before[h.mac(nic)].Options[code], after[h.mac(nic)].Options[code]
				if bytes.Equal(was, is) {
					continue
				}
				differing[h] = true
				if mustMatch[code] {
					t.Errorf("host %d, NIC %d, option %d: got %q, want %q", h, nic, code, is, was)
				}
			}
		}
		if len(differing) != listed[code] {
			t.Errorf("option %d differs for %d hosts, but the preview lists %d", code, len(differing), listed[code])
		}
	}
}

// migrationHost plugs a new host into the LAN, and runs a script there.
func (w *dhcpWorld) migrationHost(lan dhcpLAN, setup string) testkit.Network {
	host := testkit.NewNetwork(w.t)
	w.plug(host, lan.Network, "lan")
	w.sh(host, "%s", setup)
	testkit.Until(w.t, "the link is up", func() bool { // or Kea opens no socket
		out, err := host.Command("ip", "link", "show", "lan").Output()
		return err == nil && bytes.Contains(out, []byte("state UP"))
	})
	return host
}

func (w *dhcpWorld) runInBackground(cmd *exec.Cmd, logName string) (stop func()) {
	log, err := os.Create(w.write(logName, ""))
	if err != nil {
		w.t.Fatal(err)
	}
	cmd.Dir = w.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "KEA_LOCKFILE_DIR=" + w.dir, "KEA_PIDFILE_DIR=" + w.dir}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = log.Close()
	})
	w.t.Cleanup(stop)
	return stop
}

func (w *dhcpWorld) readLog(name string) string {
	text, err := os.ReadFile(w.dir + "/" + name)
	if err != nil {
		w.t.Fatal(err)
	}
	return string(text)
}

func (w *dhcpWorld) awaitLog(name, want string) string {
	w.t.Helper()
	read := func() string { return w.readLog(name) }
	testkit.Wait{Explain: read}.Until(w.t, name+" has "+want, func() bool { return strings.Contains(read(), want) })
	return read()
}

// dhcpProber requests leases with the hosts' MACs, on the LAN or as the relay of 10.9.0.0/24.
type dhcpProber struct {
	w             *dhcpWorld
	client, relay net.PacketConn
}

func newDHCPProber(w *dhcpWorld, lan dhcpLAN) dhcpProber {
	host := w.migrationHost(lan, "ip addr add 10.2.0.1/24 dev lan; ip addr add 10.9.0.1/32 dev lan; ip route add default dev lan")
	listen := func(address string) (conn net.PacketConn) {
		err := host.Do(func() (err error) {
			conn, err = net.ListenPacket("udp4", address)
			return err
		})
		if err != nil {
			w.t.Fatal(err)
		}
		w.t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	return dhcpProber{w, listen(":68"), listen(":67")}
}

// leaseAll returns the ACK for each MAC.
func (p dhcpProber) leaseAll() map[string]*dhcpv4.DHCPv4 {
	acks := map[string]*dhcpv4.DHCPv4{}
	for h := range oldHosts {
		for nic := range h.nics() {
			offer := p.exchange(h, nic, dhcpv4.WithMessageType(dhcpv4.MessageTypeDiscover))
			ack := p.exchange(h, nic, dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest),
				dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(offer.YourIPAddr)),
				dhcpv4.WithOption(dhcpv4.OptServerIdentifier(offer.ServerIdentifier())))
			if ack.MessageType() != dhcpv4.MessageTypeAck || ack.YourIPAddr.String() != h.ip(nic) {
				p.w.t.Errorf("host %d, NIC %d: got %s, want an ACK of %s", h, nic, ack.Summary(), h.ip(nic))
			}
			acks[h.mac(nic)] = ack
		}
	}
	return acks
}

func (p dhcpProber) exchange(h oldHost, nic int, modifiers ...dhcpv4.Modifier) (response *dhcpv4.DHCPv4) {
	check := func(err error) {
		if err != nil {
			p.w.t.Fatal(err)
		}
	}
	mac, err := net.ParseMAC(h.mac(nic))
	check(err)
	request, err := dhcpv4.New(append(modifiers, dhcpv4.WithHwAddr(mac), dhcpv4.WithBroadcast(true))...)
	check(err)
	request.Options[55] = []byte{1, 2, 3, 6, 12, 15, 26, 28, 42, 119, 121, 224}
	if h.isBond() { // or Kea keeps the address for the first port until its lease expires
		request.Options[61] = []byte("\x00" + h.mac(0))
	}
	conn := p.client
	if h.isRelayed() {
		conn = p.relay
		request.GatewayIPAddr = net.IPv4(10, 9, 0, 1)
	}
	wait := testkit.Wait{Explain: func() string { return p.w.readLog("old.log") }}
	wait.Until(p.w.t, h.mac(nic)+" gets a response", func() bool {
		_, err := conn.WriteTo(request.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: 67})
		check(err)
		check(conn.SetReadDeadline(time.Now().Add(time.Second)))
		for {
			packet := make([]byte, 1500)
			n, _, err := conn.ReadFrom(packet)
			if err != nil {
				return false
			}
			response, err = dhcpv4.FromBytes(packet[:n])
			if err == nil && response.OpCode == dhcpv4.OpcodeBootReply && response.TransactionID == request.TransactionID {
				return true
			}
		}
	})
	return response
}
