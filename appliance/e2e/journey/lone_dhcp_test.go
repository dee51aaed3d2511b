//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// dhcpWorld is a WAN with sites, all in network namespaces, and real DHCP clients.
type dhcpWorld struct {
	t     *testing.T
	dir   string
	wan   testkit.Network
	links int
}

// dhcpLAN is one switch.
type dhcpLAN struct {
	testkit.Network
	net string // "10.2.0"
}

type dhcpNode struct {
	w                   *dhcpWorld
	host                testkit.Network
	name, binary        string
	dir, config, uplink string
	process             *exec.Cmd
}

func newDHCPWorld(t *testing.T) *dhcpWorld {
	testkit.Need(t, "udhcpc", "dhclient", "nsenter")
	w := &dhcpWorld{t: t, dir: t.TempDir()}
	w.wan = w.lan("").Network
	return w
}

func (w *dhcpWorld) sh(in testkit.Network, format string, args ...any) {
	w.t.Helper()
	script := fmt.Sprintf(format, args...)
	if out, err := in.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		w.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (w *dhcpWorld) write(name, text string) string {
	w.t.Helper()
	path := filepath.Join(w.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		w.t.Fatal(err)
	}
	return path
}

func (w *dhcpWorld) lan(net string) dhcpLAN {
	l := dhcpLAN{testkit.NewNetwork(w.t), net}
	w.sh(l.Network, "ip link add sw type bridge forward_delay 0; ip link set sw up")
	return l
}

// plug connects a host to a switch, and returns the switch's port.
func (w *dhcpWorld) plug(host, sw testkit.Network, device string) string {
	w.links++
	port := fmt.Sprint("p", w.links)
	w.sh(sw, "ip link add %s type veth peer name %s netns %s; ip link set %[1]s master sw up", port, device, host.PID)
	w.sh(host, "ip link set lo up; ip link set %s up", device)
	return port
}

// node prepares node n at the address .last of a LAN.
func (w *dhcpWorld) node(binary string, n int, lan dhcpLAN, last int, more string) *dhcpNode {
	d := &dhcpNode{w: w, host: testkit.NewNetwork(w.t), name: fmt.Sprint("n", n), binary: binary}
	d.dir = filepath.Join(w.dir, d.name)
	d.uplink = w.plug(d.host, w.wan, "wan")
	w.plug(d.host, lan.Network, "lan")
	w.sh(d.host, "ip addr add 10.200.0.%d/24 dev wan; ip addr add %s.%d/24 dev lan", n, lan.net, last)
	d.config = w.write(d.name+".yaml", fmt.Sprintf("name: %s\ndata_dir: %s\nuser: root\nlisten: 127.0.0.1:8080\ncluster_listen: 10.200.0.%d:4747\n"+
		"election_timeout: 2s\ninterfaces:\n  - {name: lan, mode: dhcp, range: %s.100-%[4]s.131%s}\n", d.name, d.dir, n, lan.net, more))
	w.t.Cleanup(d.stop)
	return d
}

func (d *dhcpNode) run(args ...string) (string, error) {
	cmd := d.host.Command(d.binary, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + d.w.dir, "LPMOS_DATA_DIR=" + d.dir}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (d *dhcpNode) must(args ...string) string {
	d.w.t.Helper()
	out, err := d.run(args...)
	if err != nil {
		d.w.t.Fatalf("%s: lpmos %s: %v\n%s", d.name, strings.Join(args, " "), err, out)
	}
	return out
}

func (d *dhcpNode) status() string {
	out, _ := d.run("status") // it fails while there is a problem
	return out
}

func (d *dhcpNode) awaitStatus(want string) {
	d.w.t.Helper()
	wait := testkit.Wait{Every: 500 * time.Millisecond, Explain: d.status}
	wait.Until(d.w.t, d.name+" says "+want, func() bool { return strings.Contains(d.status(), want) })
}

func (d *dhcpNode) start(join *dhcpNode) *dhcpNode {
	d.w.t.Helper()
	args := []string{"up", "--config", d.config}
	if join != nil {
		args = append(args, strings.Fields(regexp.MustCompile(`--join .*`).FindString(join.must("node", "token")))...)
	}
	d.process = d.host.Command(d.binary, args...)
	d.process.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + d.w.dir}
	d.process.Stderr = d.w.t.Output()
	if err := d.process.Start(); err != nil {
		d.w.t.Fatal(err)
	}
	d.awaitStatus("running for")
	return d
}

func (d *dhcpNode) stop() {
	if d.process != nil {
		_ = d.process.Process.Kill()
		_ = d.process.Wait()
		d.process = nil
	}
}

func (d *dhcpNode) wipe() {
	d.stop()
	if err := os.RemoveAll(d.dir); err != nil {
		d.w.t.Fatal(err)
	}
}

func (d *dhcpNode) cut() { d.w.sh(d.w.wan, "ip link set %s nomaster", d.uplink) }

// dhcpClient is a host that runs udhcpc. Its log has a line "EVENT ADDRESS SERVER" for each event.
type dhcpClient struct {
	w       *dhcpWorld
	process *exec.Cmd
	log     string
	addr    string
}

func (w *dhcpWorld) client(lan dhcpLAN) *dhcpClient {
	host := testkit.NewNetwork(w.t)
	name := w.plug(host, lan.Network, "eth0")
	c := &dhcpClient{w: w, log: w.write(name+".log", "")}
	script := w.write(name+".sh", "#!/bin/sh\n[ $1 = bound ] && ip addr replace $ip/24 dev eth0\necho $1 $ip $serverid >>"+c.log+"\n")
	c.process = host.Command("sh", "-c", "exec udhcpc -f -i eth0 -T 1 -t 100 -s "+script)
	if err := c.process.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() {
		_ = c.process.Process.Kill()
		_ = c.process.Wait()
	})
	return c
}

