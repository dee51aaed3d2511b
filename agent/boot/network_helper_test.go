package boot

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/pin/pintest"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// outside runs a copy of the test in a network namespace of its own. There it is false.
func outside(t *testing.T) bool {
	t.Helper()
	testkit.Slow(t)
	testkit.Need(t, "dnsmasq", "ip", "nsenter")
	t.Parallel()
	if testkit.RanApart(t) {
		return true
	}
	// /sys shows the cards of the network that it was mounted in.
	if err := unix.Mount("sysfs", "/sys", "sysfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	return false
}

// segment is a network behind one card of the machine. Its far end lives in a namespace
// that a process holds open.
type segment struct {
	t     *testing.T
	iface string
	far   testkit.Network
}

// newSegment creates a link. The far end is called srv and has the address.
func newSegment(t *testing.T, iface, address string) *segment {
	t.Helper()
	w := &segment{t: t, iface: iface, far: testkit.NewNetwork(t)}
	run(t, "ip link add "+iface+" type veth peer name srv netns "+w.far.PID)
	w.run("ip link set lo up")
	w.run("ip addr add " + address + " dev srv")
	w.run("ip link set srv up")
	return w
}

// alsoOf puts a second card on the wire. The far end becomes a bridge, with its address.
func (w *segment) alsoOf(iface, address string) {
	w.t.Helper()
	run(w.t, "ip link add "+iface+" type veth peer name port2 netns "+w.far.PID)
	for _, command := range []string{
		"addr flush dev srv", "link set srv down", "link set srv name port1", "link add srv type bridge forward_delay 0",
		"link set port1 master srv up", "link set port2 master srv up", "addr add " + address + " dev srv", "link set srv up",
	} {
		w.run("ip " + command)
	}
}

// start runs a program until the test is over, or until it is told to stop.
func start(t *testing.T, cmd *exec.Cmd) (stop func()) {
	t.Helper()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }
	t.Cleanup(stop)
	return stop
}

func run(t *testing.T, command string) {
	t.Helper()
	args := strings.Fields(command)
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v %s", command, err, out)
	}
}

func (w *segment) run(command string) {
	w.t.Helper()
	run(w.t, "nsenter -t "+w.far.PID+" -n "+command)
}

func (w *segment) card() net.Interface {
	w.t.Helper()
	ifc, err := net.InterfaceByName(w.iface)
	if err != nil {
		w.t.Fatal(err)
	}
	return *ifc
}

// dnsmasq gives addresses of 10.77.0.0/24 unless told otherwise.
func (w *segment) dnsmasq(options ...string) (stop func()) {
	w.t.Helper()
	if !strings.Contains(strings.Join(options, " "), "--dhcp-range") {
		options = append(options, "--dhcp-range=10.77.0.100,10.77.0.150,10m")
	}
	args := append([]string{"--keep-in-foreground", "--conf-file=/dev/null", "--port=0", "--interface=srv", "--bind-interfaces",
		"--dhcp-authoritative", "--no-ping", "--pid-file=", "--user=root", "--dhcp-leasefile=" + filepath.Join(w.t.TempDir(), "leases")}, options...)
	return start(w.t, w.far.Command("dnsmasq", args...))
}

// listen opens the node's port in the network.
func (w *segment) listen() (l net.Listener) {
	w.t.Helper()
	err := w.far.Do(func() (err error) {
		l, err = net.Listen("tcp4", ":"+nodeURL[strings.LastIndex(nodeURL, ":")+1:])
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = l.Close() })
	return l
}

// node runs a node of the cluster in the network.
func (w *segment) node(c *pintest.Cluster) (stop func()) {
	w.t.Helper()
	s := &httptest.Server{Listener: w.listen(), Config: &http.Server{Handler: http.NotFoundHandler()}}
	c.Start(s)
	w.t.Cleanup(s.Close)
	return s.Close
}