func (c *dhcpClient) events() string {
	b, _ := os.ReadFile(c.log) // write has made it
	return string(b)
}

func (c *dhcpClient) bound() *dhcpClient {
	c.w.t.Helper()
	testkit.Wait{Explain: c.events}.Until(c.w.t, "a client has an address", func() bool { return strings.Contains(c.events(), "bound ") })
	c.addr = regexp.MustCompile(`bound (\S+)`).FindStringSubmatch(c.events())[1]
	return c
}

// renews fails if the client loses its address.
func (c *dhcpClient) renews() {
	c.w.t.Helper()
	before := len(c.events())
	if err := c.process.Process.Signal(syscall.SIGUSR1); err != nil {
		c.w.t.Fatal(err)
	}
	testkit.Until(c.w.t, "the client is answered", func() bool { return len(c.events()) > before })
	if got := c.events()[before:]; !strings.HasPrefix(got, "renew "+c.addr+" ") {
		c.w.t.Fatalf("the client's events: got %q, want a renewal of %s", got, c.addr)
	}
}

func (w *dhcpWorld) wantDifferent(clients ...*dhcpClient) {
	w.t.Helper()
	seen := map[string]bool{}
	for _, c := range clients {
		if seen[c.bound().addr] {
			w.t.Errorf("%s was given twice", c.addr)
		}
		seen[c.addr] = true
	}
}

//tier:no-qemu
func TestLoneDHCPAfterAReplacementAndWithoutQuorum(t *testing.T) {
	t.Parallel()
	w := newDHCPWorld(t)
	lan := w.lan("10.2.0")
	head := w.node(thisBuild(t), 1, w.lan("10.1.0"), 1, "").start(nil)
	branch := w.node(thisBuild(t), 2, lan, 1, "").start(head)
	bmc := w.client(lan).bound()
	rebooter := testkit.NewNetwork(t)
	w.plug(rebooter, lan.Network, "eth0")
	boot := func() string { // with a lease on file, dhclient begins with INIT-REBOOT
		script := fmt.Sprintf("dhclient -1 -v -sf /bin/true -lf %s/dhclient.leases -pf %[1]s/dhclient.pid eth0 2>%[1]s/dhclient.log; "+
			"until [ -s %[1]s/dhclient.pid ]; do sleep 0.1; done; kill $(cat %[1]s/dhclient.pid); rm %[1]s/dhclient.pid", w.dir)
		w.sh(rebooter, "%s", script)
		said, _ := os.ReadFile(filepath.Join(w.dir, "dhclient.log")) // checked below
		return string(said)
	}
	boot()

	branch.wipe()
	head.must("node", "remove", "n2", "--yes")
	branch.start(head)
	second := w.client(lan).bound()
	bmc.renews()
	if said := boot(); strings.Contains(said, "DHCPDISCOVER") || !strings.Contains(said, "DHCPACK") {
		t.Errorf("dhclient's lease was not confirmed:\n%s", said)
	}

	branch.cut()
	branch.stop()
	branch.start(nil)
	w.wantDifferent(bmc, second, w.client(lan))
	bmc.renews()
	second.renews()
}

//tier:no-qemu
func TestLoneDHCPAfterARestore(t *testing.T) {
	t.Parallel()
	w := newDHCPWorld(t)
	lan := w.lan("10.1.0")
	node := w.node(thisBuild(t), 1, lan, 1, "").start(nil)
	bmc := w.client(lan).bound()
	file, passphrase := filepath.Join(w.dir, "backup.age"), w.write("passphrase", "quartz-lantern-meadow-cobalt")
	node.must("backup", file, "--passphrase-file", passphrase)
	node.wipe()
	node.must("restore", file, "--data-dir", node.dir, "--passphrase-file", passphrase)
	node.start(nil)
	w.wantDifferent(bmc, w.client(lan))
	bmc.renews()
}

//tier:no-qemu
func TestLoneDHCPAtTwoSitesWithOneSubnet(t *testing.T) {
	t.Parallel()
	w := newDHCPWorld(t)
	here, there := w.lan("10.4.0"), w.lan("10.4.0")
	first := w.node(thisBuild(t), 1, here, 1, "").start(nil)
	w.node(thisBuild(t), 2, here, 2, "").start(first)
	twin := w.node(thisBuild(t), 3, there, 1, "").start(first)
	began := time.Now()
	testkit.Wait{Every: 500 * time.Millisecond, Explain: twin.status}.Until(t, "both overlaps are reported", func() bool {
		return strings.Count(twin.status(), "overlapping subnets") >= 2
	})
	t.Logf("after %s:\n%s", time.Since(began), twin.status())
	for line := range strings.Lines(first.status()) {
		if strings.Contains(line, "overlapping subnets") && !strings.Contains(line, "node n3 serves 10.4.0.0/24") {
			t.Errorf("got %q, want no alarm about the nodes that share a network", line)
		}
	}
	var clients []*dhcpClient
	for range 32 { // the whole range
		clients = append(clients, w.client(there))
	}
	w.wantDifferent(clients...)
}
